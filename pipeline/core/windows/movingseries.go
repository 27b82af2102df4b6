package windows

import (
	"cmp"
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/carry"
)

// This file follows a device that a lookup table has moved between groups, so that nothing counts in two of them.
// moving.go explains devices and their stays.
//
// The samples that a device has in all groups are put in the order of time, and cut wherever the group changes. Each
// piece continues from the last sample of the piece before it, just as a window continues from the window before it:
//
//	time      0     10    20    30    40    50
//	group     A     A     B     B     A     A
//	kwh       100   110   125   130   132   140
//
// A gets 10 + 10 and B gets 20, which add up to the 40 that the meter has counted. The value at 10 holds in A until 20.
//
// The carry, which has the last sample of each series, keeps the entry of an old group until that expires. Of the
// entries of one device, only the latest sample counts. Times are event times in ns.

// movedSeries is what a device has in one of its groups.
type movedSeries struct {
	shares  []share
	inCarry *carry.Series // nil if the carry does not have the series
	// pieces has a list for each entry of follower.tracked, in the order of time.
	pieces [][]piece
}

// piece has the samples of one stay, after the last sample of the stay before it.
type piece struct {
	functions.Series
	// until is the time at which the next stay begins, or else the end of the window.
	until int64
	// forCarry is the index of the piece's last sample before the next window, or -1 if none enters the carry.
	forCarry int
	// partial says that the device has samples of other stays in the window.
	partial bool
}

// deviceSample is a sample with the series that it came from.
type deviceSample struct {
	functions.Point
	mark functions.Mark
	from *movedSeries
	stay int32 // orders samples with the same time as they were read
	// beforeDropped says that the stay may have dropped samples between this one and the next one that it has kept.
	beforeDropped bool
}

// findMoved fills f.moved with the series of all devices that are in several groups. shares has the states of the whole
// window, sorted by key. It has to be called before the window changes the carry.
func (f *follower) findMoved(shares []share) {
	f.moved = nil
	if f.plan.Moving == nil {
		return
	}
	f.moved = map[string]*movedSeries{}
	for _, keys := range f.keysOfMovedDevices(shares) {
		var device []*movedSeries
		for _, key := range keys {
			f.moved[key] = f.newMovedSeries(key, shares)
			device = append(device, f.moved[key])
		}
		for i := range f.tracked {
			f.cutIntoPieces(i, device)
		}
	}
}

// keysOfMovedDevices returns the sorted keys of the series of each device that has several in shares and in the carry.
func (f *follower) keysOfMovedDevices(shares []share) map[string][]string {
	known := f.table.Series()
	firstKeys := make(map[string]string, len(known))
	moved := map[string][]string{}
	var device []byte
	note := func(key string) {
		device = appendDevice(device[:0], f.plan.Moving, key)
		first, seen := firstKeys[string(device)]
		if !seen {
			firstKeys[string(device)] = key
		} else if key != first {
			moved[string(device)] = append(moved[string(device)], first, key)
		}
	}
	for _, series := range known {
		note(series.Key)
	}
	for _, sh := range shares {
		note(f.tables.seriesKey(sh))
	}
	for device, keys := range moved {
		slices.Sort(keys)
		moved[device] = slices.Compact(keys)
	}
	return moved
}

// newMovedSeries finds the series with a key among the shares of the window and in the carry.
func (f *follower) newMovedSeries(key string, shares []share) *movedSeries {
	from, _ := slices.BinarySearchFunc(shares, key, func(sh share, key string) int { return cmp.Compare(f.tables.seriesKey(sh), key) })
	count := countLeading(shares[from:], func(sh share) bool { return f.tables.seriesKey(sh) == key })
	m := &movedSeries{shares: shares[from : from+count], pieces: make([][]piece, len(f.tracked))}
	if known := carry.From(f.table.Series(), key); len(known) > 0 && known[0].Key == key {
		m.inCarry = known[0]
	}
	return m
}

// cutIntoPieces divides the samples that a device has for one entry of f.tracked among its series.
func (f *follower) cutIntoPieces(tracked int, device []*movedSeries) {
	t := &f.tracked[tracked]
	samples, template := f.samplesOfDevice(t, device)
	previous, state := f.lastOfDevice(t, device)

	// A sample in the carry keeps its group known. Only the latest one still holds, until the device's next sample.
	for _, m := range device {
		sample, ok := f.carriedSample(t, m)
		isLatest := m == previous.from
		staysOn := isLatest && len(samples) > 0 && samples[0].from == m
		if !ok || staysOn {
			continue
		}
		p := piece{until: t.total.Start, forCarry: -1}
		p.Points = []functions.Point{sample}
		p.Continues = true
		if isLatest {
			p.until = firstTimeOr(samples, t.total.End)
		}
		if isLatest && len(samples) == 0 {
			p.State = state // It lets a silent counter keep its rate for a while.
		}
		m.pieces[tracked] = append(m.pieces[tracked], p)
	}

	forCarry := countLeading(samples, func(s deviceSample) bool { return s.Time < f.nextStart }) - 1
	for from := 0; from < len(samples); {
		m := samples[from].from
		to := from + countLeading(samples[from:], func(s deviceSample) bool { return s.from == m })
		p := piece{Series: template, until: firstTimeOr(samples[to:], t.total.End), forCarry: -1}
		p.partial = to-from < len(samples)
		heldElsewhere := t.total.Kind == functions.Held && previous.from != m
		if previous.from != nil && !heldElsewhere {
			p.Append(previous.Point, functions.Mark{})
			p.Continues = true
			p.State = state
		}
		if from <= forCarry && forCarry < to {
			p.forCarry = len(p.Points) + forCarry - from
		} else if to <= forCarry && samples[to-1].Time < samples[forCarry].Time {
			// The device has left this group, which still has to be known for max_gap after its last sample.
			p.forCarry = len(p.Points) + to - 1 - from
		}
		for _, s := range samples[from:to] {
			p.Append(s.Point, s.mark)
		}
		m.pieces[tracked] = append(m.pieces[tracked], p)

		scratch := t.total
		state = scratch.Follow(&p.Series, len(p.Points)-1)
		previous = samples[to-1]
		from = to
	}
}

func firstTimeOr(samples []deviceSample, otherwise int64) int64 {
	if len(samples) == 0 {
		return otherwise
	}
	return samples[0].Time
}

// samplesOfDevice returns the samples that a device has in the window, in the order of time. template is a series
// without samples, which knows where the accumulators have dropped some.
func (f *follower) samplesOfDevice(t *trackedInput, device []*movedSeries) (samples []deviceSample, template functions.Series) {
	template.Since = f.current.Since
	for _, m := range device {
		for i, sh := range m.shares {
			f.gatherSamples(&template.Sequence, t, m.shares[i:i+1])
			kept := template.Points[len(samples):]
			completeFrom := t.completeFrom(f.tables.folded(sh.state), kept)
			for _, point := range kept {
				sample := deviceSample{Point: point, from: m, stay: sh.stay, beforeDropped: point.Time < completeFrom}
				samples = append(samples, sample)
			}
		}
	}
	for i, mark := range template.Marks {
		samples[i].mark = mark
	}
	sortDeviceSamples(samples)
	returnLateSamples(samples)
	template.Points = nil
	template.Marks = nil
	return samples, template
}

// completeFrom returns a time from which on a state has certainly kept all its samples, or None if it has dropped none.
// folded has the accumulators of the state, and is nil if it keeps its records as they are.
func (t *trackedInput) completeFrom(folded *accumulatorSet, kept []functions.Point) int64 {
	latest := int64(stream.None)
	if len(kept) == 0 || folded == nil || t.total.Kind == functions.Held {
		return latest
	}
	if folded.inputs[t.input].count <= int64(len(kept)) {
		return latest
	}
	if t.total.Kind == functions.Counter {
		kept = kept[:max(len(kept)-functions.LateSamples, 0)]
	}
	for _, point := range kept {
		latest = max(latest, point.Time)
	}
	return latest
}

// returnLateSamples gives a sample to the group of an earlier stay if it falls among the samples that this stay has
// dropped. samples are in the order of time.
//
// Say that an edit moves a meter from A to B on 20 April, and the meter then sends its reading of 18 April again. The last
// sample that A has kept before it may be from 1 April, so a step to B would take 17 days of growth away from A.
func returnLateSamples(samples []deviceSample) {
	var before deviceSample // the last sample that was not late
	for i, s := range samples {
		if before.beforeDropped && s.stay > before.stay {
			samples[i].from = before.from
		} else {
			before = s
		}
	}
}

// sortDeviceSamples sorts by time. Samples with the same time keep the order of their partitions and offsets, as in any
// series. Only an edit of a table can have put them into several groups, and then their stays say which was read first.
func sortDeviceSamples(samples []deviceSample) {
	slices.SortStableFunc(samples, func(a, b deviceSample) int { return cmp.Compare(a.Time, b.Time) })
	for len(samples) > 0 {
		first := samples[0]
		tied := samples[:countLeading(samples, func(s deviceSample) bool { return s.Time == first.Time })]
		if slices.ContainsFunc(tied, func(s deviceSample) bool { return s.from != first.from }) {
			slices.SortStableFunc(tied, func(a, b deviceSample) int { return cmp.Compare(a.stay, b.stay) })
		}
		samples = samples[len(tied):]
	}
}

// lastOfDevice returns the latest sample that the carry has of a device, and the state of its counter there. The sample
// is from no series if there is none.
func (f *follower) lastOfDevice(t *trackedInput, device []*movedSeries) (last deviceSample, state functions.CounterState) {
	last.Time = stream.None
	for _, m := range device {
		if sample, ok := f.carriedSample(t, m); ok && sample.Time > last.Time {
			last = deviceSample{Point: sample, from: m}
			state = m.inCarry.State(t.column)
		}
	}
	return last, state
}

func (f *follower) carriedSample(t *trackedInput, m *movedSeries) (functions.Point, bool) {
	if m.inCarry == nil {
		return functions.Point{}, false
	}
	return f.table.Last(m.inCarry, t.column)
}

// addPieces is addToTotal for a series whose device has moved.
func (f *follower) addPieces(t *trackedInput, pieces []piece) {
	windowEnd := t.total.End
	t.last.Time = stream.None
	for i := range pieces {
		p := &pieces[i]
		if t.total.Kind == functions.Held {
			t.total.End = p.until
		}
		follow := t.total.Follow
		if p.partial {
			follow = t.total.FollowPart
		}
		state := follow(&p.Series, p.forCarry)
		f.markNegative(t, &p.Series)
		f.markRounded(t, &p.Series)
		f.markOutdated(t, &p.Series, p.until)
		if p.forCarry >= 0 {
			t.last = p.Points[p.forCarry]
			t.state = state
		}
	}
	t.total.End = windowEnd
}
