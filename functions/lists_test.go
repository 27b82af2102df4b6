package functions

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

// timedItem is the argument of a list in one record.
type timedItem struct {
	time int64
	Item
}

func drawItems(r *rand.Rand) (all []timedItem) {
	span := 1 + r.IntN(80)
	stringPercent := []int{0, 30, 100}[r.IntN(3)]
	special := []float64{0, math.Copysign(0, -1), math.Inf(1), math.Inf(-1), 0.5, 1 << 60}
	for range r.IntN(150) {
		item := Item{Number: float64(r.IntN(span) - span/2)}
		switch {
		case r.IntN(100) < stringPercent:
			item = Item{math.NaN(), []byte(strings.Repeat(fmt.Sprint(r.IntN(span)), r.IntN(9)))}
		case r.IntN(10) == 0:
			item.Number = special[r.IntN(len(special))]
		}
		all = append(all, timedItem{int64(r.IntN(span)) - 5, item})
	}
	return all
}

// twinOfList computes a list by sorting all values.
func twinOfList(kind Kind, all []timedItem, n int) (items []Item) {
	all = slices.Clone(all)
	if kind == Earliest {
		slices.SortStableFunc(all, func(a, b timedItem) int { return cmp.Compare(a.time, b.time) })
		for _, v := range all {
			items = append(items, v.Item)
		}
		return items[:min(n, len(items))]
	}
	var numbers []float64
	var texts []string
	for _, v := range all {
		if v.Text != nil {
			texts = append(texts, string(v.Text))
		} else {
			numbers = append(numbers, v.Number+0)
		}
	}
	slices.Sort(numbers)
	slices.Sort(texts)
	for _, x := range slices.Compact(numbers) {
		items = append(items, Item{Number: x})
	}
	for _, text := range slices.Compact(texts) {
		items = append(items, Item{math.NaN(), []byte(text)})
	}
	return items[:min(n, len(items))]
}

func newCollector(kind Kind, n int) Collector {
	c := newAccumulator(kind).(Collector)
	c.SetLimit(n)
	return c
}

// collectAnyhow adds values to an accumulator in random steps: directly, by merging others, and through a snapshot.
func collectAnyhow(r *rand.Rand, f Function, n int, into Collector, all []timedItem) Collector {
	for len(all) > 0 {
		part := all[:1+r.IntN(len(all))]
		all = all[len(part):]
		switch r.IntN(4) {
		case 0:
			into.Merge(collectAnyhow(r, f, n, newCollector(f.Kind, n), part))
		case 1:
			restored := newCollector(f.Kind, n)
			Decode(restored, &tokens{storedForm(into)})
			into = restored
			addItems(into, part)
		default:
			f.Items(into) // A partial result must not change what follows.
			addItems(into, part)
		}
	}
	return into
}

func addItems(into Collector, all []timedItem) {
	var rows Rows
	for _, v := range all {
		rows.Times = append(rows.Times, v.time)
		rows.X = append(rows.X, v.Number)
		rows.Strings = append(rows.Strings, slices.Clone(v.Text))
	}
	if !slices.ContainsFunc(rows.X, math.IsNaN) {
		into.Add(rows.Times, rows.X)
		return
	}
	into.AddRows(&rows)
	for _, text := range rows.Strings {
		clear(text) // The memory of rows is used again for the next batch.
	}
}

func showItems(items []Item) string {
	var shown []string
	for _, item := range items {
		if item.Text != nil {
			shown = append(shown, fmt.Sprintf("%q", item.Text))
		} else {
			shown = append(shown, fmt.Sprint(item.Number))
		}
	}
	return "[" + strings.Join(shown, ", ") + "]"
}

func TestListsAgainstSorting(t *testing.T) {
	r := rand.New(rand.NewPCG(39, 1))
	for _, f := range lists {
		for round := range testsize.Rounds(100, 5000) {
			n := 1 + r.IntN([]int{3, 20, 200}[round%3])
			c := newCollector(f.Kind, n)
			for range 3 { // Accumulators are used again.
				all := drawItems(r)
				c = collectAnyhow(r, f, n, c, all)
				got, want := f.Items(c), twinOfList(f.Kind, all, n)
				if showItems(got) != showItems(want) || (got == nil) != (len(all) == 0) {
					t.Fatalf("%s(x, %d), round %d:\n%s, want\n%s", f.Name, n, round, showItems(got), showItems(want))
				}
				textBytes := 0
				for _, item := range want {
					textBytes += len(item.Text)
				}
				if kept := len(want)*ValuesPerItem + textBytes/8; c.Kept() != int64(kept) || c.Room() < kept {
					t.Fatalf("%s(x, %d), round %d: keeps %d values in room for %d, want %d", f.Name, n, round, c.Kept(), c.Room(), kept)
				}
				[]func(){c.Reset, c.Free}[r.IntN(2)]()
			}
		}
	}
}

// counted is an element of a heap that counts its comparisons.
type counted struct {
	value       int
	comparisons *int
}

func (c counted) compare(other counted) int {
	*c.comparisons++
	return cmp.Compare(c.value, other.value)
}

// In reversed input, each value replaces the last one of a full list.
func TestReversedInputTakesFewComparisons(t *testing.T) {
	const levels = 12
	comparisons := 0
	heap := make([]counted, 1<<levels)
	for i := range heap {
		heap[i] = counted{-i, &comparisons}
	}
	makeHeap(heap)
	for i := range heap {
		heap[0] = counted{-len(heap) - i, &comparisons}
		siftDown(heap, 0)
	}
	if most := len(heap) * (2*levels + 2); comparisons > most || heap[0].value != -len(heap) {
		t.Errorf("%d comparisons, want at most %d; the last value is %d", comparisons, most, heap[0].value)
	}
}

func TestStringsThatAreNotKeptAreNotCopied(t *testing.T) {
	for _, n := range []int{1, 5, 40} {
		var rows Rows
		for i := range 40 {
			rows.Times = append(rows.Times, int64(i))
			rows.X = append(rows.X, math.NaN())
			rows.Strings = append(rows.Strings, fmt.Appendf(nil, "%060d", i))
		}
		for _, f := range lists {
			c := newCollector(f.Kind, n)
			c.AddRows(&rows)
			for i := range rows.Times {
				rows.Times[i] += 100
			}
			if allocations := testing.AllocsPerRun(3, func() { c.AddRows(&rows) }); allocations > 0 {
				t.Errorf("%s(x, %d): %v allocations", f.Name, n, allocations)
			}
		}
	}
}

func TestLimitsOfLists(t *testing.T) {
	for _, params := range [][]Literal{
		nil, {{Number: 0}}, {{Number: -1}}, {{Number: 2.5}}, {{Number: math.NaN()}}, {{Number: MaxListLength + 1}},
		{{Text: "3", IsText: true}}, {{Number: 1}, {Number: 1}},
	} {
		if _, err := withLimit(params); err == nil {
			t.Errorf("%v is accepted", params)
		}
	}
	if _, err := withLimit([]Literal{{Number: MaxListLength}}); err != nil {
		t.Error(err)
	}
}
