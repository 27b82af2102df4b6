package windows

import (
	"cmp"
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows/carry"
)

// follower follows the series of a group through one window: from the last sample in the carry, over the
// samples of all panes and partitions.
type follower struct {
	plan        planner.Opened
	table       *carry.Table
	windowStart int64            // of the window
	nextStart   int64            // the start of the next window: samples before it enter the carry
	tracked     []trackedInput   // each once
	outputs     []seriesFunction // one for each call, then for each carried operation of each field

	current functions.Series // that is being added
	since   functions.Since
}

// trackedInput is an accumulator of an input, and the total of its series.
type trackedInput struct {
	source            int // whose states have the input, or carry.Argument for all
	input, slot       int
	condition, starts int // the inputs with the marks of a counter, or planner.Absent
	column            int // of the carry
	total             functions.Total
	last              functions.Point        // that enters the carry, if any does
	state             functions.CounterState // at that sample
}

// seriesFunction is a function of one of the tracked. It has no value for a call of another function.
type seriesFunction struct {
	value   func(*functions.Total) (float64, bool)
	tracked int
}

// beginShard finds out what is tracked. The fields of a shard grow, and differ from those of others.
func (f *follower) beginShard(e Emission) {
	f.table, f.tracked, f.outputs = e.Carry, f.tracked[:0], f.outputs[:0]
	for i, c := range f.plan.Calls {
		r := seriesFunction{value: c.OfTotal}
		if r.value != nil {
			r.tracked = f.track(0, f.plan.ColumnOf(i), c.Input, c.Slot)
		}
		f.outputs = append(f.outputs, r)
	}
	for source, fields := range e.Fields {
		for _, field := range fields {
			f.trackField(f.plan.ColumnOfField(source, field))
		}
	}
}

func (f *follower) trackField(c carry.Column) {
	first := len(f.tracked)
	for op, fn := range f.plan.Operations {
		if fn.OfTotal != nil {
			f.outputs = append(f.outputs, seriesFunction{fn.OfTotal, f.track(first, c, c.Field.Input, f.plan.Slots[op])})
		}
	}
}

// track returns the index of an accumulator among the tracked. It adds one unless it is at from or later.
func (f *follower) track(from int, c carry.Column, input, slot int) int {
	if i := slices.IndexFunc(f.tracked[from:], func(t trackedInput) bool { return t.input == input && t.slot == slot }); i >= 0 {
		return from + i
	}
	t := trackedInput{source: c.Source, input: input, slot: slot, column: f.table.Number(c)}
	t.total = functions.Total{Kind: f.plan.KindsOf(input)[slot], MaxGap: f.plan.MaxGap, MaxRate: f.plan.MaxRate(input)}
	t.condition, t.starts = f.plan.Marks(input, slot)
	f.tracked = append(f.tracked, t)
	return len(f.tracked) - 1
}

// beginWindow begins a window whose panes have dropped samples with at most a gap of thinnedWith, or 0. With a
// lower one, the stretches between the samples that are left would pass for gaps.
func (f *follower) beginWindow(start, end, thinnedWith int64) {
	f.windowStart, f.nextStart = start, f.plan.FirstEnd(start)
	for i := range f.tracked {
		t := &f.tracked[i].total
		t.Start, t.End, t.DifferenceGap = start, end, max(f.plan.DifferenceGap, thinnedWith)
	}
}

// followGroup adds up the series of a group in the order of their keys, and writes a value for each of reads.
func (f *follower) followGroup(dst []float64, shares []share, known []*carry.Series) {
	for i := range f.tracked {
		f.tracked[i].total.Reset()
	}
	for len(shares) > 0 || len(known) > 0 {
		var before *carry.Series
		var key string
		if len(known) > 0 && (len(shares) == 0 || known[0].Key <= seriesKey(shares[0])) {
			before, key, known = known[0], known[0].Key, known[1:]
		} else {
			key = seriesKey(shares[0])
		}
		n := countLeading(shares, func(s share) bool { return seriesKey(s) == key })
		if n > 0 || f.plan.Lasts(before.Newest(), f.windowStart) {
			f.followSeries(key, before, shares[:n])
		}
		shares = shares[n:]
	}
	for i, r := range f.outputs {
		if dst[i] = nan; r.value != nil {
			dst[i], _ = r.value(&f.tracked[r.tracked].total)
		}
	}
}

// followSeries adds one series to the totals. s is nil if the carry does not have it. The carry changes only
// when all totals have read it, since two of them may have one column.
func (f *follower) followSeries(key string, s *carry.Series, shares []share) {
	for i := range f.tracked {
		f.addToTotal(&f.tracked[i], s, shares)
	}
	for i := range f.tracked {
		if t := &f.tracked[i]; t.last.Time != stream.None {
			if s == nil {
				s = f.table.Add(key)
			}
			// Of two accumulators with one column, one may have been added after the last sample was read.
			// And only a counter has a state.
			if have, ok := s.Last(t.column); !ok || have.Time < t.last.Time || have.Time == t.last.Time && !t.state.IsZero() {
				f.table.Set(s, t.column, t.last, t.state)
			}
		}
	}
}

func (f *follower) addToTotal(t *trackedInput, s *carry.Series, shares []share) {
	all := &f.current
	all.Reset()
	all.Continues, t.last.Time = false, stream.None
	if s != nil {
		if p, ok := f.table.Last(s, t.column); ok {
			all.Points, all.Continues, all.State = append(all.Points, p), true, s.State(t.column)
		}
	}
	carried := len(all.Points)
	f.gatherSamples(t, shares)
	all.Sort(carried)
	last := len(all.Points) - 1
	for last >= carried && all.Points[last].Time >= f.nextStart {
		last--
	}
	if t.state = t.total.Follow(all, last); last >= carried {
		t.last = all.Points[last]
	}
}

// gatherSamples adds the samples that shares have of one of the tracked.
func (f *follower) gatherSamples(t *trackedInput, shares []share) {
	for _, share := range shares {
		if (t.source == carry.Argument || t.source == share.source) && t.input < share.state.width() {
			share.state.appendSamples(&f.current.Sequence, t)
		}
	}
}

// findSince says which counters of a window are new. If the carry has seen no counter yet, the window is its first.
func (f *follower) findSince(shares []share) {
	if f.current.Since = nil; !f.plan.CountsFirstSamples() {
		return
	}
	if f.table.First() == stream.None {
		f.table.Begin(f.firstSample(shares))
	}
	if first := f.table.First(); first != stream.None {
		f.since, f.current.Since = f.plan.Since(first), &f.since
		f.since.Starts = max(f.since.Starts, f.table.Dropped()+1)
	}
}

// firstSample returns the time of the first sample of any counter, or None.
func (f *follower) firstSample(shares []share) int64 {
	f.current.Reset()
	for i := range f.tracked {
		if t := &f.tracked[i]; t.total.Kind == functions.Counter {
			f.gatherSamples(t, shares)
		}
	}
	if len(f.current.Points) == 0 {
		return stream.None
	}
	return slices.MinFunc(f.current.Points, func(a, b functions.Point) int { return cmp.Compare(a.Time, b.Time) }).Time
}
