package engine

import (
	"math"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// A record's event time is compared with a tick, not with the clock, so that a replay can repeat
// the comparison. The tick moves once a minute, and a commit holds the ticks that were in force.
// Exact times would need an entry for each second that a restart reads again, which does not fit.

// updateTick records the tick that is in force at now, for records from offset on. A tick is the end
// of the current interval, so that max_future is never cut short. The more ticks are kept, the
// longer the interval becomes: a partition that is replayed from days ago must still fit in a
// commit's metadata.
//
// Ticks reach back to the first record of the open windows, whatever snapshot there is. So for long windows
// the last tick is raised in place, if it then still refuses all that it has refused.
func (p *partition) updateTick(offset, now, maxFuture int64, raises bool) {
	if p.dedup.shared != nil && offset < p.dedup.shared.nextOffset { // it has decided on these records under the ticks that there are
		return
	}
	interval := checkpoint.Minute << min(len(p.replay.ticks)/16, 24)
	m := stream.Windows{Size: interval, Advance: interval}.Ceil(now) / checkpoint.Minute
	switch n := len(p.replay.ticks); {
	case n > 0 && p.replay.ticks[n-1].Minute >= m:
	case n > 0 && raises && limitOfTick(m, maxFuture) < p.replay.leastRefusedTime:
		p.replay.ticks[n-1].Minute = m
	default:
		p.replay.ticks, p.replay.leastRefusedTime = append(p.replay.ticks, checkpoint.Tick{From: offset, Minute: m}), math.MaxInt64
	}
}

// noteRefused notes the times beyond their limit. They are of records from an offset on, under one tick.
func (p *partition) noteRefused(offset int64, times []int64, limit int64) {
	if n := len(p.replay.ticks); n == 0 || offset < p.replay.ticks[n-1].From {
		return
	}
	for _, at := range times {
		if at > limit {
			p.replay.leastRefusedTime = min(p.replay.leastRefusedTime, at)
		}
	}
}

// timeLimit gives the largest event time accepted at offset, and the offset up to
// which it holds.
func (p *partition) timeLimit(offset, maxFuture int64) (timeLimit, until int64) {
	timeLimit, until = math.MaxInt64, math.MaxInt64
	for i := len(p.replay.ticks) - 1; i >= 0; i-- {
		if t := p.replay.ticks[i]; t.From <= offset {
			timeLimit = limitOfTick(t.Minute, maxFuture)
			break
		}
		until = p.replay.ticks[i].From
	}
	return timeLimit, until
}

// limitOfTick is the time maxFuture after a minute, without overflow.
func limitOfTick(m, maxFuture int64) int64 {
	if at := m * checkpoint.Minute; at < math.MaxInt64-maxFuture {
		return at + maxFuture
	}
	return math.MaxInt64
}
