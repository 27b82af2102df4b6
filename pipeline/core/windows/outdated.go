package windows

import (
	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file gives a result the warning SampleOutdated if it depends on a sample that a bad record may have replaced.
//
// A series is the samples of one counter or gauge, and a window continues from the last sample before it. Nobody knows to
// which series a bad record belongs, so it may have been the next sample of any of them. With hourly windows and a bad
// record at 10:30, all results from 10:00 carry its warning, and so do these later ones:
//
//	samples of the series   integral                 increase
//	10:10 and 13:20         11:00, 12:00 and 13:00   13:00, which gets all growth since 10:10
//	10:40 and 13:20         none                     none
//
// A sample that is too old to count marks nothing. Whether the series state still has such a sample depends on when it was
// last swept, and a backfill does not read that far back. Times are event times in ns.

// markOutdated looks at a series that has just been added to t. It belongs to the present group up to the time until, which
// is the end of the window unless a lookup table moves it.
func (f *follower) markOutdated(t *trackedInput, series *functions.Series, until int64) {
	if !series.Continues || !t.isRead {
		return
	}
	// A switch can flip twice at one time. A meter has only one reading, so those that are read together stay clean.
	sampleTime := series.Points[0].Time
	mayBeReplaced := sampleTime < f.lastBadTime || sampleTime == f.lastBadTime && t.total.Kind == functions.Held
	if mayBeReplaced && f.dependsOnCarried(t, series, until) {
		f.warnings |= stream.SampleOutdated
	}
}

// dependsOnCarried reports whether a function of t depends on the first point of a series, which is from before the window.
func (f *follower) dependsOnCarried(t *trackedInput, series *functions.Series, until int64) bool {
	sampleTime := series.Points[0].Time
	hasNext := len(series.Points) > 1
	if hasNext {
		until = series.Points[1].Time
	}
	holds := until > f.windowStart && f.plan.Lasts(sampleTime, f.windowStart)

	switch {
	case t.total.Kind == functions.Held:
		return holds
	case hasNext:
		countsInFull := len(series.Marks) > 1 && series.Marks[1].IsDelta() && !t.hasRate
		return !countsInFull && until <= stream.Plus(sampleTime, t.total.DifferenceGap)
	}
	// A silent series grows by 0 either way, but it would have kept the rate of the missing step for a while.
	longestHold := functions.LongestHold(float64(t.total.End - f.windowStart))
	return t.hasRate && holds && float64(f.windowStart-f.lastBadTime) < longestHold
}

// shareSeriesWarnings gives all results of a window the warnings that any of them has got from its series. That is needed
// under top, where one wrong value can change the ranks of the others.
func shareSeriesWarnings(results []stream.Result) {
	var shared stream.Warnings
	for i := range results {
		shared |= results[i].Warnings & (stream.SampleOutdated | stream.IncreaseNegative | stream.LongRounded)
	}
	for i := range results {
		results[i].Warnings |= shared
	}
}
