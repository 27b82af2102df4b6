package engine

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stages"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file closes the windows of a second stage, which reads the results of another pipeline.
//
// A partition of that pipeline's sink does not estimate its watermark from its records. It takes it from marks, which
// the client makes from the first stage's commits (see package stages). A shard, the set of partitions whose records are
// aggregated together, can have such partitions beside ordinary ones. Times are in ns, and now is the clock time.

// takeMarks passes marks on to their partitions, as far as the worker has these.
func (size *Size) takeMarks(marks []stages.Mark) {
	for _, mark := range marks {
		if s, p := size.find(mark.Partition); p != nil {
			p.marks.Add(mark)
			s.changed = true
		}
	}
}

// watermark returns the event time up to which the partition's records are known or assumed to have come, or None.
func (p *partition) watermark() int64 {
	if p.marks.Follows() {
		return p.marks.Progress(p.reachedOffset()).Reached
	}
	return p.progress.watermark
}

// followsStage reports whether any partition of the shard takes its watermark from marks.
func (s *shard) followsStage() bool {
	return slices.ContainsFunc(s.partitions, func(p *partition) bool { return p.marks.Follows() })
}

// awaitsResults reports whether a first stage of the shard has open windows, which --close-open must not close here.
func (s *shard) awaitsResults() bool {
	return slices.ContainsFunc(s.partitions, func(p *partition) bool { return p.marks.AwaitsResults() })
}

// AwaitsResults reports whether a first stage of any shard has open windows.
func (w *Worker) AwaitsResults() bool { return w.anyShard((*shard).awaitsResults) }

// closeByStages closes the windows of a shard that follows a first stage. The rules are those of any other shard,
// except that a partition whose first stage is idle still limits the watermark to the time of its next possible result.
func (s *shard) closeByStages(now int64) {
	inputs := make([]stages.Progress, len(s.partitions))
	newest := newestOf(s)
	for i, p := range s.partitions {
		inputs[i] = s.asInput(p, newest, now)
	}
	all := stages.Combine(inputs)
	s.closeByWatermark(all.Reached)

	switch {
	case s.bounded():
		moreToRead := slices.ContainsFunc(s.partitions, func(p *partition) bool { return !p.atBound() })
		if !moreToRead && !s.awaitsResults() {
			s.closeOpenWindows()
		}
	case all.Idle():
		s.allIdle = true
		s.closeByWatermark(min(all.ByClock, all.Limit, stream.Plus(s.lastOpenEnd(), s.wait.grace)))
	}
}

// newestOf returns how far the ordinary partitions of some shards have come.
func newestOf(shards ...*shard) (newest stages.Newest) {
	for _, s := range shards {
		for _, p := range s.partitions {
			if !p.marks.Follows() {
				newest.Add(p.progress.watermark, p.progress.usualDelay)
			}
		}
	}
	return newest
}

// nextRecordTime returns the earliest event time to expect of an ordinary partition that is silent.
func (s *shard) nextRecordTime(p *partition, newest stages.Newest) int64 {
	return newest.NextRecordTime(p.progress.latestEnd.Asked, p.progress.usualDelay, s.wait.idle, p.bounded())
}

// asInput returns the progress of any partition in the terms of package stages.
func (s *shard) asInput(p *partition, newest stages.Newest, now int64) stages.Progress {
	if !s.isIdle(p, now) {
		return stages.Busy(p.watermark())
	}
	// An ordinary partition needs a limit too, because the next result of a first stage can be far ahead of the clock.
	nextRecord := s.nextRecordTime(p, newest)
	progress := stages.Progress{Reached: p.watermark(), Limit: max(p.watermark(), nextRecord), ByClock: stream.None}
	if p.marks.Follows() {
		progress = p.marks.Progress(p.reachedOffset())
	} else if silent := s.silentWatermarkOf(p); silent != stream.None {
		progress.ByClock = silent - s.wait.behindClock
	}
	if s.kind.lastEnd(p) == stream.None {
		progress.ByClock = math.MaxInt64 // As in silentWatermark, only the partitions with open windows count.
	}
	return progress
}
