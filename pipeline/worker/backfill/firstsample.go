package backfill

import (
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file makes a backfill treat new counters as the live pipeline did.
//
// Under baseline: zero, or with the start times of OTLP, a counter that begins after the pipeline's first window counts
// from 0. For a counter that is there from the start, the first sample is only a baseline. Say that the live pipeline
// began in January, and that a meter appeared on the 1st of March. A backfill of March must count that meter from 0,
// although the meter is in the backfill's own first window.
//
// So the backfill takes over the live pipeline's first-sample time, the event time from which on a shard has seen all
// samples of counters. A shard is the set of partitions that are aggregated together. The time is part of the series
// state, or carry, which one window hands to the next. Times are nanoseconds since the epoch.
//
// A windowRange computes the windows that end after its computeAfter, and writes those that end after its writeAfter.

// firstSamplesIn takes the first-sample time of each shard from the checkpoints of the live pipeline. If the
// partitions of a shard disagree, the latest time counts. None is earlier than any time.
func firstSamplesIn(plan *planner.Plan, live map[stream.Partition]checkpoint.Checkpoint) map[string]int64 {
	byShard := map[string]int64{}
	for id, committed := range live {
		shard := plan.Shard(id)
		firstSampleTime := committed.FirstSample()
		if latest, ok := byShard[shard]; !ok || firstSampleTime > latest {
			byShard[shard] = firstSampleTime
		}
	}
	return byShard
}

// firstSampleTime returns the first-sample time with which a shard begins to compute its windows, or None if that time
// does not apply.
func (l *locator) firstSampleTime(shard string, windows *windowRange) int64 {
	firstSampleTime, hasLivePipeline := l.firstSamples[shard]
	if !hasLivePipeline || firstSampleTime == stream.None {
		return stream.None // The live pipeline has seen no sample, or no result depends on the time.
	}
	firstWrittenEnd := l.plan.FirstEnd(windows.writeAfter) // Earlier windows are only computed.
	if firstSampleTime >= firstWrittenEnd {
		return stream.None // The backfill begins before the live pipeline did, so it has a first window of its own.
	}

	// A shard has a lookBack if it takes differences of samples. Its completeFrom is None if the scan misses nothing.
	if back := l.found.lookBacks[shard]; back != nil {
		// Retention may have removed the records before completeFrom. A counter that started before then may have had
		// samples that are gone, so it must not be taken for a new one.
		return max(firstSampleTime, back.completeFrom)
	}
	return firstSampleTime
}

// initialCarry returns the carry with which a shard begins to compute its windows. It has no samples, only the
// first-sample time. It is nil if that time does not apply, and the engine then begins as at a first start.
func (w *windowRange) initialCarry() *checkpoint.Carry {
	if w.firstSampleTime == stream.None {
		return nil
	}
	// The windows that end after computeAfter are computed, including those that only provide earlier samples.
	return checkpoint.CarryAfter(w.computeAfter, w.firstSampleTime)
}
