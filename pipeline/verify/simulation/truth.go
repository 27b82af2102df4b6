package simulation

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/pipeline/verify/allowance"
	"github.com/aggrun/aggrun/spec"
)

// This file finds out whether the results of a window are exact. It goes by the truth, which is everything that the
// producers have written, and knows nothing of how aggrun decides on a warning.
//
// The other files of the judge work out which records have counted in a window, and check its values against these. So
// a result is exact if the records that have counted are those that belong to its window. Each difference is a flaw:
//
//	offset   event time   what became of it           flaw of the window from 10 s to 20 s
//	3        9 s          deleted before the start    none, since it belongs to an earlier window
//	4        11 s         deleted before the start    a record is missing
//	5        14 s         counted                     none
//	6        15 s         cannot be decoded           a record is missing
//	7        19 s         not read yet                none, since it is too late once the window is written

// flaw is a reason why the result of one group is not exact.
type flaw struct {
	group string
	what  string // for the message of a violation
	// allowed is the row of the table that lets the result go without a warning, or nil.
	allowed *allowance.Allowance
}

// receivedRecord is a record that was in a log before its shard's last commit, whether or not a worker has read it.
type receivedRecord struct {
	*entry
	book   *partitionModel
	log    []entry // the log that has the entry at offset, which may be that of a deleted topic
	offset int64
	time   int64 // its event time under the present spec

	isOfDeletedTopic bool
}

func (r receivedRecord) String() string { return fmt.Sprintf("%v offset %d", r.book.id, r.offset) }

// received returns the records of a shard, good or bad, whose event times are in a span.
func (j *judge) received(l *shardModel, times span) []receivedRecord {
	var all []receivedRecord
	add := func(b *partitionModel, log []entry, end int64, isDeleted bool) {
		for offset := range min(end, int64(len(log))) {
			e := &log[offset]
			eventTime := j.s.when(b.id.Topic, e)
			if e.isData() && times.has(eventTime) {
				all = append(all, receivedRecord{e, b, log, offset, eventTime, isDeleted})
			}
		}
	}
	for _, b := range l.books {
		add(b, j.w.deletedLogs[b.id], never, true)
		if b.begun {
			add(b, b.entries, b.done, false)
		}
	}
	return all
}

// flawsOf returns the flaws of a window.
func (j *judge) flawsOf(l *shardModel, w judgedWindow) []flaw {
	var flaws []flaw
	for _, r := range j.received(l, w.times) {
		what := j.flawOfRecord(r, w)
		if what != "" {
			flaws = append(flaws, flaw{j.group(r.book.id, r.entry), fmt.Sprint(r, " ", what), j.excuse(r, w)})
		}
	}
	return slices.Concat(flaws, j.movedRecords(l, w), j.lostSeries(l, w))
}

// flawOfRecord says what is wrong with the part that a record has in its window, or returns "".
func (j *judge) flawOfRecord(r receivedRecord, w judgedWindow) string {
	sample, hasCounted := w.counted[r.entry]
	if r.dismissal.needsNoWarning && !hasCounted {
		return ""
	}
	if r.what == garbage {
		return "cannot be decoded"
	}
	topic := r.book.id.Topic
	passes := j.passes(topic, r.entry)
	belongs := passes && !j.isRepeat(r)
	switch {
	case belongs && !hasCounted:
		return "is missing"
	case hasCounted && !belongs:
		return "has counted, although it is filtered out or a duplicate"
	case hasCounted && sample.group != j.group(r.book.id, r.entry):
		return "has counted in another group"
	case (belongs || !passes) && j.s.missMatters(topic, r.entry, passes):
		return "was looked up in vain"
	}
	return ""
}

// isRepeat reports whether a record repeats an earlier one.
func (j *judge) isRepeat(r receivedRecord) bool { return j.latestOriginal(r) != none }

// latestOriginal returns the largest event time of the earlier records that a record repeats, or none. They may be
// deleted, and deduplication may have forgotten them. But a record that was deleted before the pipeline began has never
// counted, and nor has a future-dated one that its start could not find. Then the first repeat makes the event count
// once, which needs no allowance.
func (j *judge) latestOriginal(r receivedRecord) int64 {
	topic := r.book.id.Topic
	rule := j.s.spec.Sources[j.s.of(topic)].Unique
	if rule == nil || r.identity() == 0 {
		return none
	}
	latest := none
	consider := func(earlier *entry) {
		if j.isOriginalOf(earlier, r) {
			latest = max(latest, j.s.when(topic, earlier))
		}
	}
	// A record that was lost together with the offsets, or with its topic, is an original only if it was written.
	// Otherwise its repeat takes its place.
	lostBefore := j.lostWithOffsets(r)
	for offset := r.book.begin(r.book.born); offset < r.offset; offset++ {
		if !r.isOfDeletedTopic && j.isUnseenAhead(r.book, offset) {
			continue
		}
		if earlier := &r.log[offset]; offset >= lostBefore || j.placements[earlier].written {
			consider(earlier)
		}
	}
	deleted := j.w.deletedLogs[r.book.id]
	for offset := range deleted {
		earlier := &deleted[offset]
		if !r.isOfDeletedTopic && j.placements[earlier].written {
			consider(earlier)
		}
	}
	return latest
}

// lostWithOffsets returns where the log of a record began when it was read anew after a loss of the offsets. It returns 0 if
// that has not happened, or if the record was gone by then too.
func (j *judge) lostWithOffsets(r receivedRecord) (offset int64) {
	if j.w.lostOffsetsAt == none || j.w.anew[r.book.id.Topic] > 0 {
		return 0
	}
	for _, start := range j.w.starts[r.book.id] {
		if !start.hasCommit && start.at >= j.w.lostOffsetsAt && start.logStart <= r.offset {
			offset = start.logStart
		}
	}
	return offset
}

// isOriginalOf reports whether a record of a source with unique repeats an earlier one.
func (j *judge) isOriginalOf(earlier *entry, r receivedRecord) bool {
	if earlier.identity() != r.identity() {
		return false
	}
	topic := r.book.id.Topic
	rule := j.s.spec.Sources[j.s.of(topic)].Unique
	within := int64(rule.Within)
	if slices.Contains(rule.By, spec.OwnTime) {
		within = 0
	}
	eventTime := j.s.when(topic, earlier)
	isNear := max(eventTime-r.time, r.time-eventTime) <= within
	return isNear && j.s.isUsable(topic, earlier) && j.passes(topic, earlier)
}

// placement is what a judge remembers of a record that has counted, in order to notice that a later spec moves it.
type placement struct {
	time    int64 // the event time by which it was written, or else by which it has first counted
	written bool  // it was in a window that is final
}

// noteCounted notes that a record is in an open window by an event time.
func (j *judge) noteCounted(e *entry, eventTime int64) {
	if _, known := j.placements[e]; !known {
		j.placements[e] = placement{time: eventTime}
	}
}

// countedAt returns the event time by which a record has counted, or none.
func (j *judge) countedAt(e *entry) int64 {
	if p, known := j.placements[e]; known {
		return p.time
	}
	return none
}

// noteWritten notes that a window with some records is final.
func (j *judge) noteWritten(samples []sample) {
	for _, s := range samples {
		if !j.placements[s.e].written {
			j.placements[s.e] = placement{time: s.at, written: true}
		}
	}
}

// movedRecords returns the flaws that a window has because a change of the spec makes a record count twice or never.
func (j *judge) movedRecords(l *shardModel, w judgedWindow) []flaw {
	if j.w.script.next == nil {
		return nil
	}
	var flaws []flaw
	for _, r := range j.received(l, span{none, never}) {
		first, hasCountedBefore := j.placements[r.entry]
		if !hasCountedBefore {
			continue
		}
		isInWindow := slices.ContainsFunc(w.samples, func(s sample) bool { return s.e == r.entry })
		// Clock windows may overlap, but no record is in two sessions.
		countsTwice := isInWindow && first.written && (first.time != r.time || w.isSession)
		hasLeftWindow := w.times.has(first.time) && r.time < w.times.from
		countsNever := hasLeftWindow && !first.written && j.passes(r.book.id.Topic, r.entry)
		if countsTwice || countsNever {
			flaws = append(flaws, flaw{j.group(r.book.id, r.entry), fmt.Sprint(r, " counts twice or never"), j.excuse(r, w)})
		}
	}
	return flaws
}

// lostSeries returns a flaw for each sample of an earlier window that a series should continue from, but which is not
// in the shard's history. A counter then lacks the growth since that sample, and a gauge the value that it held.
func (j *judge) lostSeries(l *shardModel, w judgedWindow) []flaw {
	columns := j.s.columns()
	if len(columns) == 0 || w.isSession {
		return nil
	}
	var flaws []flaw
	start := w.times.from
	for _, r := range j.received(l, span{start - j.s.maxGap() + 1, start}) {
		id := r.book.id
		first := j.placements[r.entry]
		// A record that was written by another event time may be rejected by its present one.
		isSample := first.written && (first.time == r.time || !j.s.mayBeFuture(id.Topic, r.entry))
		if !isSample || !j.passes(id.Topic, r.entry) || j.isRepeat(r) {
			continue
		}
		group := j.group(id, r.entry)
		for column, valueOf := range columns {
			value := valueOf(sample{e: r.entry, source: j.s.of(id.Topic)})
			hasValue := value == value
			if !hasValue || j.lastInHistory(l, column, group, j.series(id, r.entry)) >= r.time {
				continue
			}
			excuse := cmp.Or(j.excuseOfUpgrade(r, w), j.excuseOfLostSample(r))
			turnsOnEmpty := j.w.scripts[0].spec.Window.Empty != j.w.scripts[1].spec.Window.Empty // by a rollout or a rollback
			if column == everyRecord && turnsOnEmpty {
				excuse = allowance.UnknownGroup
			}
			flaws = append(flaws, flaw{group, fmt.Sprint(r, " is forgotten by its series"), excuse})
		}
	}
	return flaws
}

// lastInHistory returns the event time of the last sample that the history of a shard has of a series, or none. A
// lookup table may have put the series into another group.
func (j *judge) lastInHistory(l *shardModel, column, group, series string) int64 {
	last := none
	mayMove := slices.ContainsFunc(j.s.spec.GroupBy, readsTable)
	for other, known := range l.history[column] {
		p, found := known[series]
		if found && (other == group || mayMove && j.s.fixedPart(other) == j.s.fixedPart(group)) {
			last = max(last, p.at)
		}
	}
	return last
}
