package windows

import (
	"cmp"
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/serieschecks"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/carry"
)

// This file computes the functions of series, such as increase and integral, for one group in one window.
//
// A series is the samples of one counter or gauge, and a group can have many. The samples of a window are spread over
// its shares: the group states of all its panes (stretches of event time) and partitions. The last sample from before
// the window is in the series state, or carry. For each series, the follower puts all these in the order of time, and
// adds them to a functions.Total of the group. Then it moves the carry on to the start of the next window.
//
// With windows of 60 s that advance by 30 s, increase(x) of one series in the window [60, 120) is computed from:
//
//	from     the carry   partition 0   partition 1   partition 0
//	time     50          70            80            100
//	x        10          12            15            19           the result is 19 - 10 = 9
//
// The next window begins at 90, so the carry gets 15 at 80. The sample at 100 is read again from its pane.
//
// An input is a column of values that are aggregated. A call is a function in an aggregate, and an operation is a
// function that is computed for each field. Either is a function of series if it has an OfTotal, which reads its value
// from a total. Times are event times in ns, and None is lower than any time.

// follower computes the functions of series. Its methods are called in this order: beginShard for a shard (the
// partitions that are aggregated together), beginWindow for each of its windows, findSince and findMoved if the plan has
// a carry, and followGroup for each group of the window.
type follower struct {
	tables *stateTables
	plan   *planner.Plan
	// table is the carry of the shard.
	table *carry.Table
	// tracked lists the accumulators that functions of series read. Functions that read the same one, such as
	// increase(x) and rate(x), share an entry.
	tracked []trackedInput
	// outputs lists the values that followGroup computes. There is one for each call of the plan, and then one for each
	// source, field and operation that is a function of series.
	outputs []seriesFunction

	// windowStart is the start of the present window, and nextStart that of the next one. The last sample before
	// nextStart enters the carry, so none does if nextStart is None.
	windowStart int64
	nextStart   int64
	// lastBadTime is the time of the last bad record before the present window, or None (outdated.go).
	lastBadTime int64
	// warnings has those that the series of the present group give to its result.
	warnings stream.Warnings
	// rounded says that a sample of the present group may be a rounded integer.
	rounded bool

	// current has the samples of the series that is being added to a total.
	current functions.Series
	// since is the memory that current.Since points to, unless that is nil.
	since functions.Since

	// moved has, by their keys, the series of the present window whose devices a lookup table has put in several groups.
	moved map[string]*movedSeries

	// negatives has windows of the shard in which a counter has a negative increase (negatives.go).
	negatives []serieschecks.NegativeWindow
}

// trackedInput is one accumulator of an input that keeps the samples of a series, and what is computed from it.
type trackedInput struct {
	// source is the position of the source whose field the input is. It is carry.Argument for the argument of a call,
	// which all sources feed.
	source int
	// input is the number of the input, and slot is the index of the accumulator among those of the input.
	input, slot int
	// conditionInput has the condition of increase_if, and startsInput has the times at which a counter was 0. Each is
	// planner.Absent if there is no such input.
	conditionInput, startsInput int
	// column is the number of the column in the carry that has the last sample.
	column int
	// isRead is true if a function of the spec reads the accumulator, and not only window.empty. hasRate is true if rate does.
	isRead, hasRate bool

	// takesQuoted is true while the present group has a real number in the input, so that its numeric strings count.
	takesQuoted bool
	// total adds up the series of the present group.
	total functions.Total
	// last is the sample of the present series that should enter the carry. Its time is None if there is none. state is
	// the state of the counter at that sample, and is zero for a gauge.
	last  functions.Point
	state functions.CounterState

	// text names the input in messages. lapsed is the first held value that has lapsed in the shard's windows, or nil.
	text   string
	lapsed *lapse
}

// noteReader is called with the name of each function that reads the accumulator, and with "" for window.empty.
func (t *trackedInput) noteReader(function string) {
	t.isRead = t.isRead || function != ""
	t.hasRate = t.hasRate || function == "rate"
}

// seriesFunction says how one output of a follower is computed.
type seriesFunction struct {
	// value reads the output from a total. It is nil for a call of a function that does not follow series.
	value func(*functions.Total) (float64, bool)
	// tracked is the index in follower.tracked of the entry that has this total.
	tracked int
}

// beginShard prepares the follower for the windows of a shard, and adds the columns that its carry lacks. The lists are
// made again each time, because the fields of a shard grow, and differ from those of other shards.
func (f *follower) beginShard(e Emission) {
	f.table = e.Carry
	f.tracked = f.tracked[:0]
	f.outputs = f.outputs[:0]
	f.negatives = f.negatives[:0]
	for i, call := range f.plan.Calls {
		output := seriesFunction{value: call.OfTotal}
		if call.OfTotal != nil {
			output.tracked = f.track(0, f.plan.ColumnOf(i), call.Input, call.Slot)
			f.tracked[output.tracked].noteReader(f.plan.FunctionOf(i))
		}
		f.outputs = append(f.outputs, output)
	}
	for source, fields := range e.Fields {
		for _, field := range fields {
			f.trackField(f.plan.ColumnOfField(source, field))
		}
	}
}

// trackField adds an output for each operation of a field that is a function of series. column is the field's column in
// the carry.
func (f *follower) trackField(column carry.Column) {
	// The operations share entries only among themselves. An earlier entry with the same input has another column: it
	// is that of a call, or of a field of another source.
	firstOwn := len(f.tracked)
	for op, fn := range f.plan.Operations {
		if fn.OfTotal != nil {
			tracked := f.track(firstOwn, column, column.Field.Input, f.plan.Slots[op])
			f.tracked[tracked].noteReader(fn.Name)
			f.outputs = append(f.outputs, seriesFunction{value: fn.OfTotal, tracked: tracked})
		}
	}
}

// track returns the index in f.tracked of the entry for the accumulator at a slot of an input. It looks only at the
// entries from the index searchFrom on. If it finds none, it adds one, whose last sample is in the given column of the
// carry.
func (f *follower) track(searchFrom int, column carry.Column, input, slot int) int {
	isSame := func(t trackedInput) bool { return t.input == input && t.slot == slot }
	if i := slices.IndexFunc(f.tracked[searchFrom:], isSame); i >= 0 {
		return searchFrom + i
	}
	t := trackedInput{source: column.Source, input: input, slot: slot, text: column.Text}
	t.column = f.table.Number(column) // this adds the column if it is new
	// Kind says whether the samples are those of a counter, of a gauge, or values that hold until the next sample.
	// MaxGap is how long a sample stays valid. MaxRate is the most that a counter can grow per second, or 0 if unknown.
	// Modulus is the value at which it wraps around, or 0.
	t.total = functions.Total{
		Kind:    f.plan.KindsOf(input)[slot],
		MaxGap:  f.plan.MaxGap,
		MaxRate: f.plan.MaxRate(input),
		Modulus: f.plan.Modulus(input),
	}
	t.conditionInput, t.startsInput = f.plan.Marks(input, slot)
	f.tracked = append(f.tracked, t)
	return len(f.tracked) - 1
}

// beginWindow prepares the follower for the window [start, end).
//
// thinnedWith is 0, unless an earlier version of the spec with a larger max_gap has fed panes of the window. It is then
// that max_gap, in ns. Accumulators drop samples that are not needed, so those that are left can be that far apart.
// With a lower limit, these stretches would pass for gaps, across which no difference counts.
func (f *follower) beginWindow(start, end, thinnedWith int64) {
	f.windowStart = start
	f.lastBadTime = stream.None
	f.nextStart = f.plan.FirstEnd(start) // the end of the window's first pane
	for i := range f.tracked {
		f.tracked[i].takesQuoted = false
		total := &f.tracked[i].total
		total.Start = start
		total.End = end
		// Two samples that are further apart than this give no difference.
		total.DifferenceGap = max(f.plan.DifferenceGap, thinnedWith)
	}
}

// followGroup adds up the series of one group in the order of their keys, and writes a value for each of f.outputs to
// dst. An output without a value gets NaN. It also sets f.warnings and f.rounded.
//
// shares has the group's states in the window, and known has its series in the carry. Both are sorted by key, and a
// series can be in either or in both.
func (f *follower) followGroup(dst []float64, shares []share, known []*carry.Series) {
	f.warnings = 0
	f.rounded = false
	for i := range f.tracked {
		t := &f.tracked[i]
		t.total.Reset()
		t.takesQuoted = len(f.tables.marks.sets) > 0 && f.tables.hasRealNumber(shares, t.source, t.input)
	}
	for len(shares) > 0 || len(known) > 0 {
		var key string
		var inCarry *carry.Series // nil if the series is new
		nextIsKnown := len(known) > 0 && (len(shares) == 0 || known[0].Key <= f.tables.seriesKey(shares[0]))
		if nextIsKnown {
			inCarry = known[0]
			key = inCarry.Key
			known = known[1:]
		} else {
			key = f.tables.seriesKey(shares[0])
		}
		shareCount := countLeading(shares, func(sh share) bool { return f.tables.seriesKey(sh) == key })
		// A series without records in the window counts only if its last sample is less than max_gap old at the start.
		if shareCount > 0 || f.plan.Lasts(inCarry.Newest(), f.windowStart) {
			f.followSeries(key, inCarry, shares[:shareCount])
		}
		shares = shares[shareCount:]
	}

	for i, output := range f.outputs {
		dst[i] = nan
		if output.value != nil {
			dst[i], _ = output.value(&f.tracked[output.tracked].total)
		}
	}
}

// followSeries adds the series with a key to all totals, and moves it on in the carry. inCarry is nil if the carry does
// not have the series yet.
func (f *follower) followSeries(key string, inCarry *carry.Series, shares []share) {
	moved := f.moved[key]
	for i := range f.tracked {
		if moved != nil {
			f.addPieces(&f.tracked[i], moved.pieces[i])
		} else {
			f.addToTotal(&f.tracked[i], inCarry, shares)
			f.noteLapse(&f.tracked[i], key)
			f.noteNegative(&f.tracked[i], key)
		}
	}

	// The carry changes only now that all totals have read it, because two of them may have the same column, as
	// increase(x) and delta(x) do.
	for i := range f.tracked {
		t := &f.tracked[i]
		if t.last.Time == stream.None {
			continue
		}
		if inCarry == nil {
			inCarry = f.table.Add(key)
		}
		// Of two accumulators with the same column, a new version of the spec may have added one after the last sample
		// was read, so the later sample wins. If both have that sample, the counter wins, because only it has a state.
		stored, hasSample := inCarry.Last(t.column)
		isLater := !hasSample || stored.Time < t.last.Time
		if isLater || stored.Time == t.last.Time && !t.state.IsZero() {
			f.table.Set(inCarry, t.column, t.last, t.state)
		}
	}
}

// addToTotal adds one series to t.total, and sets t.last and t.state to what the carry should get. inCarry is nil if
// the carry does not have the series.
func (f *follower) addToTotal(t *trackedInput, inCarry *carry.Series, shares []share) {
	series := &f.current
	series.Reset()
	series.Continues = false
	if inCarry != nil {
		if sample, ok := f.table.Last(inCarry, t.column); ok {
			series.Points = append(series.Points, sample)
			series.Continues = true // the first point is from before the window
			series.State = inCarry.State(t.column)
		}
	}
	firstInWindow := len(series.Points) // 1 after a sample from the carry, and otherwise 0
	f.gatherSamples(&series.Sequence, t, shares)
	series.Sort(firstInWindow)

	// Find the last sample before the next window. The later ones belong to that window too, which reads them itself.
	last := len(series.Points) - 1
	for last >= firstInWindow && series.Points[last].Time >= f.nextStart {
		last--
	}
	// Follow adds all points. It returns the state that a counter has at the index last, by which the next window tells
	// a reset from a glitch.
	t.state = t.total.Follow(series, last)
	f.markNegative(t, series)
	f.markRounded(t, series)
	f.markOutdated(t, series, t.total.End)
	t.last.Time = stream.None
	if last >= firstInWindow {
		t.last = series.Points[last]
	}
}

// markRounded looks for samples of the window that are too large to be exact. The result of a gauge is then as good as a
// mean, but a difference can lose all its digits: a counter that goes from 2^60 to 2^60 + 10 seems to stand still.
func (f *follower) markRounded(t *trackedInput, series *functions.Series) {
	isRounded := func(p functions.Point) bool { return p.Time >= f.windowStart && stream.MayBeRounded(p.Value) }
	if !slices.ContainsFunc(series.Points, isRounded) {
		return
	}
	f.rounded = true
	if stream.IsDifference(t.total.Kind) {
		f.warnings |= stream.LongRounded
	}
}

// gatherSamples appends the samples that shares have for t to dst, share by share and so not in the order of time.
func (f *follower) gatherSamples(dst *functions.Sequence, t *trackedInput, shares []share) {
	for _, sh := range shares {
		isOfSource := t.source == carry.Argument || t.source == int(sh.source)
		counts := t.takesQuoted || !f.tables.marks.has(sh.state, t.input)
		// A state has no place for a field that first appeared after its records.
		if isOfSource && counts && t.input < f.tables.width(sh.state) {
			f.appendSamples(dst, t, sh.state)
		}
	}
}

// findSince sets f.current.Since, which says from when on a counter that the carry does not know is really new. The
// first sample of such a counter can count as growth from 0. Since stays nil if the plan never counts first samples, or
// if there has been no sample of a counter so far. shares are those of the whole window.
func (f *follower) findSince(shares []share) {
	f.current.Since = nil
	if !f.plan.CountsFirstSamples() {
		return
	}
	// First is the time of the first sample of any counter that the carry has seen. If there is none yet, the carry
	// begins with this window.
	if f.table.First() == stream.None {
		f.table.Begin(f.firstCounterSampleTime(shares))
	}
	first := f.table.First()
	if first == stream.None {
		return
	}
	// A counter that reports its start time is new if that is at or after Since.Starts, which is the start of the first
	// sample's pane in the shortest window size.
	f.since = f.plan.Since(first)
	// A counter that started by the time of a sample which the carry has dropped may have been counted before. Dropped
	// is the time of the latest such sample, or None.
	f.since.Starts = max(f.since.Starts, f.table.Dropped()+1)
	f.current.Since = &f.since
}

// firstCounterSampleTime returns the time of the earliest sample that any counter has in shares, or None. It overwrites
// the samples in f.current.
func (f *follower) firstCounterSampleTime(shares []share) int64 {
	f.current.Reset()
	for i := range f.tracked {
		if t := &f.tracked[i]; t.total.Kind == functions.Counter {
			f.gatherSamples(&f.current.Sequence, t, shares)
		}
	}
	if len(f.current.Points) == 0 {
		return stream.None
	}
	byTime := func(a, b functions.Point) int { return cmp.Compare(a.Time, b.Time) }
	return slices.MinFunc(f.current.Points, byTime).Time
}
