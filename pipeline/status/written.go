package status

import (
	"github.com/aggrun/aggrun/internal/report/outlook"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/spec"
)

// This file notes which windows were written with warnings.

// AddWarnedWindows adds the results with warnings of a commit that has succeeded to p.WarnedWindows. It is meant for
// aggrun's own workers.
func (p *Pipeline) AddWarnedWindows(c *engine.Commit, plan *planner.Plan) {
	if len(c.Results) == 0 {
		return
	}
	last := &c.Results[len(c.Results)-1]
	s := stretches{
		list:   p.WarnedWindows,
		window: &plan.SizeOf(last.Sink).Spec.Window, // A commit has one window size.
		open:   map[stream.Warnings]*stretch{},
	}
	for i := range c.Results {
		s.add(&c.Results[i], c.Results[i].Warnings, 1)
	}
	// The unlisted results belong to the window of the last one.
	s.add(last, last.Warnings&^stream.OfSingleResults, c.Unlisted)
	s.add(last, stream.ValuesUnfit, c.UnlistedUnfit)
	for warning, n := range c.UnlistedWarned {
		s.add(last, warning, n)
	}
	for warning := range (stream.KnownWarnings | stream.OfSingleResults).Each() {
		s.end(warning)
	}
	p.WarnedWindows = s.list
}

// stretches gathers adjacent results before it adds them to a list, because a commit can have very many.
type stretches struct {
	list   outlook.Written
	window *spec.Window
	open   map[stream.Warnings]*stretch // by single warning
}

type stretch struct {
	sink     string
	from, to int64 // event times in ns
	results  int64
}

// add notes that n results in the sink and the window of r have some warnings.
func (s *stretches) add(r *stream.Result, warnings stream.Warnings, n int) {
	if n == 0 {
		return
	}
	for warning := range warnings.Each() {
		open := s.open[warning]
		if open == nil || !s.continues(open, r) {
			s.end(warning)
			open = &stretch{sink: r.Sink, from: r.Start, to: r.End}
			s.open[warning] = open
		}
		open.from = min(open.from, r.Start)
		open.to = max(open.to, r.End)
		open.results += int64(n)
	}
}

// continues reports whether a result belongs to a stretch. Sessions and spans have gaps by nature, so these do not end it.
func (s *stretches) continues(open *stretch, r *stream.Result) bool {
	touches := r.Start <= open.to && r.End >= open.from
	return r.Sink == open.sink && (touches || s.window.Kind() != spec.KindClock)
}

// end adds the open stretch of a warning to the list, if there is one.
func (s *stretches) end(warning stream.Warnings) {
	open := s.open[warning]
	if open == nil {
		return
	}
	e := entryOf(s.window, open.sink, warned.Affected{Warning: warning, From: open.from, To: open.to})
	e.Sparse = s.window.Kind() != spec.KindClock
	e.Shards = 0
	e.Results = open.results
	s.list.Add(e)
}
