package backfill

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/decision"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/spec"
)

// This file gives each result for a sink its label, the header aggrun-rewrite. A live second stage counts a result of a
// backfill only if the label says that its window had no results. So in doubt, a window is taken to have had some.
//
// What matters is whether a second stage may have counted the records of the window. That is also the case if the
// results have been withdrawn since, or were of other windows that overlap this one. If window has changed from 1h to
// 6h, the hour from 13:00 counts as a result of the window from 12:00 to 18:00.
//
// All results of one window of a shard are committed together. So a backfill that is repeated after an interruption
// either finds nothing of a window, or has nothing to add to it. A shard is the set of partitions that are aggregated
// together. Times are nanoseconds since the epoch.

// sinkHistory says which windows have ever had results in the sinks.
type sinkHistory struct {
	// ends has the last nanosecond of each window of the plan that has had results. Hopping windows overlap by design,
	// and the results of one say nothing about its neighbours.
	ends periods
	// others has the times of all other results: those of earlier window sizes, of sessions and of spans.
	others periods
	// losses describes the records that the sinks no longer have.
	losses sinkLosses
}

// note adds a result or a tombstone that was found in a sink.
func (h sinkHistory) note(plan *planner.Plan, r *stream.Result) {
	if isWindowOfPlan(plan, r) {
		h.ends.add(r, lastMomentOf(r))
		return
	}
	h.others.add(r, periodOf(r))
}

// isWindowOfPlan reports whether the plan has windows by the clock, and an existing result is for one of them.
func isWindowOfPlan(plan *planner.Plan, r *stream.Result) bool {
	isByClock := plan.Spec.Window.Kind() == spec.KindClock && r.After == 0
	return isByClock && plan.Pane(r.End) == r.End && plan.StartOf(r.End) == r.Start // Pane rounds down to a boundary.
}

func lastMomentOf(r *stream.Result) engine.Gap { return engine.Gap{From: r.End - 1, To: r.End} }

// headerOthers tells the label RewritesChanges from RewritesWindow, whose name it shares.
const headerOthers = "aggrun-others"

// labelOf returns the label of a stored result.
func labelOf(r *kgo.Record) stream.Rewrite {
	if slices.ContainsFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == headerOthers }) {
		return stream.RewritesChanges
	}
	return records.RewriteOf(r)
}

// labelFor returns the label of a computed result that is about to be written to its sink. replaces says that
// the run replaces the results of its windows, rather than adding to them.
func (h sinkHistory) labelFor(r *stream.Result, d decision.Decision, replaces bool) stream.Rewrite {
	hadResults := h.ends.overlap(r, lastMomentOf(r)) || h.others.overlap(r, periodOf(r)) || h.losses.mayInclude(r)
	switch {
	case !hadResults:
		return stream.RewritesNothing
	case d.WritesOnlyChanges:
		return stream.RewritesChanges
	case replaces:
		return stream.RewritesWindow
	default:
		return stream.AddsToWindow
	}
}

// sinkLosses has an entry for each sink that may have lost records.
type sinkLosses map[string]sinkLoss

// sinkLoss says which results may be among the lost records of a sink.
//
// A worker writes the windows of a shard in order, and a backfill stays behind the worker. So if a partition still has
// a worker's result for the hour from 12:00, the records that it has lost before that one are of no later hour.
type sinkLoss struct {
	isCompacted bool // Compaction removes records anywhere, so nothing is known.
	// firstCloses has, for each partition that has lost its beginning, the time at which the first remaining result of
	// a worker closes, by the shard that the result names.
	firstCloses map[int32]map[string]int64
	// retainedFrom is the oldest timestamp that retention.ms still protects, or None if the topic has no such limit.
	retainedFrom int64
	hasSizeLimit bool // retention.bytes is set
}

// mayInclude reports whether results of the window of r may be among the lost records.
func (losses sinkLosses) mayInclude(r *stream.Result) bool {
	loss := losses[r.Sink]
	for _, byShard := range loss.firstCloses {
		closes, isKnown := byShard[r.Shard]
		if !isKnown || r.Start < closes {
			return true
		}
	}
	return loss.isCompacted
}

// headOffsets is how many offsets at the beginning of a truncated partition are searched for results of workers.
const headOffsets = 1024

// findLosses finds out which records some sinks or updates topics may have lost.
func findLosses(ctx context.Context, t *task, topics []string) (sinkLosses, error) {
	losses := sinkLosses{}
	settings := t.Cluster.Settings(ctx, topics)
	for _, sink := range topics {
		mayBeCompacted := settings[sink].Err != nil || settings[sink].Compacted()
		loss := sinkLoss{isCompacted: mayBeCompacted, firstCloses: map[int32]map[string]int64{}, retainedFrom: stream.None}
		if kept, isLimited := settings[sink].Retention(); isLimited {
			loss.retainedFrom = t.startedAt - int64(kept)
		}
		loss.hasSizeLimit = cmp.Or(settings[sink].Value[cluster.RetentionBytes], "-1") != "-1"
		losses[sink] = loss
	}

	bounds, err := t.Cluster.Bounds(ctx, topics)
	if err != nil {
		return nil, err
	}
	heads := cluster.Ranges{}
	for id, b := range bounds {
		if b.Start == 0 {
			continue
		}
		losses[id.Topic].firstCloses[id.ID] = map[string]int64{}
		if b.Start < b.End.Stable && !losses[id.Topic].isCompacted {
			heads[id] = checkpoint.Range{From: b.Start, To: min(b.Start+headOffsets, b.End.Stable)}
		}
	}
	err = t.readRanges(ctx, noProgress, heads, func(r *kgo.Record) error {
		closes, isOurs := records.WindowEnd(r, t.Plan.Spec.Identity())
		byShard := losses[r.Topic].firstCloses[r.Partition]
		_, isKnown := byShard[records.ShardOf(r)]
		isRevision := records.BackfillMark(r) != nil && t.Plan.WritesUpdates(r.Topic)
		isInOrder := records.RewriteOf(r) == stream.Unlabelled && !isRevision
		if isOurs && !isKnown && isInOrder {
			byShard[records.ShardOf(r)] = closes
		}
		return nil
	})
	return losses, err
}
