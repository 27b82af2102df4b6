package simulation

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/verify/allowance"
)

// This file decides whether a window may lack a record without a warning. Each such case is a row of the table in package
// allowance, which says why no warning is possible.

// allow notes that the judge has made an allowance.
func (w *world) allow(row *allowance.Allowance) {
	w.logf("allowance: %s", row.Name)
	w.allowed = append(w.allowed, row)
}

// excuse returns the allowance that covers the flaw which a record gives a window, or nil.
func (j *judge) excuse(r receivedRecord, w judgedWindow) *allowance.Allowance {
	if j.s.isUndated(r.book.id.Topic, r.entry) && !j.isBetweenNeighbours(r) {
		return allowance.UndatedElsewhere
	}
	_, hasCounted := w.counted[r.entry]
	if hasCounted && j.repeatsForgottenRow(r) {
		return allowance.ForgottenOriginal
	}
	if hasCounted && j.repeatsRowAheadOfResume(r) {
		return allowance.AheadOfStart
	}
	for _, start := range j.w.starts[r.book.id] {
		if row := j.excuseOfStart(start, r, w); row != nil {
			return row
		}
	}
	return j.excuseOfUpgrade(r, w)
}

// excuseOfStart returns the allowance under which one start may have left a window without a record, or nil.
func (j *judge) excuseOfStart(start noticedStart, r receivedRecord, w judgedWindow) *allowance.Allowance {
	if r.at > start.at || !start.readsAfresh {
		return nil
	}
	isDeleted := start.isAfterDeletionOf(r) || r.offset < start.logStart
	// A broker can tell the largest timestamp of a log, but no later event time.
	isPassedOver := start.passesOver && r.offset < start.offset && (r.time > r.stamp || j.s.mayBeFuture(start.topic, r.entry))
	isForgotten := !start.hasCommit && j.w.lostOffsetsAt != none && j.placements[r.entry].written
	isUnknown := (isDeleted || isPassedOver || isForgotten) && !j.wasAccountedFor(start, r)
	switch {
	case isUnknown && w.times.from >= start.clock:
		return allowance.AheadOfStart
	case isDeleted && j.w.script.retention == 0 && w.times.from > start.firstRecordsUntil(j.s, true):
		return allowance.OldRecordsAtCut
	}
	return nil
}

// excuseOfLostSample returns allowance.AheadOfStart if a change of time has moved a written record beyond the clock, and a
// start could not know that. The windows that should continue from it are then as unknown as its own.
func (j *judge) excuseOfLostSample(r receivedRecord) *allowance.Allowance {
	if j.placements[r.entry].time == r.time {
		return nil
	}
	own := judgedWindow{times: span{j.s.pane(r.time), r.time + 1}}
	for _, start := range j.w.starts[r.book.id] {
		if j.excuseOfStart(start, r, own) == allowance.AheadOfStart {
			return allowance.AheadOfStart
		}
	}
	return nil
}

// excuseOfUpgrade returns allowance.OlderRelease if the checkpoints of a release without warnings can have no trace of the
// flaw that a record gives a window. Otherwise it returns nil.
func (j *judge) excuseOfUpgrade(r receivedRecord, w judgedWindow) *allowance.Allowance {
	wasRejected := r.what == garbage || r.wasUnknown
	for _, s := range j.w.scripts {
		wasRejected = wasRejected || s.mayBeFuture(r.book.id.Topic, r.entry)
	}
	for _, start := range j.w.starts[r.book.id] {
		lostBeforeFirstWindow := start.byOlderRelease && start.isAfterDeletionOf(r) && start.finalThrough == none
		beginsAfterUpgrade := w.times.from >= start.clock && w.times.from > start.largest
		rejectedAhead := wasRejected && r.offset < start.offset && r.time > start.largest
		if lostBeforeFirstWindow || start.afterOlderRelease && r.at <= start.at && (beginsAfterUpgrade || rejectedAhead) {
			return allowance.OlderRelease
		}
	}
	return nil
}

// wasAccountedFor reports whether the commit that a start has found knows of a record with its present event time. That
// is so if the record has counted, or if max_future has rejected it.
func (j *judge) wasAccountedFor(start noticedStart, r receivedRecord) bool {
	if !start.hasCommit || j.w.lostOffsetsAt != none {
		return false
	}
	firstSize := j.w.judge
	if firstSize.countedAt(r.entry) == r.time {
		return true
	}
	keepsTime := j.w.scripts[0].timed(start.topic) == j.w.scripts[1].timed(start.topic)
	wasRefused := !r.isOfDeletedTopic && slices.Contains(firstSize.ledger(r.book.id).book(r.book.id).refused, r.offset)
	return keepsTime && wasRefused && !r.wasUnknown && j.s.beyondMaxFuture(start.topic, r.entry)
}

// repeatsForgottenRow reports whether a record has come more than unique.within after all its originals, and is not so old
// itself that this would show. The promise of unique ends there.
func (j *judge) repeatsForgottenRow(r receivedRecord) bool {
	original := j.latestOriginal(r)
	if original == none {
		return false
	}
	topic := r.book.id.Topic
	within := int64(j.s.spec.Sources[j.s.of(topic)].Unique.Within)
	now := j.filterTime(r.book, r.offset)
	for offset := range r.offset {
		earlier := &r.log[offset]
		if j.isOriginalOf(earlier, r) && j.filterTime(r.book, offset)+within >= now {
			return false
		}
	}
	return original+within < now && now <= r.time+within
}

// repeatsRowAheadOfResume reports whether a record repeats one that is dated after a resume from the sink on a log that had
// lost records.
func (j *judge) repeatsRowAheadOfResume(r receivedRecord) bool {
	original := j.latestOriginal(r)
	return slices.ContainsFunc(j.w.starts[r.book.id], func(start noticedStart) bool {
		isOriginal := func(e entry) bool { return e.identity() == r.identity() && j.s.when(start.topic, &e) == original }
		wasDeleted := slices.ContainsFunc(r.log[:min(start.logStart, r.offset)], isOriginal)
		return start.resumesFromSink && wasDeleted && original > start.clock
	})
}

// isUndated reports whether a record was handed to a worker as a bad one, without its event time.
func (s *script) isUndated(topic string, e *entry) bool {
	isBad := e.what == garbage || e.wasUnknown
	return isBad && s.timed(topic) && !e.hasReadableTime()
}

// isBetweenNeighbours reports whether a record is where the manual says that aggrun assumes it to be. It is in order,
// give or take the grace period, and it is not later than both its timestamp and the records before it.
func (j *judge) isBetweenNeighbours(r receivedRecord) bool {
	topic := r.book.id.Topic
	grace := int64(min(j.scripts[0].spec.Window.Grace, j.scripts[1].spec.Window.Grace))
	latestBefore := none
	latestCounted := none // of the records before it
	earliestAfter := int64(never)
	for offset := range r.log {
		other := &r.log[offset]
		if other.what != record {
			continue
		}
		eventTime := j.s.when(topic, other)
		switch {
		case int64(offset) > r.offset:
			earliestAfter = min(earliestAfter, eventTime)
		case !j.s.beyondMaxFuture(topic, other):
			latestBefore = max(latestBefore, eventTime)
			if j.countedAt(other) == eventTime && !other.wasUnknown {
				latestCounted = max(latestCounted, eventTime)
			}
		}
	}
	isInOrder := latestBefore <= r.time+grace && r.time-grace <= earliestAfter
	arrival := min(r.stamp, r.at-slack)
	if latestCounted == none && r.time+grace < r.stamp {
		return false // Without an earlier neighbour, only the timestamp says how early it can be.
	}
	return isInOrder && r.time <= max(arrival, latestCounted)
}
