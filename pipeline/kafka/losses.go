package kafka

import (
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/status"
)

// This file warns about records that are missing from results, such as late or bad ones. The first loss for each reason
// is logged at once. After that, one line per minute says how many more records were lost.

// losses tracks the records that one window size of the pipeline has lost in this process, and which of these losses
// have been logged.
type losses struct {
	plan   *planner.Plan
	rollup string // the size of the rollup, or "" for the pipeline's own window
	// counts and before have the outcomes and the losses of the memberships that have ended. Each membership has a new
	// worker that counts from zero, so the totals of the process are these plus the current worker's.
	counts map[stream.Partition]engine.Counts
	before engine.Losses
	outage outage
	// warned has, for each reason, the time of the last warning and the totals at that time, so that the next warning
	// reports only what has happened since.
	warned [len(engine.Losses{})]struct {
		at   time.Time
		lost int64         // the number of records that had been lost
		rows int64         // the number of rows that had been lost
		read engine.Counts // the outcomes of all records that had been read
	}
}

func newLosses(plan *planner.Plan) (all []*losses) {
	for i, size := range plan.Sizes() {
		all = append(all, &losses{plan: size, counts: map[stream.Partition]engine.Counts{}})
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
	if what, advice = status.Explain(why, lost, &l.plan.Spec); l.rollup != "" {
		what = "rollup " + l.rollup + ": " + what
	}
	return what, advice
}

// warnOfLosses logs what was lost since the last warning. last is set at the end of a run, to log the remaining losses
// without waiting for the next minute.
func (r *run) warnOfLosses(w *engine.Worker, last bool) {
	for i, size := range engine.Sizes(w) {
		r.warnOfSize(r.losses[i], size, last)
	}
	r.warnOfUnchecked(w, last)
}

// unchecked tracks the warnings about rows that deduplication (source.unique) could not check.
type unchecked struct {
	rows int64 // how many unchecked rows of the current membership have been reported
	at   time.Time
}

func (r *run) warnOfUnchecked(w *engine.Worker, last bool) {
	u, warned := engine.UncheckedRows(w), &r.unchecked
	if u.Rows > warned.rows && (last || time.Since(warned.at) >= cluster.WarnEvery) {
		what, advice := status.ExplainUnchecked(u)
		r.log.Warn(what, "rows", u.Rows-warned.rows, "advice", advice)
		warned.rows, warned.at = u.Rows, time.Now()
	}
}

func (r *run) warnOfSize(l *losses, size *engine.Size, last bool) {
	current := size.Losses()
	for why := range l.warned {
		warned := &l.warned[why]
		lost := l.before[why].Records + current[why].Records
		if lost == warned.lost || !l.tells(engine.Reason(why)) || !last && time.Since(warned.at) < cluster.WarnEvery {
			continue
		}
		all, read := l.before, sumOf(l.counts, size.Totals())
		all.Add(current)
		what, advice := l.explain(engine.Reason(why), &all[why])
		example := all[why].Example
		counts := []any{"records", lost - warned.lost, "of", withValue(read) - withValue(warned.read)}
		if read.Further > warned.read.Further {
			counts = append(counts, "rows", all[why].Rows-warned.rows, "rows_read", read.Rows().Sum()-warned.read.Rows().Sum())
		}
		attrs := append(counts, "topic", example.Partition.Topic, "partition", example.Partition.ID,
			"offset", example.Offset, "reason", example.Reason, "advice", advice)
		if engine.Reason(why) == engine.Idle {
			attrs = append(attrs, "repair", r.repair(&l.outage, size, &all[why]).Command)
		}
		r.log.Warn(what, attrs...)
		warned.at, warned.lost, warned.rows, warned.read = time.Now(), lost, all[why].Rows, read
	}
}

// lostSoFar returns what was lost in this process, by reason.
func (r *run) lostSoFar(w *engine.Worker) (lost []status.Loss) {
	for i, size := range engine.Sizes(w) {
		of := r.losses[i]
		all := of.before
		all.Add(size.Losses())
		for why := range all {
			if l := &all[why]; l.Records > 0 && of.tells(engine.Reason(why)) {
				what, advice := of.explain(engine.Reason(why), l)
				lost = append(lost, status.Loss{Records: l.Records, Rows: l.Rows, What: what, Advice: advice, Example: l.Example, Revised: engine.Reason(why) == engine.Revisable})
				if engine.Reason(why) == engine.Idle {
					lost[len(lost)-1].Repair = r.repair(&of.outage, size, l)
				}
			}
		}
	}
	return lost
}

// rollupCounts returns what happened to the records in each rollup, in this process.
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
	lost, usable, reason := int64(0), int64(0), ""
	for why, l := range r.losses[0].before {
		if !engine.IsLateness(engine.Reason(why)) && l.Records > 0 {
			lost, reason = lost+l.Records, l.Example.Reason
		}
	}
	for _, c := range r.counts {
		usable += c.Aggregated + c.Filtered + c.Late
	}
	if !r.first || lost == 0 || usable > 0 {
		return nil
	}
	return stream.Stopf("none of the %d records that were read can be used: %s", lost, reason)
}

func sumOf(counts ...map[stream.Partition]engine.Counts) (sum engine.Counts) {
	for _, some := range counts {
		for _, c := range some {
			sum.Add(c)
		}
	}
	return sum
}

// withValue returns how many of the counted offsets held a record with a value.
func withValue(c engine.Counts) int64 { return c.Offsets() - c.Other }
