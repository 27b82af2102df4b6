package kafka

import (
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/status"
)

// This file counts the records that are missing from results, such as late or bad ones, for the pipeline's status.

type countsByPartition = map[stream.Partition]engine.Counts

// losses tracks the records that one window size of the pipeline has lost in one run.
type losses struct {
	plan   *planner.Plan
	rollup string // the size of the rollup, or "" for the pipeline's own window
	// counts and before have the outcomes and the losses of the memberships that have ended. Each membership has a new
	// worker that counts from zero, so the totals of the run are these plus the current worker's.
	counts countsByPartition
	before engine.Losses

	// The following fields are for the problems in lossproblems.go.
	episodes episodes // of all topics together
	topics   map[string]*topicLosses
	movedOn  time.Time // when the count of recent rows last moved on
}

func newLosses(plan *planner.Plan) (all []*losses) {
	for i, size := range plan.Sizes() {
		all = append(all, &losses{plan: size, counts: countsByPartition{}, topics: map[string]*topicLosses{}})
		if i > 0 {
			all[i].rollup = size.Spec.Window.Length()
		}
	}
	return all
}

// tells reports whether this window size reports losses for the reason. Unusable records and records from the future
// are lost in all sizes alike, so rollups do not repeat them.
func (l *losses) tells(why engine.Reason) bool {
	return l.rollup == "" || why != engine.Future && why != engine.Unusable
}

func (l *losses) explain(why engine.Reason, lost *engine.Loss) (what, advice string) {
	what, advice = status.Explain(why, lost, &l.plan.Spec)
	if why == engine.Late && l.plan.Spec.Updates.Revise == 0 && lost.Grace() > 0 && planner.Open(l.plan).AllowsRevise() {
		advice += " To have future corrections written to an updates topic automatically, set updates.revise."
	}
	if l.rollup != "" {
		what += " (" + l.rollup + " rollup)"
	}
	return what, advice
}

// lostSoFar returns what was lost in this run, by reason.
func (r *run) lostSoFar(w *engine.Worker) (lost []status.Loss) {
	for i, size := range engine.Sizes(w) {
		of := r.losses[i]
		all := of.before
		all.Add(size.Losses())
		for why := range all {
			if l := &all[why]; l.Records > 0 && of.tells(engine.Reason(why)) {
				what, advice := of.explain(engine.Reason(why), l)
				if r.isLateResult(engine.Reason(why), l.Example.Partition.Topic) {
					advice = lateResultsAdvice
				}
				commands := r.commandsFor(of.topicsWith(engine.Reason(why)))
				advice = r.auditAdvice(commands, of, engine.Reason(why), l) + advice
				lost = append(lost, status.Loss{
					Records: l.Records, Rows: l.Rows, What: what, Advice: advice, Example: l.Example,
					Rollup: of.rollup, Revised: engine.Reason(why) == engine.Revisable,
				})
				if engine.Reason(why) == engine.Idle {
					lost[len(lost)-1].Repair = r.repair(of, size, l)
				}
			}
		}
	}
	return lost
}

// rollupCounts returns what happened to the records in each rollup, in this run.
func (r *run) rollupCounts(w *engine.Worker) (all []status.Rollup) {
	for i, size := range engine.Sizes(w)[1:] {
		l := r.losses[i+1]
		all = append(all, status.Rollup{Size: l.rollup, Counts: sumOf(l.counts, size.Totals())})
	}
	return all
}

// lostEverything returns an error if the first run of a consumer group with --until-end has rejected every record,
// because then the spec is probably wrong rather than the records. Later runs are exempt: they may find only a few new
// records, which can all be late or bad.
func (r *run) lostEverything() error {
	var lost, lostRows, usedRows, otherRows int64
	var reason string
	for why, l := range r.losses[0].before {
		if !engine.IsLateness(engine.Reason(why)) && l.Records > 0 {
			lost += l.Records
			lostRows += l.Rows
			reason = l.Example.Reason
		}
	}
	for _, c := range r.counts {
		usedRows += c.Aggregated + c.Filtered + c.Late
		otherRows += c.Skipped + c.Bad // These also include the good rows of skipped windows.
	}
	if !r.first || lost == 0 || usedRows > 0 || otherRows > lostRows {
		return nil
	}
	if lost == 1 {
		return stream.Stopf("the only record that was read cannot be used: %s", reason)
	}
	return stream.Stopf("none of the %d records that were read can be used: %s", lost, reason)
}

func sumOf(counts ...countsByPartition) (sum engine.Counts) {
	for _, some := range counts {
		for _, c := range some {
			sum.Add(c)
		}
	}
	return sum
}

// withValue returns how many of the counted offsets held a record with a value.
func withValue(c engine.Counts) int64 { return c.Offsets() - c.Other }
