// Package audit computes stored results again and compares them, as `aggrun audit` does. It only reads.
//
//	source topics            -> backfill.DryRun   \
//	sinks and updates topics -> published.Results  > a verdict on each result, and the repairs
//	exported tables          -> tables            /
//
// Each window size of each pipeline is audited by itself (size.go), over a range that covers what decides its later stages
// (scope.go). Earlier stages come first. Workers and backfills may be writing meanwhile, so all three sides are taken at nearly
// the same moment, before the long work begins:
//
//  1. Once open transactions have ended (unseen.go), the dry run fixes the commits of the live pipeline, and the end offsets of the source.
//  2. Once the revisions for these records have been written, the results are read from Kafka.
//  3. Once the export has these results, the rows are read in one snapshot with the export's offsets (tables.go). Kafka is
//     then read up to these offsets, so that no row is newer than what is known of Kafka.
//  4. The windows are computed. Each result is compared with Kafka (compare.go), and Kafka's version with the row (rows.go).
//     verdict.go draws the conclusion.
//  5. Whatever is left of the stored results may be extra (leftovers.go), and so may the rows of a renamed sink
//     (formersinks.go).
//
// periods.go names the windows that cannot be computed, stages.go carries differences to later stages, and trust.go names the
// inputs that were not checked. risks.go and displaced.go say whether a stored result may be the right one, and needed.go
// collects that for each sink. repairs.go and statements.go build the commands, and chains.go has the conditions under which a
// script may run them. Times are event times, in nanoseconds since the epoch.
package audit

import (
	"context"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/inquiry"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/broker/guard"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/export/postgres"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
)

// audit is one call of Run.
type audit struct {
	Options
	*supervisor.Inspector
	// loaded has a plan for each window size of each pipeline of the specs, with earlier stages first.
	loaded []*planner.Plan
	// pipelines has the names of those to audit, if Selects has one of their sizes or a later stage reads one.
	pipelines []string
	// patience is how long to wait for a revision, or for an export that does not advance.
	patience time.Duration

	summary   Summary
	databases postgres.Pools
	// backfills has what each pipeline needs, by its name and by the sink of any one window size.
	backfills map[string]map[string]*neededBackfill
	topics    []string          // those of the cluster when the audit began, sorted
	marks     cluster.HighMarks // of the source partitions, at the same moment
	chains    chains
	// scopes has an entry for each of loaded that is audited, and audited has one for each sink whose audit has begun.
	scopes   map[*planner.Plan]*scope
	audited  map[sinkOfSize]*asInput
	isListed map[Rejected]bool // Rollups reject the same records.
}

// Run audits the plans, and writes nothing. An error means that it could not finish.
func Run(ctx context.Context, cfg supervisor.Config, plans []*planner.Plan, o Options) (_ *Summary, err error) {
	if plans, err = withEarlierStages(plans, cfg.Writers, o.Only); err != nil {
		return nil, err
	}
	in, err := supervisor.Inspect(ctx, cfg, plans)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	defer guard.Recover(in.Config.Log, &err) // A panic would exit with 2, which means that the audit has finished.
	if plans, err = in.Config.SelectTopics(ctx, o.Topics, plans); err != nil {
		return nil, in.Config.Explain(err)
	}
	a := &audit{
		Options:   o,
		Inspector: in,
		loaded:    in.LoadedSizes(),
		patience:  in.Config.Timing.Transaction / 3,
		summary:   Summary{Began: time.Now().UTC(), From: o.From.UTC(), To: o.To.UTC(), Topics: o.Topics},
		backfills: map[string]map[string]*neededBackfill{},
		marks:     cluster.HighMarks{},
		scopes:    map[*planner.Plan]*scope{},
		audited:   map[sinkOfSize]*asInput{},
		isListed:  map[Rejected]bool{},
	}
	defer a.databases.Close()
	a.chains = findChains(a.loaded, time.Now())
	for _, p := range plans {
		a.pipelines = append(a.pipelines, p.Spec.Name)
	}
	summary, err := a.run(inquiry.Join(ctx))
	return summary, in.Config.Explain(err)
}

func (a *audit) run(ctx context.Context) (*Summary, error) {
	a.markSources(ctx)
	if err := a.findScopes(ctx); err != nil {
		return nil, err
	}
	for _, plan := range a.loaded {
		if a.scopes[plan] == nil {
			continue
		}
		s := a.newSize(plan)
		if err := s.run(ctx); err != nil {
			return nil, a.explain(plan, err)
		}
		if report := s.conclude(); s.isAsked || report.Checked || hasFindings(report) {
			a.summary.Sizes = append(a.summary.Sizes, report)
		}
	}
	a.listBackfills()
	a.summary.Passed = len(a.summary.Sizes) > 0 && !slices.ContainsFunc(a.summary.Sizes, fails)
	return &a.summary, nil
}

func fails(s *Size) bool { return !s.Checked || hasFindings(s) }

func hasFindings(s *Size) bool {
	hasUnequal := slices.ContainsFunc(s.Sinks, func(sink *Sink) bool { return sink.Unequal() > 0 })
	return hasUnequal || len(s.NotAllowed) > 0
}

// pollsPerPatience is how often an audit looks while it waits.
const pollsPerPatience = 40

// await calls isDone until it reports true, or for as long as the audit has patience.
func (a *audit) await(ctx context.Context, isDone func(context.Context) (bool, error)) error {
	for range pollsPerPatience {
		if done, err := isDone(ctx); done || err != nil {
			return err
		}
		if err := cluster.Pause(ctx, a.patience/pollsPerPatience); err != nil {
			return err
		}
	}
	return nil
}

func timeOf(ns int64) time.Time { return time.Unix(0, ns).UTC() }
