package backfill

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file gives a backfill the first window of the live pipeline. Counters that begin after it count from 0, also
// if they are in the backfill's own first window.

func (j *Job) noteFirstSamples(live map[stream.Partition]checkpoint.Checkpoint) {
	j.firstSamples = map[string]int64{}
	for id, k := range live {
		if have, ok := j.firstSamples[j.Plan.Shard(id)]; !ok || k.FirstSample() > have {
			j.firstSamples[j.Plan.Shard(id)] = k.FirstSample()
		}
	}
}

// initialCarry returns the carry with which a partition's shard begins, or nil if that knows nothing. A backfill of
// windows before those of the live pipeline has a first window of its own.
func (j *Job) initialCarry(id stream.Partition, s *windowRange) *checkpoint.Carry {
	first, ok := j.firstSamples[j.Plan.Shard(id)]
	if !ok || first == stream.None || s.writeAfter == stream.None || first >= j.firstWrittenEnd(s) {
		return nil
	}
	if l := j.lookBacks[j.Plan.Shard(id)]; l != nil { // a counter that started before may have samples that are gone
		first = max(first, l.completeFrom)
	}
	return checkpoint.CarryAfter(s.computeAfter, first)
}

// firstWrittenEnd is the end of the first window that is written.
func (j *Job) firstWrittenEnd(s *windowRange) int64 {
	return planner.Open(j.Plan).FirstEnd(s.writeAfter)
}
