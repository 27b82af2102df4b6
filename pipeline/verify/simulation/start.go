package simulation

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// located checks where partitions without a commit begin.
func (j *judge) located(s *session, positions []checkpoint.Position) {
	j.s = s.script
	for _, pos := range positions {
		b := j.ledger(pos.Partition).book(pos.Partition)
		if pos.Committed {
			if !b.begun {
				j.violate("%v continues at %d, and its topic was made anew", pos.Partition, pos.Offset)
			}
			j.noteReplay(b, pos)
			j.noteTakeover(b, pos)
			continue
		}
		if l := j.ledger(pos.Partition); l.follows && !l.begun() {
			j.checkFollows(l, b, pos, j.mostSkipped(s, l, positions))
			continue
		}
		if want := min(j.beginning(s, b), j.checkLeadIn(b, pos)); pos.Offset != want {
			j.violate("%v begins at %d, should at %d", pos.Partition, pos.Offset, want)
		}
	}
	j.checkSkipped(s, positions)
	j.checkCuts(s, positions)
}

// checkLeadIn checks that a new shard with counters or gauges computes the windows of an hour before its first one, unless
// max_gap makes them useless. It returns the offset at which their records begin, which is the end of the log without any.
func (j *judge) checkLeadIn(b *partitionModel, pos checkpoint.Position) int64 {
	k := pos.Checkpoint
	high := b.high(j.w.now)
	isNew := !j.ledger(b.id).begun() && !j.hasOffsets(j.ledger(b.id))
	if !j.s.followsSeries() || !isNew || k.Skipped == none {
		return high
	}
	from := k.CommittedThrough + j.s.advance() - j.size()
	least := min(max(j.size(), j.s.leastLookBack()), j.s.reachOfSample())
	most := least + j.s.advance() // A lead-in has whole windows.
	if lookBack := k.Skipped - k.CommittedThrough; lookBack < least || lookBack > most {
		j.violate("%v looks back by %d s, and should by %d to %d s", b.id, lookBack/sec, least/sec, most/sec)
	}
	if j.s.timed(b.id.Topic) {
		from -= max(int64(j.s.spec.MaxFuture), stream.UsualLead) + sec/1000
	}
	for o := b.begin(j.w.now); o < high; o++ {
		if b.entries[o].stamp >= from {
			return o
		}
	}
	return high
}

// unwanted returns the end of the last window that the start of the spec leaves out for a partition, or none.
func (j *judge) unwanted(s *session, l *shardModel, b *partitionModel) int64 {
	switch kind := j.s.spec.Start.Kind; {
	case l.follows || !s.origin.Present[b.id] || kind == spec.StartEarliest:
		return none
	case kind == spec.StartLatest:
		return j.s.pane(j.latestClock(s)) + j.size()
	}
	return j.s.pane(j.startTime(s)-1) + j.size()
}

// beginning returns where a partition without a commit begins. If another partition of
// its shard has a commit, this decides, and not the start of the spec.
func (j *judge) beginning(s *session, b *partitionModel) int64 {
	l := j.ledger(b.id)
	start, high := b.begin(j.w.now), b.high(j.w.now)
	since := func(t int64) int64 {
		if j.s.timed(b.id.Topic) { // the log cannot look up event time in a field
			return start
		}
		for o := start; o < high; o++ {
			if b.entries[o].stamp >= t {
				return o
			}
		}
		return high
	}
	begin := j.s.spec.Start
	switch {
	case l.closed != none:
		j.w.reached[freshAtClosed]++
		if j.s.timed(b.id.Topic) {
			j.w.reached[fieldJoin]++
		}
		return start // so that each record is counted
	case l.begun():
		j.w.reached[freshWithoutC]++
	case s.origin.Present[b.id] && begin.Kind == spec.StartLatest:
		j.w.reached[startLatest]++
		return high
	case s.origin.Present[b.id] && begin.Kind != spec.StartEarliest:
		j.w.reached[startTime]++
		if j.s.timed(b.id.Topic) {
			j.w.reached[fieldStart]++
		}
		return since(j.startTime(s))
	case start > 0:
		j.w.reached[startTrimmed]++
	}
	return start
}

// begun reports whether a partition of the shard has a commit.
func (l *shardModel) begun() bool {
	return slices.ContainsFunc(l.books, func(b *partitionModel) bool { return b.begun })
}

func (j *judge) startTime(s *session) int64 {
	b := j.s.spec.Start
	if b.Kind == spec.StartTime {
		return b.Time.UnixNano()
	}
	return s.origin.Now - int64(b.Ago)
}

// checkSkipped checks which windows are skipped at the start. These have to be the
// windows that may lack a record: one in the log that is not read, or one that was
// removed before the first record kept.
func (j *judge) checkSkipped(s *session, positions []checkpoint.Position) {
	for _, pos := range positions {
		l := j.ledger(pos.Partition)
		if pos.Committed || l.begun() || l.follows || l.closed != none {
			continue
		}
		covered := max(pos.Checkpoint.CommittedThrough, pos.Checkpoint.Skipped)
		hasOldCommits := slices.ContainsFunc(l.books, func(b *partitionModel) bool { return b.replaced })
		if hasOldCommits && pos.Partial != 0 { // Such a shard is not new, so it writes its windows with a warning.
			covered = max(covered, pos.Partial)
		}
		if begun := j.startTime(s); j.begunByField(s, pos) && covered < j.s.pane(begun-1)+j.size() {
			j.violate("%v: committed-through %s, and windows from before the start, %s, are not skipped", pos.Partition, j.w.clockTime(pos.Checkpoint.CommittedThrough), j.w.clockTime(begun))
		}
		if most := j.mostSkipped(s, l, positions); max(pos.Checkpoint.CommittedThrough, pos.Checkpoint.Skipped) > most {
			j.violate("%v begins at %d with committed-through %s, should be %s at most", pos.Partition, pos.Offset, j.w.clockTime(pos.Checkpoint.CommittedThrough), j.w.clockTime(most))
		}
		b := l.book(pos.Partition)
		first := b.begin(j.w.now)
		lacking := pos.Offset
		if first > 0 {
			lacking = max(lacking, min(first+1, b.high(j.w.now)))
		}
		for o := first; o < lacking; o++ {
			e := b.entries[o]
			end := j.s.pane(j.s.when(b.id.Topic, &e)) + j.size()
			if e.what == record && !j.ahead(s, b.id, e) && end > covered {
				j.violate("%v begins at %d, committed-through %s, and window %s lacks offset %d", pos.Partition, pos.Offset, j.w.clockTime(covered), j.w.clockTime(end-j.size()), o)
				return
			}
		}
	}
}

// ahead reports whether a record is ahead of the clock, or so far ahead of its own
// timestamp that the log cannot tell of it. No window is skipped for such a record.
func (j *judge) ahead(s *session, id stream.Partition, e entry) bool {
	at := j.s.when(id.Topic, &e)
	return at > j.latestClock(s) || j.s.timed(id.Topic) && at > e.stamp+int64(j.s.spec.MaxFuture)
}

// mostSkipped returns the end of the last window of a shard that can lack records, or
// none if no window can.
func (j *judge) mostSkipped(s *session, l *shardModel, positions []checkpoint.Position) int64 {
	most := none
	note := func(t int64) { most = max(most, j.s.pane(t)+j.size()) }
	for _, pos := range positions {
		b := l.book(pos.Partition)
		if b == nil || pos.Committed {
			continue
		}
		first, high := b.begin(j.w.now), b.high(j.w.now)
		most = max(most, j.mayBeSkipped(s, b))
		switch begin := j.s.spec.Start.Kind; {
		case !s.origin.Present[b.id]:
		case begin == spec.StartLatest:
			for _, e := range b.entries[first:high] {
				if e.what != control {
					note(j.furthest(s, b, e.stamp))
				}
				if e.what == record && j.s.nearFuture { // Its time can be more than max_future after its timestamp.
					note(min(j.s.when(b.id.Topic, &e), j.latestClock(s)))
				}
			}
		case begin != spec.StartEarliest:
			note(j.startTime(s) - 1)
		}
	}
	return most
}

// furthest returns the largest event time that a record with this timestamp can have, but
// at most the time of the clock.
func (j *judge) furthest(s *session, b *partitionModel, stamp int64) int64 {
	if j.s.timed(b.id.Topic) {
		stamp += int64(j.s.spec.MaxFuture)
	}
	return min(stamp, j.latestClock(s))
}

// begunByField reports whether a partition begins at an event time that a field holds.
// Then the whole partition is read, and earlier records are left out.
func (j *judge) begunByField(s *session, pos checkpoint.Position) bool {
	kind := j.s.spec.Start.Kind
	return s.origin.Present[pos.Partition] && j.s.timed(pos.Topic) && (kind == spec.StartTime || kind == spec.StartAgo)
}
