package months

import (
	"math/rand/v2"
	"time"

	"github.com/aggrun/aggrun/spec"
)

// This file adds further features of the spec to half of the schedules. Each is drawn independently of the others, and
// with separate dice, so that a schedule without any of them is not affected.

// options are the parts of a version that only these schedules set. Durations are in nanoseconds, and 0 means off.
type options struct {
	within      int64 // unique.within
	every       int64 // updates.every
	revise      int64 // updates.revise
	minSample   int   // min_sample_size
	maxima      bool  // the operation is max in place of sum, which small_sample: first_value does not affect
	firstValue  bool  // small_sample: first_value, in place of null
	timed       bool  // a field holds the event time
	halves      bool  // the shorter windows are half days
	byPartition bool  // shard: partition
	byKey       bool  // under shard: partition, there is a partitioner, and a meter is grouped by $key without $partition
	daysOnly    bool  // the spec has no rollup
	revisable   bool  // there are neither counters nor empty windows, because the spec refuses them with revise
	table       table
}

// features are what a schedule has drawn.
type features struct {
	dice    dice
	first   options  // those of the first version
	changes []change // the further ways in which the operator edits the spec
	repeats bool     // some records are sent twice
	late    bool     // some records arrive after their day was written
	skew    int64    // how far Kafka's timestamps are ahead of the time field

	outliers      rowless // what the decoder makes of the records of devices with wrong clocks
	damages       bool    // some records with correct timestamps are bad
	damageDice    dice
	upgrades      bool // a release that keeps no warnings runs now and then
	upgradeDice   dice
	movesToMirror bool // a mishap may end with a new group on a mirror
	mirrorDice    dice

	tableDice    dice
	extraDice    dice
	extraChanges []change
	readings     bool // late and repeated records have readings of their meter's counter
}

const (
	// promptly is an updates.every that is shorter than one step of the worker.
	promptly = 5 * second
	// reviseFor is the updates.revise of the versions that have one.
	reviseFor = 2 * day
	// uniqueBlock is how many offsets move the time of unique on. With the usual 64, few rows would ever be forgotten.
	uniqueBlock = 8
)

var (
	changeOfUnique    = change{"unique", 1, func(v *version, d dice) { v.within = anotherWithin(v.options, d) }}
	changeOfEvery     = change{"updates.every", 1, func(v *version, d dice) { v.every = another(d, v.every, 0, promptly, 2*day) }}
	changeOfRevise    = change{"updates.revise", 1, toggleRevise}
	changeOfMinSample = change{"min_sample_size", 2, func(v *version, d dice) { v.minSample = another(d, v.minSample, 0, 3, 20) }}
	changeOfTime      = change{"time", 1, func(v *version, _ dice) { v.timed = !v.timed }}
	changeOfSize      = change{"the window size", 1, func(v *version, _ dice) { v.halves = !v.halves }}

	changeOfSmallSample = change{"small_sample", 1, func(v *version, _ dice) { v.firstValue = !v.firstValue }}
	changeOfSkewedTime  = change{"time, which differs from the timestamps", 2, changeOfTime.edit}
	changeOfShard       = change{"shard", 1, func(v *version, _ dice) { v.byPartition = !v.byPartition }}
	changeOfRollups     = change{"rollups", 3, func(v *version, _ dice) { v.daysOnly = !v.daysOnly }}
	changeOfCounters    = change{"counters for updates.revise, or back", 1, swapCountersAndRevise}

	changesOfOptions = []change{
		changeOfUnique, changeOfEvery, changeOfRevise, changeOfMinSample, changeOfTime, changeOfSize,
		changeOfSmallSample, changeOfSkewedTime, changeOfShard, changeOfRollups, changeOfCounters,
	}
)

// toggleRevise turns updates.revise on or off. A version with counters has to give them up for it.
func toggleRevise(v *version, d dice) {
	if !v.revisable {
		swapCountersAndRevise(v, d)
		return
	}
	v.revise = another(d, v.revise, 0, reviseFor)
}

// swapCountersAndRevise replaces one of these two features by the other, since the spec refuses them together.
func swapCountersAndRevise(v *version, _ dice) {
	v.revisable = !v.revisable
	if !v.revisable {
		v.revise = 0
		return
	}
	v.revise = reviseFor
	if v.within != 0 {
		v.within = max(v.within, reviseFor)
	}
}

func anotherWithin(o options, d dice) int64 {
	if o.revisable { // The spec refuses a within that is shorter than revise.
		return another(d, o.within, 0, reviseFor, 3*day)
	}
	return another(d, o.within, 0, 12*hour, 3*day)
}

func drawFeatures(seed uint64) features {
	d := dice{rand.New(rand.NewPCG(seed, 23))}
	f := features{dice: d}
	if d.oneIn(2) || !mayDraw(seed, withOptions) {
		return f
	}
	f.first.byPartition = d.oneIn(3)
	f.late = d.oneIn(5)
	if d.oneIn(4) {
		f.first.revisable = true
		f.late = true
		f.add(changeOfRevise)
	}
	if d.oneIn(2) {
		f.repeats = true
		f.add(changeOfUnique)
	}
	for _, c := range []change{changeOfEvery, changeOfMinSample, changeOfSize} {
		if d.oneIn(3) {
			f.add(c)
		}
	}
	switch d.IntN(5) {
	case 0:
		f.add(changeOfTime)
	case 1:
		// Event times lead their timestamps by more than any max_future, or by less, or they are behind them.
		f.first.timed = true
		f.skew = []int64{-3 * hour, -hour / 30, hour / 3}[d.IntN(3)]
	}
	if mayDraw(seed, withExtras) {
		f.drawExtras(dice{rand.New(rand.NewPCG(seed, 24))})
	}
	return f
}

// drawExtras adds a second set of features to two thirds of the schedules that have the first.
func (f *features) drawExtras(d dice) {
	f.extraDice = d
	if d.oneIn(3) {
		return
	}
	f.readings = !d.oneIn(3)
	f.first.byKey = d.oneIn(2)
	if d.oneIn(3) {
		f.first.maxima = true
		f.first.firstValue = !d.oneIn(4)
		f.first.minSample = []int{3, 20}[d.IntN(2)]
		f.extraChanges = append(f.extraChanges, changeOfSmallSample, changeOfMinSample)
	}
	if d.oneIn(4) {
		// The timestamps have to be usable as event times. So they are ahead by less than any max_future, or behind by
		// less than the two hours between a worker's rest and the next record, which can still be more than max_future.
		f.skew = []int64{-3 * hour / 2, -3 * hour / 2, -hour / 30, hour / 15}[d.IntN(4)]
		f.first.timed = d.oneIn(2)
		f.extraChanges = append(f.extraChanges, changeOfSkewedTime)
	}
	if d.oneIn(3) {
		f.first.daysOnly = d.oneIn(2)
		f.extraChanges = append(f.extraChanges, changeOfRollups)
	}
	for _, c := range []change{changeOfShard, changeOfCounters} {
		if d.oneIn(5) {
			f.extraChanges = append(f.extraChanges, c)
		}
	}
}

// add lets the operator make a change, and usually makes it in the first version, which turns the feature on.
func (f *features) add(c change) {
	f.changes = append(f.changes, c)
	if f.dice.oneIn(4) {
		return
	}
	v := version{options: f.first}
	c.edit(&v, f.dice)
	f.first = v.options
}

// editOptions sometimes adds a change of the options to a new version.
func (o *operator) editOptions(v *version) {
	f := &o.features
	if len(f.changes) > 0 && f.dice.oneIn(3) {
		o.makeChange(v, f.dice, f.changes)
	}
	if len(f.extraChanges) > 0 && f.extraDice.oneIn(2) {
		o.makeChange(v, f.extraDice, f.extraChanges)
	}
}

func (o options) hasUpdates() bool { return o.every != 0 || o.revise != 0 }

// operation returns the one operation that is computed of the fields.
func (o options) operation() string {
	if o.maxima {
		return "max"
	}
	return "sum"
}

// sizes returns the number of window sizes.
func (o options) sizes() int {
	if o.daysOnly {
		return 1
	}
	return len(sinks)
}

func (o options) applyTo(p *spec.Pipeline) {
	o.table.applyTo(p)
	for i := range p.Sources {
		if o.within != 0 {
			p.Sources[i].Unique = &spec.Unique{By: []string{"id"}, Within: time.Duration(o.within)}
		}
		if o.timed {
			p.Sources[i].Time = &spec.TimeField{Field: "at", Unit: spec.Seconds}
		}
	}
	if o.hasUpdates() {
		p.Updates = spec.Updates{Every: time.Duration(o.every), Revise: time.Duration(o.revise), Topic: "{sink}" + updatesSuffix}
	}
	if o.minSample != 0 {
		p.MinSample = o.minSample
		p.SmallSample = spec.NullValue
	}
	if o.firstValue {
		p.SmallSample = spec.FirstValue
	}
	if o.daysOnly {
		p.Rollups = nil
	}
	if o.halves {
		p.Window.Size /= 2
		p.Window.Advance /= 2
	}
	if o.byPartition {
		p.Shard = spec.ShardPartition
		p.GroupBy = append(p.GroupBy, "$topic", "$partition")
	}
	if o.byPartition && o.byKey {
		p.Partitioner = spec.Murmur2
		if p.GroupBy[0] == "m" {
			p.GroupBy = []string{"$key", "$topic"}
		}
	}
	if o.revisable {
		p.Series = nil
		p.MaxGap = 0
		p.Window.Empty = false
	}
}

// takeoverEvents returns the events to count when a version with these options continues a month of another version
// from a snapshot, on a log that has lost records.
func (o options) takeoverEvents() (events []string) {
	add := func(has bool, feature string) {
		if has {
			events = append(events, "a month is taken over from a snapshot with "+feature)
		}
	}
	add(o.within != 0, "unique")
	add(o.every != 0, "updates.every")
	add(o.revise != 0, "updates.revise")
	add(o.minSample != 0, "min_sample_size")
	add(o.timed, "a time field")
	add(o.halves, "half days")
	add(o.byPartition, "shard: partition")
	add(o.byPartition && o.byKey, "a partitioner")
	add(o.firstValue, "small_sample: first_value")
	return events
}

// featureEvents returns the events which show that each feature is still drawn, and has an effect.
func featureEvents() []string {
	all := options{within: day, every: promptly, revise: reviseFor, minSample: 3, timed: true, halves: true, byPartition: true}
	all.byKey = true
	all.firstValue = true
	events := all.takeoverEvents()
	for _, c := range changesOfOptions {
		events = append(events, "a change of "+c.name)
	}
	return append(events, duplicateDropped, repeatCounted, lateRetried, rowsForgotten, partialJudged, partialCurrent,
		lateInMonth, lateRevised, lateForOtherRules, smallSample, leadingRows,
		firstValueJudged, readingLeftOut, lateReading, keysMoved, shardsReplaced, rollupReplays, rollupWaits,
		tableEdited, futureEdited, oldValues, lateAfterEdit, "monthly with an old table")
}
