package warned

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file compares Ranges with a twin that stores the warnings of every single point of time.

// points is the number of times that the twin has, from 0 on.
const points = 120

// twin has the warnings of each time.
type twin [points]stream.Warnings

func (t *twin) add(r Range) {
	for at := max(r.From, 0); at < min(r.To, points); at++ {
		t[at] |= r.Warning
	}
}

func (t *twin) over(from, to int64) (found stream.Warnings) {
	for _, warnings := range t[from:to] {
		found |= warnings
	}
	return found
}

func twinOf(rs []Range) *twin {
	var t twin
	for _, r := range rs {
		t.add(r)
	}
	return &t
}

// someWarnings are few, so that their ranges often meet. They include the lowest bit and the highest.
var someWarnings = []stream.Warnings{stream.BadRecords, stream.TooManyGroups, stream.StartEstimated, stream.KnownWarnings/2 + 1}

// drawRange returns a range of a single warning, which is not empty.
func drawRange(d *rand.Rand) Range {
	from := d.Int64N(points - 1)
	r := Range{Warning: someWarnings[d.IntN(len(someWarnings))], From: from, To: min(from+1+d.Int64N(4), points), Offset: d.Int64N(1000)}
	if d.IntN(30) == 0 {
		r.From = stream.None
	}
	return r
}

func drawRanges(d *rand.Rand) []Range {
	all := make([]Range, d.IntN(60))
	for i := range all {
		all[i] = drawRange(d)
	}
	return all
}

// eachSeed runs a check with the dice of many seeds, until one fails.
func eachSeed(t *testing.T, check func(d *rand.Rand)) {
	t.Helper()
	for seed := range uint64(testsize.Rounds(300, 20_000)) {
		check(rand.New(rand.NewPCG(seed, 1)))
		if t.Failed() {
			t.Fatalf("seed %d has failed", seed)
		}
	}
}

// checkOrder checks the invariant of Ranges.
func checkOrder(t *testing.T, rs Ranges) {
	t.Helper()
	for i, r := range rs {
		isSingle := r.Warning != 0 && r.Warning&(r.Warning-1) == 0
		if !isSingle || r.From >= r.To {
			t.Errorf("%+v is empty, or has no single warning", r)
		}
		if i == 0 {
			continue
		}
		previous := rs[i-1]
		if previous.Warning > r.Warning || previous.Warning == r.Warning && previous.To >= r.From {
			t.Errorf("%+v comes before %+v", previous, r)
		}
	}
}

// checkWindows checks that Over agrees with a twin on all windows that have a length and begin at or after a time.
func checkWindows(t *testing.T, rs Ranges, want *twin, length, from int64) {
	t.Helper()
	for start := from; start+length <= points; start++ {
		got := rs.Over(start, start+length)
		if wanted := want.over(start, start+length); got != wanted {
			t.Errorf("[%d, %d) has %b, want %b, in %+v", start, start+length, got, wanted, rs)
			return
		}
	}
}

// A bridge joins ranges, but no window that is longer than the bridge can notice that.
func TestAddAndOver(t *testing.T) {
	eachSeed(t, func(d *rand.Rand) {
		bridge := d.Int64N(4)
		var rs Ranges
		var want twin
		for _, r := range drawRanges(d) {
			if d.IntN(5) == 0 {
				r.Warning |= drawRange(d).Warning
			}
			if d.IntN(10) == 0 {
				r.From = r.To + d.Int64N(2) // An empty range adds nothing.
			}
			rs.Add(r, bridge)
			want.add(r)
		}
		checkOrder(t, rs)
		checkWindows(t, rs, &want, bridge+1, 0)
		checkWindows(t, rs, &want, bridge+1+d.Int64N(20), 0)
	})
}

// A joined range has to be stored as soon as a replay would miss any of its records.
func TestJoinedRangesKeepTheFirstOffset(t *testing.T) {
	eachSeed(t, func(d *rand.Rand) {
		added := drawRanges(d)
		var rs Ranges
		for _, r := range added {
			rs.Add(r, 2)
		}
		for _, joined := range slices.Concat(rs, Union(slices.Clone(added)), rs.Limited(5)) {
			first := int64(Farthest)
			for _, r := range added {
				if r.Warning == joined.Warning && joined.From <= r.From && r.To <= joined.To {
					first = min(first, r.Offset)
				}
			}
			if joined.Offset != first {
				t.Errorf("%+v should have the offset %d", joined, first)
			}
		}
	})
}

func TestUnion(t *testing.T) {
	eachSeed(t, func(d *rand.Rand) {
		all := drawRanges(d)
		want := twinOf(all)
		rs := Union(all)
		checkOrder(t, rs)
		checkWindows(t, rs, want, 1, 0)
	})
}

func TestForget(t *testing.T) {
	eachSeed(t, func(d *rand.Rand) {
		rs := Union(drawRanges(d))
		want := twinOf(rs)
		through := d.Int64N(points)
		rs.Forget(through)
		checkWindows(t, rs, want, 1, through)
		if slices.ContainsFunc(rs, func(r Range) bool { return r.To <= through }) {
			t.Errorf("%+v is left after %d", rs, through)
		}
	})
}

func TestDrop(t *testing.T) {
	eachSeed(t, func(d *rand.Rand) {
		rs := Union(drawRanges(d))
		want := twinOf(rs)
		dropped := drawRange(d).Warning
		dropped |= drawRange(d).Warning
		for at := range want {
			want[at] &^= dropped
		}
		rs.Drop(dropped)
		checkWindows(t, rs, want, 1, 0)
	})
}

// Rounding to panes changes no window, even with an offset and before the epoch.
func TestOnPanes(t *testing.T) {
	eachSeed(t, func(d *rand.Rand) {
		advance := 1 + d.Int64N(7)
		w := stream.Windows{Size: advance * (1 + d.Int64N(3)), Advance: advance, Offset: d.Int64N(advance)}
		r := drawRange(d)
		if r.From != stream.None {
			r.From -= points / 2
		}
		r.To -= points / 2
		for start := w.Pane(-points); start < points; start += advance {
			got := Ranges{r.OnPanes(w)}.Over(start, start+w.Size)
			if want := (Ranges{r}).Over(start, start+w.Size); got != want {
				t.Errorf("%+v on the panes of %+v gives the window from %d %v, want %v", r, w, start, got, want)
			}
		}
	})
}

// A list that reaches its limit in memory loses no warning.
func TestManyRanges(t *testing.T) {
	const added = 3 * mostInMemory
	var rs Ranges
	for i := range int64(added) {
		rs.Add(Range{Warning: stream.BadRecords, From: 10 * i, To: 10*i + 1 + i%5}, 0)
	}
	checkOrder(t, rs)
	if len(rs) > mostInMemory {
		t.Errorf("%d ranges are kept", len(rs))
	}
	for i := range int64(added) {
		if rs.Over(10*i, 10*i+1) == 0 {
			t.Fatalf("range %d is lost", i)
		}
	}
}
