package backfill

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/decision"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/spec"
)

// This file finds the stored results that may have the records of a result which only looks missing, because the spec
// has changed. They are those of other groups in the same window, and those of windows with another size. Package
// decision says when they keep --only-missing from writing a window.
//
// Only the pipeline's own results count, and only those that have records. A backfill of sessions or spans is not
// checked, because they have no fixed size. Times are event times, in nanoseconds since the epoch.

// conflicts has what the sinks show about earlier versions of the spec. Without noted records, it finds none.
type conflicts struct {
	ids identifier
	// groups has the existing results of each of the run's windows.
	groups map[shardWindow][]resultID
	// otherSizes has the existing windows that are not windows of this plan.
	otherSizes periods
}

// shardWindow is one window of a sink. Under shard: partition, the origin also names the partition, because each
// partition computes only its own groups.
type shardWindow struct {
	resultOrigin
	closesMillis int64
}

func newConflicts(ids identifier) conflicts {
	return conflicts{ids: ids, groups: map[shardWindow][]resultID{}, otherSizes: periods{}}
}

// noteRecord takes note of a record in a sink, in which the run may write the given windows.
func (c conflicts) noteRecord(r *kgo.Record, windows *windowRange) {
	plan := c.ids.plan
	end, isOurs := records.WindowEnd(r, plan.Spec.Identity())
	if !isOurs || plan.Spec.Window.Kind() != spec.KindClock || cluster.CountOf(r) == 0 {
		return
	}
	existing := resultOf(r, end)
	if !plan.ByPartition() {
		existing.Shard = ""
	}
	isOfPlan := isWindowOfPlan(plan, existing)
	overlapsRange := existing.Start < windows.endTime && end > windows.startTime
	switch {
	case isOfPlan && windows.hasWindowEnd(end):
		id := c.ids.sinkID(existing)
		window := shardWindow{resultOrigin{sink: r.Topic, shard: existing.Shard}, id.closesMillis}
		c.groups[window] = append(c.groups[window], id)
	case !isOfPlan && overlapsRange:
		// The last record of a session is at its end, and the gap after it has none.
		c.otherSizes.add(existing, engine.Gap{From: existing.Start, To: min(existing.End+1, end)})
	}
}

// overlapOf says which stored results share the time of a window. window has the computed results of all its groups.
func (c conflicts) overlapOf(window []stream.Result) decision.Overlap {
	first := &window[0]
	origin := resultOrigin{sink: first.Sink, shard: first.Shard}
	existing := c.groups[shardWindow{origin, first.ID().Closes}]
	overlap := decision.Overlap{HasOtherSize: c.otherSizes.overlap(first, periodOf(first)), HasResults: len(existing) > 0}
	if !overlap.HasResults {
		return overlap
	}

	computed := make(map[resultID]bool, len(window))
	for i := range window {
		computed[c.ids.sinkID(&window[i])] = true
	}
	overlap.HasUnyieldedGroup = slices.ContainsFunc(existing, func(id resultID) bool { return !computed[id] })
	return overlap
}
