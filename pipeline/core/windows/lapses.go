package windows

import (
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/serieschecks"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file finds values of integral and time_weighted_mean that have lapsed, because their series had no sample for
// longer than max_gap. That leads to a warning, and never changes a result.
//
// The default max_gap is at least two windows, so a sample that lapses is in the series state, or carry, by then. With
// monthly windows and a sample on 1 January, the value lapses on 4 March, and one of two things happens:
//
//   - The series returns on 20 March. The follower sees the gap as it computes March, before it replaces the sample.
//   - It does not return. The sample is still in the carry after March, where a walk through all series finds it.
//
// Times are event times in ns.

// lapse is a sample whose value has lapsed, and the key of its series.
type lapse struct {
	key    string
	sample functions.Point
}

// lapsesBefore reports whether the value of a sample is lost if its series has no other sample before a time. A 0 is no
// loss, since that is what a device reports before it is switched off.
func (f *follower) lapsesBefore(sample functions.Point, t int64) bool {
	return sample.Value != 0 && sample.Time < stream.Minus(t, f.plan.MaxGap)
}

// noteLapse looks at the series that addToTotal has just added to t.
func (f *follower) noteLapse(t *trackedInput, key string) {
	series := &f.current
	if t.total.Kind != functions.Held || !series.Continues {
		return
	}
	silentUntil := t.total.End
	if len(series.Points) > 1 {
		silentUntil = series.Points[1].Time
	}
	if t.lapsed == nil && f.lapsesBefore(series.Points[0], silentUntil) {
		t.lapsed = &lapse{key, series.Points[0]}
	}
}

// ShowLapses tells watcher of a value that has lapsed. It has to be called right after Emit, with the end of the last
// window that Emit has covered.
//
// No sample in the carry can lapse by the time due, so the walk through all series waits until then. ShowLapses returns
// the next such time. The first call passes None.
func (s *Store) ShowLapses(watcher *serieschecks.Shard, through, due int64) (nextDue int64) {
	f := &s.emitter.follower
	for i := range f.tracked {
		if t := &f.tracked[i]; t.lapsed != nil {
			watcher.Lapsed(t.text, groupValuesOf(t.lapsed.key), t.lapsed.sample)
			return due
		}
	}
	if through == stream.None || !s.silentSeriesCount() {
		return due
	}
	carriedUntil := s.plan.EarliestOpenStart(through) // The carry has the last sample before this time.
	if carriedUntil <= due {
		return due
	}
	oldestTime := carriedUntil
	for i := range f.tracked {
		t := &f.tracked[i]
		if t.total.Kind != functions.Held {
			continue
		}
		oldest, found := f.oldestHeld(t.column)
		if !found {
			continue
		}
		if f.lapsesBefore(oldest.sample, carriedUntil) {
			watcher.Lapsed(t.text, groupValuesOf(oldest.key), oldest.sample)
			return due
		}
		oldestTime = min(oldestTime, oldest.sample.Time)
	}
	return stream.Plus(oldestTime, s.plan.MaxGap)
}

// silentSeriesCount reports whether results can miss a series that never returns. The mean of a single series does not,
// because without window.empty it has no further results.
func (s *Store) silentSeriesCount() bool {
	mergesSeries := s.plan.Keys > len(s.plan.Groups)
	return s.plan.Spec.Window.Empty || mergesSeries || slices.Contains(s.plan.HeldFunctions(), "integral")
}

// oldestHeld returns the oldest sample in a column of the carry whose value is not 0.
func (f *follower) oldestHeld(column int) (oldest lapse, found bool) {
	newestOfDevice := f.newestByDevice(column)
	for _, series := range f.table.Series() {
		sample, ok := f.table.Last(series, column)
		if !ok || sample.Value == 0 || found && sample.Time >= oldest.sample.Time {
			continue
		}
		hasMovedOn := f.plan.Moving != nil && newestOfDevice[f.deviceOf(series.Key)] > sample.Time
		if !hasMovedOn {
			oldest = lapse{series.Key, sample}
			found = true
		}
	}
	return oldest, found
}

// newestByDevice returns the time of each device's last sample in a column, if a lookup table can move devices between
// groups. Such a device leaves a sample behind in its former group, which does not lapse but has been replaced.
func (f *follower) newestByDevice(column int) map[string]int64 {
	if f.plan.Moving == nil {
		return nil
	}
	newest := map[string]int64{}
	for _, series := range f.table.Series() {
		sample, ok := f.table.Last(series, column)
		device := f.deviceOf(series.Key)
		if known, isKnown := newest[device]; ok && (!isKnown || sample.Time > known) {
			newest[device] = sample.Time
		}
	}
	return newest
}

func (f *follower) deviceOf(key string) string { return string(appendDevice(nil, f.plan.Moving, key)) }
