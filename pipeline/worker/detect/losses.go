package detect

import (
	"strings"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/status"
)

// This file counts the records that are missing from results, such as late or bad ones, for the pipeline's status.

type countsByPartition = map[stream.Partition]engine.Counts

// Losses tracks the records that one window size of the pipeline has lost in one run.
type Losses struct {
	adviser *Adviser
	plan    *planner.Plan
	rollup  string // the size of the rollup, or "" for the pipeline's own window
	// counts and before have the outcomes and the losses of the memberships that have ended. Each membership has a new
	// worker that counts from zero, so the totals of the run are these plus the current worker's.
	counts countsByPartition
	before engine.Losses

	// The following fields are for the problems in lossproblems.go.
	episodes episodes // of all topics together
	topics   map[string]*topicLosses
	movedOn  time.Time // when the count of recent rows last moved on

	// unrepaired is the range of the windows that lack late records of this run, and that no revision will correct.
	unrepaired engine.Gap
}

// NewLosses returns a detector for each window size of the adviser's plan, in the order of its Sizes.
func NewLosses(adviser *Adviser) (all []*Losses) {
	for i, size := range adviser.Plan.Sizes() {
		all = append(all, &Losses{adviser: adviser, plan: size, counts: countsByPartition{}, topics: map[string]*topicLosses{}})
		if i > 0 {
			all[i].rollup = size.Spec.Window.Length()
		}
	}
	return all
}

// tells reports whether this window size reports losses for the reason. Unusable records and records from the future
// are lost in all sizes alike, so rollups do not repeat them.
func (l *Losses) tells(why engine.Reason) bool {
	return l.rollup == "" || why != engine.Future && why != engine.Unusable
}

// Ended adds the counts and losses of a membership that has ended to the totals of the run.
func (l *Losses) Ended(size *engine.Size) {
	for id, c := range size.Totals() {
		sum := l.counts[id]
		sum.Add(c)
		l.counts[id] = sum
	}
	l.before.Add(size.Losses())
}

// Counts returns what happened to the records in the memberships that have ended. The caller must not modify it.
func (l *Losses) Counts() map[stream.Partition]engine.Counts { return l.counts }

// SoFar returns what was lost in this run, by reason. size belongs to the current membership. Like Check, it
// moves the windows that an idle partition has missed from size to the Outages.
func (l *Losses) SoFar(size *engine.Size, now time.Time) (lost []status.Loss) {
	all := l.before
	all.Add(size.Losses())
	for why := range engine.Reason(lossReasons) {
		if all[why].Records > 0 && l.tells(why) {
			lost = append(lost, l.lossOf(size, why, &all[why], now))
		}
	}
	return lost
}

func (l *Losses) lossOf(size *engine.Size, why engine.Reason, lost *engine.Loss, now time.Time) status.Loss {
	what, _ := status.Explain(why, lost, &l.plan.Spec)
	if l.rollup != "" {
		what += " (" + l.rollup + " rollup)"
	}
	step := l.stepFor(size, why, lost, l.topicsWith(why), lost.Example.Partition.Topic, now)
	return status.Loss{
		Records: lost.Records, Rows: lost.Rows, What: what, Example: lost.Example, Rollup: l.rollup, Revised: why == engine.Revisable,
		Code: lossKinds[why].code, Advice: strings.TrimSpace(delayOf(lost) + " " + step.action),
		Command: step.command, Repair: step.repair,
	}
}

// Rollup returns what happened to the records in this run, for a window size that is a rollup.
func (l *Losses) Rollup(size *engine.Size) status.Rollup {
	return status.Rollup{Size: l.rollup, Counts: sumOf(l.counts, size.Totals())}
}

// Everything returns an error if the memberships that have ended have rejected every record, because then the spec is
// probably wrong rather than the records.
func (l *Losses) Everything() error {
	var lost, lostRows, usedRows, otherRows int64
	var reason string
	for why, loss := range l.before {
		if !engine.Reason(why).IsLateness() && loss.Records > 0 {
			lost += loss.Records
			lostRows += loss.Rows
			reason = loss.Example.Reason
		}
	}
	for _, c := range l.counts {
		usedRows += c.Aggregated + c.Filtered + c.Late
		otherRows += c.Skipped + c.Bad // These also include the good rows of skipped windows.
	}
	if lost == 0 || usedRows > 0 || otherRows > lostRows {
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
