package windows

import (
	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/serieschecks"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/carry"
)

// This file finds series of counters that have a negative increase in a window. Their results get the warning
// IncreaseNegative, and keep their values. Package serieschecks is told too, for the log. It watches only some series, and
// knows nothing from before the worker started, while the follower has all of them, each with its last sample.

// mostNegatives limits the windows that are noted in one listing of results. The watcher needs only one that matters.
const mostNegatives = 256

// markNegative looks at a series that has just been added to t. Each series is judged by itself, because the growth of the
// others in its group can hide what it has taken back.
func (f *follower) markNegative(t *trackedInput, series *functions.Series) {
	fall := t.total.LastFall
	if fall == 0 {
		return
	}
	from := series.Points[0].Value
	to := series.Points[len(series.Points)-1].Value
	if isSilent := series.Continues && len(series.Points) == 1; isSilent {
		if !t.hasRate {
			return // Only rate repeats the last step.
		}
		from = to + fall
	}
	if !serieschecks.IsFlicker(fall, from, to) {
		f.warnings |= stream.IncreaseNegative
	}
}

// noteNegative keeps the series that addToTotal has just added to t for ShowNegatives, if it takes back earlier growth.
func (f *follower) noteNegative(t *trackedInput, key string) {
	series := &f.current
	takesBack := t.total.LastFall > 0 && series.Continues && len(series.Points) > 1
	if !takesBack || len(f.negatives) == mostNegatives {
		return
	}
	w := serieschecks.NegativeWindow{Input: t.input, Key: key, Values: groupValuesOf(key), Increase: -t.total.LastFall}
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
