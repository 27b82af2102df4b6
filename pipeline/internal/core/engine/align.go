package engine

import "math"

// This file aligns the reading of a shard's partitions. Closed-through follows the slowest partition, and the
// records of the others wait in open windows. When much waits, partitions that are far ahead are
// paused until the slowest one comes near.
//
// Alignment decides only when records are fetched. Records of a paused partition that still
// arrive are applied as usual. The slowest partition is never paused, so that reading never
// stops altogether.

// What open windows hold decides what happens: group states, as a share of their bound
// (planner.Opened.Cells), and values of exact quantiles, as a share of max_samples. Blocked
// shards are not read and do not count.
//
//	                states       values
//	commit          frees 1/4    frees 1/24    enoughPending, samplesTrigger
//	resume          1/2          1/8           Store.Roomy
//	pause           2            1/2           Store.Crowded
//	end             -            1             checkSamples

// dryAfter is the longest silence, ns, after which alignment no longer waits for a partition.
const dryAfter = int64(10e9)

// allowedLead gives how far ahead of the slowest partition, ns, the others may be while open
// windows are crowded. A partition further ahead than far is paused, and it is read again at
// near or less. far is twice the length of a window and its grace, since group states within that
// distance have to be held anyway. near is half that length. If the values of exact quantiles crowd
// the windows, far is the length itself. If these are more than max_samples, only the slowest
// partition is read, so that the values that are read ahead are never more than max_samples and
// one fetch of each partition.
func (s *shard) allowedLead() (far, near uint64) {
	length := uint64(s.kind.reach()) + uint64(s.plan.Grace)
	switch {
	case s.store.Full():
		return 0, 0
	case s.store.Overfull():
		return length, length / 2
	}
	return 2*min(length, math.MaxUint64/4) + 1, length / 2
}

// align asks to pause the partitions that are far ahead of their shard's slowest while open
// windows are crowded. Paused partitions are read again once they are near it, or there is room.
// A partition is never paused during its replay, in any size, since nothing is committed before that ends.
func (s *shard) align(now int64, r *Request) {
	crowded, roomy := s.store.Crowded(), s.store.Roomy()
	if !crowded && !s.anyPaused {
		return
	}
	s.anyPaused = false
	low := s.slowestWatermark(now)
	far, near := s.allowedLead()
	for _, p := range s.partitions {
		lead := p.aheadOf(low)
		switch {
		case p.flow.paused && (roomy || lead <= near):
			p.flow.paused, p.idle.activeSince, s.changed = false, now, true // if it is silent, its silence begins now
			r.Resume = append(r.Resume, p.ID)
		case crowded && lead > far && p.flow.resumed && !p.flow.paused && !s.replaysInAnySize(p) && !s.gateHoldsBack(p) && !s.isIdle(p, now):
			p.flow.paused, s.changed = true, true
			r.Pause = append(r.Pause, p.ID)
		}
		s.anyPaused = s.anyPaused || p.flow.paused
	}
}

// slowestWatermark is the least watermark of the partitions that are not idle and have something to
// read, in any size: MaxInt64 when there is no such partition, None when one has no watermark yet.
func (s *shard) slowestWatermark(now int64) int64 {
	low := int64(math.MaxInt64)
	for _, p := range s.partitions {
		if !s.isIdle(p, now) && !s.isDry(p, now) || s.replaysInAnySize(p) {
			low = min(low, p.progress.watermark)
		}
	}
	return low
}

// isDry reports whether a partition was read to its end, as far as that is known, and has
// brought nothing for idle, or for ten seconds if idle is longer or off. Windows may have to wait for
// it longer than that, but pausing the others would not bring its records sooner.
func (s *shard) isDry(p *partition, now int64) bool {
	silence := dryAfter
	if s.plan.Idle > 0 {
		silence = min(s.plan.Idle, dryAfter)
	}
	return !p.flow.paused && p.reachedOffset() >= p.progress.latestEnd.High && now-p.idle.activeSince >= silence
}

// aheadOf is how far the watermark of p is ahead of an event time, ns. It is exact for all times,
// None included.
func (p *partition) aheadOf(low int64) uint64 {
	if p.progress.watermark <= low {
		return 0
	}
	return uint64(p.progress.watermark) - uint64(low)
}
