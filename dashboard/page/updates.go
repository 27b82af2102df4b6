package page

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/dashboard"
	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/spec"
)

// This file puts what updates topics have into the plots: the partial results of open windows, and revised results
// in place of those in the sink.

// versions returns the last records of the updates topics of some sinks, as if the sinks had them. choose is as in
// results.Views.Last. A topic that cannot be read leaves the plot to its sink.
func (p *Pages) versions(ctx context.Context, updates spec.Updates, sinks []string, choose func([]results.Series) []results.Series) []results.Record {
	if !updates.Enabled() {
		return nil
	}
	var topics []string
	for _, sink := range sinks {
		topics = append(topics, updates.TopicOf(sink))
	}
	sinkOf := func(topic string) string { return sinks[slices.Index(topics, topic)] }
	found, _ := p.Results.Last(ctx, topics, func(there []results.Series) []results.Series {
		return renamed(choose(renamed(there, sinkOf)), updates.TopicOf)
	})
	for i := range found {
		found[i].Topic = sinkOf(found[i].Topic)
	}
	return found
}

func renamed(all []results.Series, name func(topic string) string) (others []results.Series) {
	for _, s := range all {
		others = append(others, results.Series{Sink: name(s.Sink), Key: s.Key})
	}
	return others
}

// asInSink leaves out the partial results, and gives the others the fields that they have in a sink.
func asInSink(found []results.Record) (closed []results.Record) {
	for _, r := range found {
		if r.Status() == results.Partial {
			continue
		}
		if i := slices.Index(r.Names, "window_status"); i >= 0 {
			r.Names = slices.Concat(r.Names[:i], r.Names[i+1:])
			r.Units = slices.Concat(r.Units[:i], r.Units[i+1:])
			r.Values = slices.Concat(r.Values[:i], r.Values[i+1:])
		}
		closed = append(closed, r)
	}
	return closed
}

// revisionsText says how far revisions are behind, or returns "" if the pipeline makes none.
func (s *standing) revisionsText(now time.Time) string {
	if s.Plan.Spec.Updates.Revise == 0 {
		return ""
	}
	text := "No windows are waiting to be revised."
	if lag := s.RevisionLag(now); lag > 0 {
		text = fmt.Sprintf("Late records have been waiting for %s.", dashboard.Seconds(lag))
	}
	return fmt.Sprintf("%s This worker has written %s.", text, many(int(s.Updates.Revised), "revised result"))
}

// remark ends the words for a window whose value is not that of the sink.
func (w point) remark() string {
	return map[string]string{results.Partial: " (so far)", results.Revised: " (revised)"}[w.status]
}

// openLine draws the line up to the partial results at the end of a run, and returns the run without them.
func (p *Plot) openLine(b *strings.Builder, run []point, steps func(point) float64) []point {
	closed := len(run)
	for closed > 0 && run[closed-1].status == results.Partial {
		closed--
	}
	if closed < len(run) {
		op := "M"
		for _, w := range run[max(closed-1, 0):] {
			fmt.Fprintf(b, "%s%s %s", op, number(steps(w)+.5), number(p.y(w.mid)))
			op = "L"
		}
		b.WriteString("h.01") // a dot, if it is alone
	}
	return run[:closed]
}
