package simulation

import "github.com/aggrun/aggrun/pipeline/core/checkpoint"

// This file decides which records max_future refuses, in the schedules that have records close to that limit.
//
// The reference says that the clock is rounded up to a minute. So with a max_future of 30 s, a record of 12:01:40 is
// refused if it is read at 12:00:59, and counts if it is read two seconds later. The first reading that is committed
// decides, for all window sizes, and every restart has to repeat that decision.
//
// A worker that has searched the log may decide again in two cases: the old spec would not have read the record again,
// or the new spec has another max_future or gives the record another time. It may then go by any clock time between
// the first reading and the present. The judge looks up in the checkpoint which one that is, and holds all sizes and
// all later restarts to it.

const minute = 60 * sec

// futureCheck is how a record was compared with max_future. It is zero until a commit has decided on the record. All
// times are in ns.
type futureCheck struct {
	due       int64 // the event time minus max_future, under the spec that has decided
	clock     int64 // the rounded clock time; the record is refused if due is later
	firstRead int64 // the time on the worker's clock at the first reading, or 0 if the record was before the start
	decoded   bool  // the first reading could decode the record, and so has seen its time
	// mayStayOut says that the record was refused once.
	mayStayOut bool
}

func (c futureCheck) refused() bool { return c.due > c.clock }

func roundUpToMinute(t int64) int64 { return (t + minute - 1) / minute * minute }

// due returns the clock time from which on max_future accepts a record.
func (s *script) due(topic string, e *entry) int64 { return s.when(topic, e) - int64(s.spec.MaxFuture) }

// beyondMaxFuture reports whether a record is refused for its time. If no commit has decided on that, the answer is
// only true for the records that are so far ahead that no schedule lasts until they are due.
func (s *script) beyondMaxFuture(topic string, e *entry) bool {
	if e.future.clock == 0 {
		return s.due(topic, e) > e.at+3600*sec
	}
	return s.due(topic, e) > e.future.clock
}

// decideFuture sets entry.future for the records that a commit passes, up to the offset end.
func (s *session) decideFuture(src *source, end int64) {
	pos := s.taken[src.id]
	// The limit never goes back, even if the previous owner of the partition had a faster clock.
	inherited := s.storedClock(&pos, pos.Offset)
	for offset := pos.Offset; offset < end; offset++ {
		e := &src.entries[offset]
		if r, wasRead := s.readings[src.id][offset]; wasRead {
			clock := max(roundUpToMinute(r.clock), inherited)
			e.future = futureCheck{due: s.script.due(src.id.Topic, e), clock: clock, firstRead: r.clock}
			e.future.decoded = e.what == record && !r.unknown
		}
	}
}

// decideEarlierFuture sets entry.future for the records before the offset at which the worker has continued a
// partition, as far as the worker may decide on them.
func (s *session) decideEarlierFuture(src *source, pos *checkpoint.Position) {
	bindingFrom := firstBinding(pos)
	for offset := range pos.Offset {
		e := &src.entries[offset]
		if !pos.Committed {
			e.future = futureCheck{} // Any earlier decision was lost with the offsets.
		}
		due := s.script.due(src.id.Topic, e)
		isBinding := offset >= bindingFrom && due == e.future.due
		_, wasRead := s.readings[src.id][offset]
		if isBinding || !wasRead {
			continue
		}
		if e.future.refused() {
			e.future.mayStayOut = true
		}
		e.future.due = due
		e.future.clock = s.storedClock(pos, offset)
		if e.future.clock == none {
			e.future.clock = roundUpToMinute(s.assignedAt[src.id])
		}
		if e.future.decoded && e.future.clock < e.future.firstRead {
			s.w.judge.violate("%v offset %d: max_future goes by a clock time before its first reading", src.id, offset)
		}
	}
}

// storedClock returns the earliest clock time that the checkpoint of any window size has for an offset, or none.
func (s *session) storedClock(pos *checkpoint.Position, offset int64) int64 {
	earliest := int64(never)
	for _, size := range pos.Sizes() {
		ofSize := int64(never)
		for i, tick := range size.Checkpoint.Ticks {
			if i == 0 || tick.From <= offset {
				ofSize = tick.Minute * minute
			}
		}
		earliest = min(earliest, ofSize)
	}
	if earliest == never {
		return none
	}
	if earliest > roundUpToMinute(s.w.now+slack) {
		s.w.judge.violate("%v: max_future goes by %s, which no clock has shown", pos.Partition, s.w.clockTime(earliest))
	}
	return earliest
}

// mayMissAhead reports whether a changed spec need not go back to a record of its open windows. That is so if max_future
// has refused the record, or if a start has left it out while it was ahead of the clock. No window is skipped for such
// a record, and no checkpoint says where it is.
func (s *script) mayMissAhead(topic string, e *entry) bool {
	if !s.nearFuture {
		return false
	}
	wasRefused := e.future.refused()
	aheadOfStart := e.future.firstRead == 0 && s.when(topic, e) > max(e.at, s.t0)
	return wasRefused || aheadOfStart || e.future.mayStayOut
}

// isUnseenAhead reports whether a start has left out a record from the future, which a search by timestamp cannot find.
// Such a record never counts, so its first repeat has to.
func (j *judge) isUnseenAhead(b *partitionModel, offset int64) bool {
	topic, e := b.id.Topic, &b.entries[offset]
	isUnread := offset < b.first && e.future.clock == 0 && !j.placements[e].written
	return isUnread && j.s.mayMissAhead(topic, e) && j.s.when(topic, e) > e.stamp
}
