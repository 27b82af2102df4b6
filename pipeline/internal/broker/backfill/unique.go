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

// locateFilters finds where the filters of a shard's partitions start.
func (j *Job) locateFilters(ids []stream.Partition, live map[stream.Partition]checkpoint.Checkpoint, bounds map[stream.Partition]checkpoint.Bounds, logs checkpoint.Log) error {
	plan, s := planner.Open(j.Plan), j.logs[ids[0]].span
	if plan.LongestWithin() == 0 || s.empty() {
		return nil
	}
	from := s.start - min(plan.LongestWithin(), longestLead)
	history, err := j.rules.History(ids, from, j.Known.CompleteFrom, live, bounds, logs)
	if err != nil {
		return err
	}
	for _, id := range ids {
		if rules := plan.UniqueOf(id.Topic); rules.Label != 0 {
			j.logs[id].filter = checkpoint.FilterSection(rules, max(rules.Align(history.First[id]), bounds[id].Start))
		}
	}
	j.forgot = j.forgot || history.Lacking > from && !j.request.From.IsZero()
	return nil
}

// keepTimes gives the filter the times of a batch, before they are changed. A result that a later one replaces
// is not remembered, or that would be its duplicate.
func (l *scanned) keepTimes(b *stream.Batch) {
	if l.filter == "" {
		return
	}
	b.OwnTimes = slices.Clone(b.Times)
	for i, offset := range b.Offsets {
		if l.replaced[offset] {
			b.OwnTimes[i] = stream.None
		}
	}
}

// warnOfRepeats says which repeats the filters may have missed.
func (j *Job) warnOfRepeats(w *engine.Worker) {
	if j.forgot {
		j.Log.Warn("retention may have removed records of the unique.within before the first window: their repeats count")
	}
	if u := engine.UncheckedRows(w); u.Rows > 0 {
		what, advice := status.ExplainUnchecked(u)
		j.Log.Warn(what, "rows", u.Rows, "advice", advice)
	}
}
