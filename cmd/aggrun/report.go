package main

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/dashboard"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/status"
)

// This file logs how busy a process is: a line soon after its start, and then one a minute while it
// reads or writes something.

const (
	firstReport = 10 * time.Second
	reportEvery = time.Minute
)

// done is what the pipelines of a process have done and have to do. The losses are those since the last report.
type done struct{ read, rows, further, results, late, lost, lostRows, lag int64 }

// report logs until ctx ends.
func (o *observed) report(ctx context.Context, log *slog.Logger) {
	var last []status.Pipeline
	since, next := time.Now(), firstReport
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(next):
		}
		next = reportEvery
		now, all := time.Now(), o.monitor.Pipelines()
		last = stillCounted(last, all)
		is, before := workOf(all), workOf(last)
		is.lost, is.lostRows = lostSince(last, all)
		if is != before {
			log.Info("Progress since the last report.", is.attributes(before, now.Sub(since), o.worst(all, now))...)
		}
		last, since = all, now
	}
}

// stillCounted returns those of the earlier snapshots whose counts the current ones continue. A reload may have removed a
// pipeline, and another may have added it again with counts that begin at zero.
func stillCounted(earlier, current []status.Pipeline) []status.Pipeline {
	since := map[string]time.Time{}
	for i := range current {
		since[current[i].Name] = current[i].CountedSince
	}
	return slices.DeleteFunc(earlier, func(p status.Pipeline) bool { return !p.CountedSince.Equal(since[p.Name]) })
}

func workOf(all []status.Pipeline) (w done) {
	for i := range all {
		p := &all[i]
		w.read += dashboard.Read(p)
		w.lag += dashboard.Lag(p)
		w.results += p.Results
		for _, c := range p.Counts {
			w.late += c.Records().Late
			w.rows += c.Rows().Sum()
			w.further += c.Further
		}
	}
	return w
}

// lostSince returns what was lost between two snapshots. For each pipeline it takes the window size that has lost the
// most, so that a rollup does not count a record again.
func lostSince(earlier, current []status.Pipeline) (records, rows int64) {
	before := map[string][]status.Loss{}
	for i := range earlier {
		before[earlier[i].Name] = earlier[i].Losses
	}
	for i := range current {
		was := lossesBySize(before[current[i].Name])
		var mostRecords, mostRows int64
		for size, is := range lossesBySize(current[i].Losses) {
			mostRecords = max(mostRecords, is.Records-was[size].Records)
			mostRows = max(mostRows, is.Rows-was[size].Rows)
		}
		records += mostRecords
		rows += mostRows
	}
	return records, rows
}

func lossesBySize(losses []status.Loss) map[string]status.Loss {
	sums := map[string]status.Loss{}
	for _, l := range losses {
		sum := sums[l.Rollup]
		sum.Records += l.Records
		sum.Rows += l.Rows
		sums[l.Rollup] = sum
	}
	return sums
}

// attributes tells what was done since the last report, and what is left. worst is the pipeline that
// needs a look most, if any does.
func (w done) attributes(before done, took time.Duration, worst string) []any {
	all := []any{
		"records_per_s", int64(float64(w.read-before.read) / took.Seconds()), "results", w.results - before.results,
		"lag", w.lag, "lost", w.lost, "of_which_late", w.late - before.late,
	}
	if w.further > before.further {
		all = append(all, "rows_per_s", int64(float64(w.rows-before.rows)/took.Seconds()), "lost_rows", w.lostRows)
	}
	if worst != "" {
		all = append(all, "look", worst)
	}
	return all
}

// worst names the pipeline that needs a look most, and says why.
func (o *observed) worst(all []status.Pipeline, now time.Time) (text string) {
	gravest := dashboard.Begins
	for i := range all {
		p := &all[i]
		if o.monitor.Plan(p.Name) == nil {
			continue
		}
		if v := dashboard.Judge(p, o.history.Of(p, now), now); v.Grade.Alarm() && v.Grade < gravest {
			gravest = v.Grade
			text = titleOf(p, v)
		}
	}
	return text
}

// titleOf leaves out the details and the advice, because a problem is logged in full when it appears.
func titleOf(p *status.Pipeline, v dashboard.Verdict) string {
	title := v.Text
	if len(p.Problems) > 0 {
		title = p.Problems[problems.Worst(p.Problems)].Title
	}
	return p.Name + ": " + strings.ReplaceAll(title, "\u202f", " ")
}
