package preflight

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

// This file finds the writers of a source that the spec does not show, from the headers of its last records: a first
// stage in another spec, or a second writer of a first stage's sink.

// warnOfStages warns of results that the pipeline can lose or count twice. A worker looks only at the records that
// other checks have read, so that pipelines without stages start as fast as ever.
func (c *check) warnOfStages(ctx context.Context, usable Topics) {
	if c.Backfill {
		return
	}
	if c.Sample > 0 {
		c.readTails(ctx, usable)
	}
	found := StageFindings(c.plan, c.Writers)
	for _, a := range usable {
		found = append(found, c.unknownWriters(a, usable)...)
	}
	for _, f := range found {
		c.warn("", f)
	}
}

// unknownWriters returns the warnings about those writers of a topic that are not in the spec.
func (c *check) unknownWriters(a *Topic, usable Topics) []finding.Finding {
	if a.Tail == nil {
		return nil
	}
	if i := slices.IndexFunc(c.Writers, func(p *planner.Plan) bool { return p.Writes(a.Name) }); i >= 0 {
		if c.Writers[i].DeadLetter() == a.Name {
			return nil
		}
		return c.secondWriter(a, c.Writers[i].Spec.Identity())
	}
	results := slices.DeleteFunc(slices.Clone(a.Tail.Records), func(r *kgo.Record) bool { return !isLiveResult(r) })
	if len(results) == 0 {
		return nil
	}
	newest := slices.MaxFunc(results, func(x, y *kgo.Record) int { return x.Timestamp.Compare(y.Timestamp) })
	writer := cluster.WriterOf(newest)
	if hasStatus(a, newest) {
		return updatesFindings(c.plan, a.Name, updatesWriter{name: writer, byPartition: records.ShardOf(newest) != ""})
	}
	if found := c.secondWriter(a, writer); found != nil {
		return found
	}

	var risk string
	action := "Load both pipelines from one spec, with the same --group. With --only, they can still run on separate workers."
	switch {
	case records.ShardOf(newest) != "":
		risk = shardBehind
	case c.source(a).Time == nil && goesBack(results, c.plan.Spec.Window.Grace):
		risk = timeGoesBack
		action = "If these are results of sessions or spans, use the end of their windows as the time of this source."
	case movesOnWithout(c.plan, a.Name, usable.Names()):
		risk = sourceBehind
	default:
		return nil
	}
	if !slices.Contains(c.plan.Exact(), a.Name) {
		action += " The source also has to name the topic, rather than match it with a pattern."
	}
	return []finding.Finding{unordered(c.plan, a.Name, writer, "that pipeline is not in this spec", risk, action)}
}

// secondWriter warns if somebody else writes to the sink of the pipeline with an id. Records from before the pipeline's
// own do not count, because they are those of a predecessor, such as the same pipeline under a former id.
func (c *check) secondWriter(a *Topic, id string) []finding.Finding {
	var earliest time.Time // of the pipeline's own results
	for _, r := range a.Tail.Records {
		if cluster.WriterOf(r) == id && isLiveResult(r) && (earliest.IsZero() || r.Timestamp.Before(earliest)) {
			earliest = r.Timestamp
		}
	}
	hasOwn := map[int32]bool{}
	for _, r := range a.Tail.Records {
		other := cluster.WriterOf(r)
		if other == id {
			hasOwn[r.Partition] = true
			continue
		}
		overlaps := hasOwn[r.Partition] || !earliest.IsZero() && !r.Timestamp.Before(earliest)
		crowdsOut := earliest.IsZero() && other == "" // A busy producer can fill the whole sample.
		if r.Value == nil || !overlaps && !crowdsOut {
			continue
		}
		name := "another program"
		if other != "" {
			name = "pipeline " + other
		}
		f := finding.New(finding.StageUnordered, "Topic %s is the sink of pipeline %s, but some of its recent records "+
			"were written by %s. Pipeline %s does not wait for both writers, so it can lose records as late when one "+
			"falls behind. Give each writer its own topic, and read both.", a.Name, id, name, c.plan.Spec.Name)
		return []finding.Finding{f.Keyed(a.Name, other).On(a.Name).At(c.plan.Spec, c.source(a).Path)}
	}
	return nil
}

// isLiveResult reports whether a worker has written a record as a result. Backfills are out of order by design.
func isLiveResult(r *kgo.Record) bool {
	return cluster.IsResult(r) && records.BackfillMark(r) == nil
}

// hasStatus reports whether a result has the field that only updates topics have.
func hasStatus(a *Topic, result *kgo.Record) bool {
	inSchema := slices.ContainsFunc(a.Schemas, func(s *format.Schema) bool {
		_, has, _ := s.Field(stream.StatusField)
		return has
	})
	return inSchema || bytes.Contains(result.Value, []byte(stream.StatusField))
}

// goesBack reports whether the timestamps in some partition go back by more than grace.
func goesBack(results []*kgo.Record, grace time.Duration) bool {
	latest := map[int32]time.Time{}
	for _, r := range results {
		if latest[r.Partition].Sub(r.Timestamp) > grace {
			return true
		}
		if r.Timestamp.After(latest[r.Partition]) {
			latest[r.Partition] = r.Timestamp
		}
	}
	return false
}
