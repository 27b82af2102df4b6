package main

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/dashboard"
	"github.com/aggrun/aggrun/pipeline/status"
)

// This file logs how busy a process is: a line soon after its start, and then one a minute while it
// reads or writes something.

const (
	firstReport = 10 * time.Second
	reportEvery = time.Minute
)

// done is what the pipelines of a process have done and have to do.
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
		is, before := workOf(all), workOf(stillCounted(last, all))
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
		records, rows := mostLost(p.Losses)
		w.lost += records
		w.lostRows += rows
	}
	return w
}

// mostLost returns the losses of the window size that has the most, so that a rollup does not count a record again.
func mostLost(losses []status.Loss) (records, rows int64) {
	bySize := map[string]status.Loss{}
	for _, l := range losses {
		sum := bySize[l.Rollup]
		sum.Records += l.Records
		sum.Rows += l.Rows
		bySize[l.Rollup] = sum
		records = max(records, sum.Records)
		rows = max(rows, sum.Rows)
	}
	return records, rows
}

// attributes tells what was done since the last report, and what is left. worst is the pipeline that
// needs a look most, if any does.
func (w done) attributes(before done, took time.Duration, worst string) []any {
	all := []any{
		"records_per_s", int64(float64(w.read-before.read) / took.Seconds()), "results", w.results - before.results,
		"lag", w.lag, "lost", w.lost - before.lost, "of_which_late", w.late - before.late,
	}
	if w.further > before.further {
		all = append(all, "rows_per_s", int64(float64(w.rows-before.rows)/took.Seconds()), "lost_rows", w.lostRows-before.lostRows)
	}
	if worst != "" {
		all = append(all, "look", worst)
	}
	return all
}

// worst returns the verdict on the pipeline that needs a look most, as the page shows it.
func (o *observed) worst(all []status.Pipeline, now time.Time) (text string) {
	gravest := dashboard.Begins
	for i := range all {
		p, plan := &all[i], o.monitor.Plan(all[i].Name)
		if plan == nil {
			continue
		}
		if v := dashboard.Judge(p, plan.Spec.Idle, o.history.Of(p, now), now); v.Grade.Alarm() && v.Grade < gravest {
			gravest, text = v.Grade, strings.ReplaceAll(fmt.Sprintf("%s: %v", p.Name, v), "\u202f", " ")
		}
	}
	return text
}
