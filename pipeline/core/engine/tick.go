package engine

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file keeps the clock readings against which max_future is checked.
//
// After a restart, the records of open windows are read again. This replay has to refuse the same records as the first
// reading did, although the clock has moved on. So an event time is compared with a tick instead of the clock. A tick is
// a clock time that is rounded up to a whole minute, together with the offset from which it is in force. The ticks are
// stored in the metadata of the committed offset. Exact times would need an entry for each second of records that a
// restart reads again, and these would not fit.
//
// For example, take a max_future of 1 h:
//
//	offset   read at    tick                         largest accepted event time
//	500      12:00:20   12:01 from the offset 500    13:01:00
//	640      12:00:50   the same                     13:01:00
//	800      12:01:10   12:02 from the offset 800    13:02:00
//
// A record at the offset 640 with an event time of 13:01:30 is refused, and a replay at 15:00 refuses it again.
//
// Times and durations are in ns, except for the time of a tick, which is in minutes since the epoch.

const (
	// ticksPerDoubling is the number of ticks after which the interval between further ticks doubles.
	ticksPerDoubling = 16
	// maxTickDoublings limits that interval to 2^24 minutes.
	maxTickDoublings = 24
)

// updateTick makes sure that the records from an offset on have a tick that is not before the clock time now. The clock
// is rounded up, so that max_future is never cut short. It is rounded to a longer interval the more ticks there are,
// because a partition that would be replayed from days ago must still fit into the metadata. A new tick never begins
// before the last one.
//
// The ticks reach back to the first record of the open windows, even if a snapshot of these windows exists. So callers
// set mayRaise for long windows, and for deduplication. The last tick is then raised in place instead of adding a new
// one, provided that it still refuses every record that it has refused. These callers must report the refused records
// to noteRefusedTimes.
func (p *partition) updateTick(offset, now, maxFuture int64, mayRaise bool) {
	// Deduplication (source.unique) sees the records first. It has already decided on those below its nextOffset, under
	// the present ticks.
	if p.dedup.shared != nil && offset < p.dedup.shared.nextOffset {
		return
	}
	// The results of a first stage may be ahead of the clock. The tick includes that, so that a replay accepts them too.
	now += p.marks.Lead()
	ticks := p.replay.ticks
	interval := checkpoint.Minute << min(len(ticks)/ticksPerDoubling, maxTickDoublings)
	// Ceil rounds up to a multiple of the interval. checkpoint.Minute is a minute in ns.
	minute := stream.Windows{Size: interval, Advance: interval}.Ceil(now) / checkpoint.Minute

	if len(ticks) > 0 {
		last := &ticks[len(ticks)-1]
		if last.Minute >= minute {
			return
		}
		if mayRaise && limitOfTick(minute, maxFuture) < p.replay.leastRefusedTime {
			last.Minute = minute
			return
		}
		// Ticks stay in offset order. The last one can begin after this record, if deduplication had seen records that
		// waited for their spans before a restart. The records before it keep the tick that they had then.
		offset = max(offset, last.From)
	}
	p.replay.ticks = append(ticks, checkpoint.Tick{From: offset, Minute: minute})
	p.replay.leastRefusedTime = math.MaxInt64 // The new tick has refused nothing yet.
}

// noteRefusedTimes remembers the least of some event times that is beyond timeLimit, so that updateTick never raises
// the last tick far enough to accept it. The times are those of the records from an offset on, which all have the same
// tick.
func (p *partition) noteRefusedTimes(offset int64, times []int64, timeLimit int64) {
	ticks := p.replay.ticks
	underLastTick := len(ticks) > 0 && offset >= ticks[len(ticks)-1].From
	if !underLastTick {
		return // Earlier ticks are never raised.
	}
	for _, eventTime := range times {
		if eventTime > timeLimit {
			p.replay.leastRefusedTime = min(p.replay.leastRefusedTime, eventTime)
		}
	}
}

// timeLimit returns the largest event time that max_future accepts at an offset, which is math.MaxInt64 if no tick is in
// force there. untilOffset is the offset where the next tick begins, or math.MaxInt64 if none follows.
func (p *partition) timeLimit(offset, maxFuture int64) (limit, untilOffset int64) {
	untilOffset = math.MaxInt64
	for i := len(p.replay.ticks) - 1; i >= 0; i-- {
		tick := p.replay.ticks[i]
		if tick.From <= offset {
			return limitOfTick(tick.Minute, maxFuture), untilOffset
		}
		// The commit of an earlier release can have ticks out of order (see Checkpoint.Ticks).
		untilOffset = min(untilOffset, tick.From)
	}
	return math.MaxInt64, untilOffset
}

// strictestTicks returns ticks that have, for each offset, the earliest minute that any of some sizes has stored for it.
// No such minute is before the first reading of the record, so the result accepts all that this reading has accepted.
//
// A size that is taken over or added needs them, because it may read further back than its own checkpoint remembers. Its
// oldest tick could then accept a record that the other sizes still refuse.
func strictestTicks(sizes []*checkpoint.Position) []checkpoint.Tick {
	var offsets []int64
	for _, size := range sizes {
		for _, tick := range size.Checkpoint.Ticks {
			offsets = append(offsets, tick.From)
		}
	}
	slices.Sort(offsets)

	var strictest []checkpoint.Tick
	for _, offset := range offsets {
		minute := int64(math.MaxInt64)
		for _, size := range sizes {
			if inForce := checkpoint.TicksFrom(size.Checkpoint.Ticks, offset); len(inForce) > 0 {
				minute = min(minute, inForce[0].Minute)
			}
		}
		if len(strictest) == 0 || minute > strictest[len(strictest)-1].Minute {
			strictest = append(strictest, checkpoint.Tick{From: offset, Minute: minute})
		}
	}
	return strictest
}

// limitOfTick returns the time that is maxFuture after the minute of a tick, or math.MaxInt64 if that would overflow.
func limitOfTick(minute, maxFuture int64) int64 {
	tickTime := minute * checkpoint.Minute
	if tickTime < math.MaxInt64-maxFuture {
		return tickTime + maxFuture
	}
	return math.MaxInt64
}
