package kafka

import (
	"context"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
)

// This file has the public names for backfills.

type (
	// BackfillRequest says which windows [Backfill] computes, and how. It has these fields:
	//
	//   - From and To (time.Time) select the windows that lie entirely between them and have already ended. A zero From
	//     means the beginning of the source topics. To must be set.
	//   - Mode is [BackfillElsewhere], which is the default, [BackfillOnlyMissing] or [BackfillOverwrite].
	//   - Lateness (time.Duration) shortens the scan of the source, which then ends at the first record whose timestamp
	//     is that long after the end of the last window. Zero scans to the end of the topics.
	//   - Withdraw (bool) writes a tombstone for each existing result that the plan no longer yields. It needs
	//     [BackfillOverwrite], and cannot be used with Lateness, with spans or with compacted sinks.
	//   - Topics ([]string) has globs, as in --topic. They limit the backfill to the sinks that the matching source topics
	//     feed, directly or through other plans of the call. If it is empty, all sinks are computed.
	//   - Progress, if it is not nil, is called often with a [BackfillProgress], from one goroutine.
	BackfillRequest = backfill.Request
	// BackfillProgress says how far the backfill of a Pipeline has come. Step describes the current step, such as "1/3
	// scanning the source", and Done and Total count the offsets of that step.
	BackfillProgress = backfill.Progress
	// BackfillReport says what a backfill has done for one window size of a Pipeline. From and To enclose the windows
	// that had records. Written counts the results that were written to the Sinks. Replaced counts those of them that
	// replace an earlier result, and Fewer those that have fewer records than the result they replace. Present counts
	// the results that were not written because the sink has them already, and Withdrawn those that got a tombstone.
	// LeftOut explains why no window was computed, unless the reason is simply that there were no records.
	BackfillReport = backfill.Report
)

// The modes of a [BackfillRequest] say what a backfill does about results that the sink topic already has.
const (
	// BackfillElsewhere is for trying a spec on past data. The plan's sink must be a separate topic (see
	// spec.Pipeline.WithSink). The backfill stops if that topic has results of these windows from a live worker or from
	// another version of the spec.
	BackfillElsewhere = backfill.Elsewhere
	// BackfillOnlyMissing fills gaps in the live sink topic, and leaves existing results as they are.
	BackfillOnlyMissing = backfill.OnlyMissing
	// BackfillOverwrite writes the windows to the live sink topic again, apart from the results that it has just as they are.
	BackfillOverwrite = backfill.Overwrite
)

// Backfill recomputes past windows from the records that the source topics still have, as "aggrun backfill" does. It
// can run while the pipelines are live: it uses consumer groups of its own, and only reads the offsets of the live
// groups. In a live sink topic, it writes only windows that the live pipeline has already committed. If a backfill is
// interrupted, the same call writes the remaining results.
//
// The plans run one after the other, and a plan that reads the results of another runs after it. Each rollup runs as a
// plan of its own. Backfill returns a report for each that has finished, and an error that joins those of the others.
// If ctx is done, it returns ctx.Err().
//
// The relevant fields of cfg are the connections, Group, Writers, Log, Timing and CompleteFrom.
func Backfill(ctx context.Context, cfg Config, plans []*planner.Plan, request BackfillRequest) (reports []BackfillReport, err error) {
	return supervisor.Backfill(ctx, cfg.supervised(), plans, request)
}
