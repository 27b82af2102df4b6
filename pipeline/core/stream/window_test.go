package stream

import (
	"math/big"
	"math/rand/v2"
	"testing"
)

// TestWindowsTwin compares Windows with windows that are found one by one.
func TestWindowsTwin(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	for range 20_000 {
		advance := 1 + r.Int64N(9)
		w := Windows{Size: advance * (1 + r.Int64N(5)), Advance: advance, Offset: r.Int64N(advance)}
		at := r.Int64N(200) - 100
		// All windows that can matter, ascending.
		var ends []int64
		for start := w.Offset - 200*advance; start < 400; start += advance {
			ends = append(ends, start+w.Size)
		}
		first, last, openStart, startedEnd := int64(None), int64(None), int64(None), int64(None)
		for _, end := range ends {
			if end-w.Size <= at && at < end {
				if first == None {
					first = end
				}
				last = end
			}
			if end > at && openStart == None {
				openStart = end - w.Size
			}
			if end-w.Size < at {
				startedEnd = end
			}
		}
		pane := w.Pane(at)
		if pane > at || at >= pane+advance {
			t.Fatalf("%+v: pane of %d is %d", w, at, pane)
		}
		if w.FirstEnd(pane) != first || w.LastEnd(pane) != last || w.EarliestOpenStart(at) != openStart || w.EndOfLastStartedBefore(at) != startedEnd {
			t.Fatalf("%+v at %d: first %d last %d openStart %d startedEnd %d, want %d %d %d %d", w, at,
				w.FirstEnd(pane), w.LastEnd(pane), w.EarliestOpenStart(at), w.EndOfLastStartedBefore(at), first, last, openStart, startedEnd)
		}
	}
}

// The first window of a pane that ends after a time is the same as the one found by counting.
func TestNext(t *testing.T) {
	r := rand.New(rand.NewPCG(7, 8))
	for range 10_000 {
		advance := 1 + r.Int64N(10)
		w := Windows{Size: advance * (1 + r.Int64N(5)), Advance: advance, Offset: r.Int64N(advance)}
		pane, from := w.Pane(r.Int64N(100)-50), r.Int64N(120)-60
		if r.IntN(5) == 0 {
			from = None
		}
		want := w.FirstEnd(pane)
		for want <= from {
			want += advance
		}
		if got := w.NextEnd(pane, from); got != want {
			t.Fatalf("%+v, pane %d: the first window after %d ends at %d, want %d", w, pane, from, got, want)
		}
	}
}

// FuzzWindows compares the arithmetic of windows with that of unbounded integers, for every
// possible event time.
func FuzzWindows(f *testing.F) {
	f.Add(int64(10e9), uint8(1), int64(0), int64(1_700_000_000e9), int64(None))
	f.Add(int64(1), uint8(120), int64(0), int64(-1), int64(-1))
	f.Add(int64(7), uint8(3), int64(6), int64(-1<<62), int64(1<<62))
	f.Add(int64(1)<<55, uint8(120), int64(1)<<54, int64(1)<<62, int64(0))
	f.Fuzz(func(t *testing.T, advance int64, panes uint8, offset, at, from int64) {
		const furthest, widest = 1 << 62, 1 << 60 // of event times; of windows, 36 years
		if advance < 1 || panes < 1 || panes > 120 || advance > widest/int64(panes) || offset < 0 || offset >= advance ||
			at < -furthest || at > furthest || from != None && (from < -furthest || from > furthest) {
			return
		}
		w := Windows{Size: advance * int64(panes), Advance: advance, Offset: offset}
		size, step, start := big.NewInt(w.Size), big.NewInt(advance), floored(at, advance, offset)
		plus := func(a *big.Int, more ...*big.Int) *big.Int {
			sum := new(big.Int).Set(a)
			for _, b := range more {
				sum.Add(sum, b)
			}
			return sum
		}
		ceil := start
		if start.Cmp(big.NewInt(at)) != 0 {
			ceil = plus(start, step)
		}
		first := plus(start, step)
		next := first
		if from != None && first.Cmp(big.NewInt(from)) <= 0 {
			next = plus(floored(from, advance, offset), step)
		}
		less := new(big.Int).Neg(size)
		pane := w.Pane(at)
		for name, c := range map[string]struct {
			got  int64
			want *big.Int
		}{
			"pane":       {pane, start},
			"ceil":       {w.Ceil(at), ceil},
			"first":      {w.FirstEnd(pane), first},
			"last":       {w.LastEnd(pane), plus(start, size)},
			"next":       {w.NextEnd(pane, from), next},
			"openStart":  {w.EarliestOpenStart(at), plus(start, step, less)},
			"startedEnd": {w.EndOfLastStartedBefore(at), plus(ceil, new(big.Int).Neg(step), size)},
		} {
			if c.want.Cmp(big.NewInt(c.got)) != 0 {
				t.Errorf("%+v: %s of %d, from %d, is %d, want %v", w, name, at, from, c.got, c.want)
			}
		}
	})
}

// floored is the start of the pane that holds at.
func floored(at, advance, offset int64) *big.Int {
	step, by := big.NewInt(advance), big.NewInt(offset)
	n := new(big.Int).Sub(big.NewInt(at), by)
	n.Div(n, step) // Euclidean division, which rounds down if the divisor is positive
	return n.Mul(n, step).Add(n, by)
}
