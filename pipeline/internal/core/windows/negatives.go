package windows

import (
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/internal/core/serieschecks"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows/carry"
)

// This file finds series of counters that have a negative increase in a window. That leads to a warning, and never
// changes a result. Package serieschecks watches only some series, and knows nothing from before the worker started, while
// the follower has all of them, each with its last sample from the series state.

// mostNegatives limits the windows that are noted in one listing of results. The watcher needs only one that matters.
const mostNegatives = 256

var increase, _ = functions.Lookup("increase")

// increase returns the growth of the series that were added to the total so far. It is 0 unless they are counters.
func (t *trackedInput) increase() float64 {
	if t.total.Kind != functions.Counter {
		return 0
	}
	if grown, ok := increase.OfTotal(&t.total); ok {
		return grown
	}
	return 0
}

// noteNegative looks at the series that addToTotal has just added to t. before is what t.increase returned before that.
func (f *follower) noteNegative(t *trackedInput, key string, before float64) {
	series := &f.current
	grown := t.increase() - before
	takesBack := grown < 0 && series.Continues
	mayFall := func(m functions.Mark) bool { return m.Start < 0 } // delta points, and sums that are not monotonic
	if !takesBack || len(f.negatives) == mostNegatives || slices.ContainsFunc(series.Marks, mayFall) {
		return
	}
	w := serieschecks.NegativeWindow{Input: t.input, Key: key, Values: groupValuesOf(key), Increase: grown}
	w.From = series.Points[0]
	w.To = series.Points[len(series.Points)-1]
	if t.source != carry.Argument {
		w.Source = t.source
		w.Field = t.text
	}
	if f.plan.Moving != nil {
		w.Key = f.deviceOf(key)
	}
	f.negatives = append(f.negatives, w)
}

// ShowNegatives tells watcher of the windows with a negative increase. It has to be called right after Emit.
func (s *Store) ShowNegatives(watcher *serieschecks.Shard) {
	f := &s.emitter.follower
	for _, w := range f.negatives {
		watcher.Negative(w)
	}
	f.negatives = f.negatives[:0]
}
