package dashboard

import (
	"fmt"
	"time"

	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/status"
)

// This file words the verdict on a pipeline that has no active problem, although its records are in no result.

// loses reports the largest recent loss. A running pipeline reports its losses as problems, so this matters for a
// status that a user of the library has built.
func loses(p *status.Pipeline, trend Trend, now time.Time) (Verdict, bool) {
	var worst *status.Loss
	for i := range p.Losses {
		l := &p.Losses[i]
		counts := !l.Revised && now.Sub(l.Last) < problems.Linger
		if counts && (worst == nil || l.Records > worst.Records) {
			worst = l
		}
	}
	if worst != nil {
		if v, large := lossVerdict(p, worst, trend.Recent); large {
			return v, true
		}
	}
	for _, s := range p.Spans {
		if s.What != "" && now.Sub(s.Last) < problems.Linger {
			return Verdict{Loses, "Some spans have no result", problems.Example{Message: sentence(s.What), Action: s.Advice}.Text()}, true
		}
	}
	return Verdict{}, false
}

// lossVerdict judges a loss by the records of the last minute or, if there were none, by all records.
func lossVerdict(p *status.Pipeline, l *status.Loss, recent engine.Outcomes) (v Verdict, large bool) {
	lost, read, unit := lostOf(p, l)
	if recent.Sum() > 0 {
		lost = min(l.Records, recent.Late+recent.Bad+recent.Skipped)
		read = recent.Sum()
		unit = "recent record"
	}
	read = max(read, lost, 1)
	more := problems.Example{Message: sentence(l.What), Action: l.Advice, Command: l.NextCommand()}
	text := fmt.Sprintf("%d%s%% of the %ss are missing from the results", 100*lost/read, thin, unit)
	level := problems.JudgeLoss(lost, float64(lost)/float64(read))
	return Verdict{Waits, text, more.Text()}, level >= problems.LargeLoss
}

// lostOf returns how many were lost of how many. The unit is the row if records hold several objects, since
// a record may have lost only one of many.
func lostOf(p *status.Pipeline, l *status.Loss) (lost, read int64, unit string) {
	all := countsOf(p)
	if all.Further > 0 {
		return l.Rows, all.Rows().Sum(), "row"
	}
	return l.Records, all.Rows().Sum(), "record"
}

func countsOf(p *status.Pipeline) (all engine.Counts) {
	for _, c := range p.Counts {
		all.Add(c)
	}
	return all
}

// unaggregated returns the records that were read, if none of them was aggregated: all that this
// process has read, and then ever is true, or else those of the last minute.
func unaggregated(p *status.Pipeline, trend Trend) (none engine.Outcomes, ever bool) {
	all := countsOf(p).Records()
	all.Other = 0
	switch {
	case all.Aggregated == 0:
		return all, true
	case trend.Recent.Aggregated == 0:
		return trend.Recent, false
	}
	return engine.Outcomes{}, false
}

// leavesOut tells of a pipeline that reads records, loses none, and has nothing to aggregate. One that
// had something before may be meant for rare records, so nobody has to look.
func leavesOut(p *status.Pipeline, trend Trend) (Verdict, bool) {
	none, ever := unaggregated(p, trend)
	v := Verdict{Grade: Well}
	every := "No results: every record in the last minute"
	if ever {
		v.Grade = Loses
		every = "No results: every record so far"
	}
	switch {
	case none.Outside > 0:
		v = Verdict{Well, every + " was outside the declared spans", "If spans were declared for that time, check window.start, window.end and window.scale."}
	case none.Duplicate > 0:
		v.Text = every + " was a duplicate"
		v.More = "Unless a producer is resending these records, add a field to source.unique that distinguishes them."
	case none.Filtered > 0:
		v.Text = every + " was filtered out"
		v.More = "Check the condition in source.where, unless it is meant to match rare records. " +
			"Records that have null at source.within are filtered out too."
	case none.Deleted+none.Tombstones > 0:
		v.Text = every + " was a deletion or a tombstone"
	}
	return v, v.Text != "" && none.Skipped == 0 // else the first whole window is still to come
}
