package simulation

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/engine"
)

// This file judges having and top. The judge computes their expressions from the records of each group, and never looks
// at the values that the worker has written.

const (
	leftOutByHaving = "a result that having leaves out"
	leftOutByTop    = "a result that top leaves out"
	havingMissing   = "a result for which having has no value"
	topMissing      = "a result for which top.by has no value"
	tieAtLastPlace  = "a tie at the n-th place"
	emptiedWindow   = "a window that loses all its results"
	keptByFilter    = "a result that having or top keeps"
)

// leftOut returns the groups of one window whose results must not be written.
func (j *judge) leftOut(groups []followedGroup) map[string]bool {
	s := j.s
	if !s.filtersResults() {
		return nil
	}
	kept := slices.DeleteFunc(slices.Clone(groups), s.failsHaving)
	if s.spec.Top != nil {
		j.w.positions = s.positions(kept)
		kept = slices.DeleteFunc(kept, func(g followedGroup) bool { return j.w.positions[g.id] == 0 })
	}
	out := map[string]bool{}
	for _, g := range groups {
		out[g.id] = true
	}
	for _, g := range kept {
		delete(out, g.id)
	}
	s.noteIf(emptiedWindow, len(kept) == 0 && len(groups) > 0)
	s.noteIf(keptByFilter, len(kept) > 0)
	j.w.leftOut += len(out)
	return out
}

func (s *script) filtersResults() bool { return s.spec.Having != "" || s.spec.Top != nil }

func (s *script) failsHaving(g followedGroup) bool {
	if s.spec.Having == "" {
		return false
	}
	value := s.overResults[s.spec.Having].of(g)
	s.noteIf(leftOutByHaving, value == 0)
	s.noteIf(havingMissing, math.IsNaN(value))
	return value != 1
}

// checkLeftOut is called after a commit was judged, and checks the number that it gives to the metrics.
func (w *world) checkLeftOut(c *engine.Commit) {
	if c.LeftOut.Results != w.leftOut && !w.leftOutIsUnknown {
		w.judge.violate("a commit counts %d results as left out, should be %d", c.LeftOut.Results, w.leftOut)
	}
	w.leftOut = 0
	w.leftOutIsUnknown = false
}
