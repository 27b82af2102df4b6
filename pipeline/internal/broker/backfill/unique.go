package backfill

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/status"
)

// This file has what source.unique needs. The first records of the windows may repeat earlier ones, so the filter
// begins unique.within before them, and it sees all rows with the times that they really have.

// locateDedup finds where the filters of a shard's partitions start.
func (j *Job) locateDedup(ids []stream.Partition, live map[stream.Partition]checkpoint.Checkpoint, bounds map[stream.Partition]checkpoint.Bounds, logs checkpoint.Log) error {
	plan, s := planner.Open(j.Plan), j.partitions[ids[0]].windows
	if plan.LongestWithin() == 0 || s.isEmpty() {
		return nil
	}
	from := s.startTime - min(plan.LongestWithin(), maxLeadIn)
	history, err := j.rules.History(ids, from, j.Known.CompleteFrom, live, bounds, logs)
	if err != nil {
		return err
	}
	for _, id := range ids {
		if rules := plan.UniqueOf(id.Topic); rules.Label != 0 {
			j.partitions[id].dedupSection = checkpoint.FilterSection(rules, max(rules.Align(history.First[id]), bounds[id].Start))
		}
	}
	j.dedupIncomplete = j.dedupIncomplete || history.Lacking > from && !j.request.From.IsZero()
	return nil
}

// keepTimesForDedup gives the filter the times of a batch, before they are changed. A result that a later one replaces
// is not remembered, or that would be its duplicate.
func (l *scannedPartition) keepTimesForDedup(b *stream.Batch) {
	if l.dedupSection == "" {
		return
	}
	b.OwnTimes = slices.Clone(b.Times)
	for i, offset := range b.Offsets {
		if l.replacedOffsets[offset] {
			b.OwnTimes[i] = stream.None
		}
	}
}

// warnOfMissedDuplicates says which repeats the filters may have missed.
func (j *Job) warnOfMissedDuplicates(w *engine.Worker) {
	if j.dedupIncomplete {
		j.Log.Warn("retention may have removed records of the unique.within before the first window: their repeats count")
	}
	if u := engine.UncheckedRows(w); u.Rows > 0 {
		what, advice := status.ExplainUnchecked(u)
		j.Log.Warn(what, "rows", u.Rows, "advice", advice)
	}
}
