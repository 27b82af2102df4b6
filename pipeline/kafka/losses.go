package kafka

import (
	"strings"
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

// lostSoFar returns what was lost in this run, by reason.
func (r *run) lostSoFar(w *engine.Worker) (lost []status.Loss) {
	for i, size := range engine.Sizes(w) {
		of := r.losses[i]
		all := of.before
		all.Add(size.Losses())
		for why := range all {
			if l := &all[why]; l.Records > 0 && of.tells(engine.Reason(why)) {
				lost = append(lost, r.lossOf(of, size, engine.Reason(why), l))
			}
		}
	}
	return lost
}

func (r *run) lossOf(of *losses, size *engine.Size, why engine.Reason, l *engine.Loss) status.Loss {
	what, _ := status.Explain(why, l, &of.plan.Spec)
	if of.rollup != "" {
		what += " (" + of.rollup + " rollup)"
	}
	step := r.stepFor(of, size, why, l, of.topicsWith(why), l.Example.Partition.Topic)
	return status.Loss{
		Records: l.Records, Rows: l.Rows, What: what, Example: l.Example, Rollup: of.rollup, Revised: why == engine.Revisable,
		Code: lossKinds[why].code, Advice: strings.TrimSpace(delayOf(l) + " " + step.action),
		Command: step.command, Repair: step.repair,
	}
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
