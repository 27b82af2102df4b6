// Package warned remembers which stretches of event time have a warning, so that the results of their windows can carry
// it. Rejected records and the doubts of a start flow in as ranges, and the warnings of a window flow out:
//
//	Ranges.Add -> Ranges.Over(window) -> stream.Result.Warnings
//
// A window has the warnings of all ranges that overlap it. That one rule serves every kind of window, and also the
// windows in which a partition has no usable record, and therefore no pane. For example, take windows of one hour:
//
//	what happens                                        range               windows with the warning
//	a record of 12:20 matches no row of a table         [12:00, 13:00)      the one from 12:00
//	another one of 13:05 does not either                [12:00, 14:00)      also the one from 13:00
//	a start at 15:10 has to guess what was deleted      before 16:00        all that are open, up to 16:00
//
// Each partition has its own ranges, and a window has those of all partitions of its shard. A checkpoint stores the
// ranges that a replay would not find again (stored.go). undated.go places the records that have no usable event time.
//
// Wherever ranges have to be simplified, they only grow. A warning too many makes no number wrong.
//
// Times are event times in nanoseconds, and stream.None is less than any other.
package warned

import (
	"cmp"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// Range says that the windows which overlap the event times [From, To) carry a warning.
type Range struct {
	// Warning is a single warning in Ranges. Add also takes several.
	Warning stream.Warnings
	// From is None if the range has all times before To.
	From, To int64
	// Offset is that of the first record which has caused the warning, or NotReplayed.
	Offset int64
}

// NotReplayed is the Offset of a range that reading the records again would not bring back. It is before all offsets.
const NotReplayed = -1

// Farthest limits the end of a range, so that window arithmetic on it cannot overflow. It is in the year 2116.
const Farthest = 1 << 62

// Before returns the range of all windows that begin before an event time.
func Before(w stream.Warnings, eventTime int64) Range {
	return Range{Warning: w, From: stream.None, To: eventTime, Offset: NotReplayed}
}

// Later returns the time that is a duration after t, but at most Farthest. The duration must not be negative. None
// stays None.
func Later(t, duration int64) int64 {
	switch {
	case t == stream.None:
		return t
	case t > Farthest-duration:
		return Farthest
	}
	return t + duration
}

// Earlier returns the time that is a duration before t, or None if there is no such time.
func Earlier(t, duration int64) int64 { return max(t, stream.None+duration) - duration }

// OnPanes returns the range that covers the same panes of some windows, and begins and ends where panes do. It overlaps
// the same windows, but joins its neighbours more often, and takes fewer bytes in a checkpoint.
func (r Range) OnPanes(w stream.Windows) Range {
	if r.From >= r.To {
		return r
	}
	if r.From <= -Farthest {
		r.From = stream.None
	} else {
		r.From = w.Pane(r.From)
	}
	r.To = w.Ceil(min(max(r.To, -Farthest), Farthest))
	return r
}

// Without returns the parts of r that none of some ranges covers. These must all have the same warning.
func (r Range) Without(covered Ranges) []Range {
	var parts []Range
	for _, c := range covered {
		before := r
		before.To = min(r.To, c.From)
		if before.From < before.To {
			parts = append(parts, before)
		}
		r.From = max(r.From, c.To)
	}
	if r.From < r.To {
		parts = append(parts, r)
	}
	return parts
}

// Ranges is a list of ranges in the order of their warnings, and then of their times. Those of one warning do not
// overlap or touch.
type Ranges []Range

// mostInMemory limits the length of a list. Only thousands of open windows, of which every other one has a warning,
// can reach it.
const mostInMemory = 1 << 14

// Add adds a range for each of the warnings of r, unless r is empty. It is joined with the ranges of the same warning
// that are at most the duration bridge away. Callers choose a bridge in which no window fits.
func (rs *Ranges) Add(r Range, bridge int64) {
	if r.From >= r.To {
		return
	}
	for warning := range r.Warning.Each() {
		single := r
		single.Warning = warning
		rs.addSingle(single, bridge)
	}
	if len(*rs) > mostInMemory {
		*rs = rs.Limited(mostInMemory / 2)
	}
}

func (rs *Ranges) addSingle(r Range, bridge int64) {
	all := *rs
	first := all.firstEndingFrom(r.Warning, Earlier(r.From, bridge))
	reach := max(r.To, Later(r.To, bridge))
	end := first
	for end < len(all) && all[end].Warning == r.Warning && all[end].From <= reach {
		r = r.joinedWith(all[end])
		end++
	}
	*rs = slices.Replace(all, first, end, r)
}

// joinedWith returns the smallest range that covers two ranges of the same warning.
func (r Range) joinedWith(other Range) Range {
	r.From = min(r.From, other.From)
	r.To = max(r.To, other.To)
	r.Offset = min(r.Offset, other.Offset)
	return r
}

// firstEndingFrom returns the index of the first range of a warning that ends at or after a time. If there is none, it
// returns the index after the ranges of that warning.
func (rs Ranges) firstEndingFrom(w stream.Warnings, t int64) int {
	i, _ := slices.BinarySearchFunc(rs, t, func(r Range, t int64) int {
		return cmp.Or(cmp.Compare(r.Warning, w), cmp.Compare(r.To, t))
	})
	return i
}

// Over returns the warnings of the ranges that overlap the event times [from, to).
func (rs Ranges) Over(from, to int64) stream.Warnings {
	var found stream.Warnings
	for rest := rs; len(rest) > 0; rest = rest[rest.countOfFirstWarning():] {
		warning := rest[0].Warning
		if rest.Overlap(warning, from, to) {
			found |= warning
		}
	}
	return found
}

// Overlap reports whether a range of a single warning overlaps the event times [from, to).
func (rs Ranges) Overlap(w stream.Warnings, from, to int64) bool {
	i := rs.firstEndingFrom(w, from+1)
	return i < len(rs) && rs[i].Warning == w && rs[i].From < to
}

// countOfFirstWarning returns how many ranges have the warning of the first one. The list must not be empty.
func (rs Ranges) countOfFirstWarning() int {
	return rs.firstEndingFrom(rs[0].Warning+1, stream.None)
}

// Forget drops the ranges that end at or before a time, because no open window can overlap them.
func (rs *Ranges) Forget(through int64) {
	*rs = slices.DeleteFunc(*rs, func(r Range) bool { return r.To <= through })
}

// Drop drops all ranges of some warnings.
func (rs *Ranges) Drop(some stream.Warnings) {
	*rs = slices.DeleteFunc(*rs, func(r Range) bool { return some.Has(r.Warning) })
}

// Union returns the Ranges that cover the same times as some ranges in any order, each of which has a single warning.
// It reuses their memory.
func Union(all []Range) Ranges {
	slices.SortFunc(all, func(a, b Range) int {
		return cmp.Or(cmp.Compare(a.Warning, b.Warning), cmp.Compare(a.From, b.From))
	})
	union := all[:0]
	for _, r := range all {
		union = Append(union, r)
	}
	return union
}

// Append appends a range to a list in any order, or extends the last range if the new one continues it.
func Append(all []Range, r Range) []Range {
	last := len(all) - 1
	continuesLast := last >= 0 && all[last].Warning == r.Warning && all[last].From <= r.From && r.From <= all[last].To
	if !continuesLast {
		return append(all, r)
	}
	all[last] = all[last].joinedWith(r)
	return all
}

// Limited returns a list that has at most so many ranges, or else one for each warning. It closes the shortest gaps for
// that, and leaves rs as it is.
func (rs Ranges) Limited(most int) Ranges {
	if len(rs) <= most {
		return rs
	}
	var byGap []int // the indexes of the ranges that follow one of the same warning
	for i := 1; i < len(rs); i++ {
		if rs[i].Warning == rs[i-1].Warning {
			byGap = append(byGap, i)
		}
	}
	gapBefore := func(i int) uint64 { return uint64(rs[i].From - rs[i-1].To) }
	slices.SortStableFunc(byGap, func(a, b int) int { return cmp.Compare(gapBefore(a), gapBefore(b)) })

	joinsPrevious := make([]bool, len(rs))
	for _, i := range byGap[:min(len(rs)-most, len(byGap))] {
		joinsPrevious[i] = true
	}
	var joined Ranges
	for i, r := range rs {
		if joinsPrevious[i] {
			joined[len(joined)-1] = joined[len(joined)-1].joinedWith(r)
		} else {
			joined = append(joined, r)
		}
	}
	return joined
}
