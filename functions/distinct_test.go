package functions

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

// textWindow draws n texts, some of them often. Among them are the empty text, and texts that
// cannot be told apart once they are joined.
func textWindow(r *rand.Rand, n int) (texts [][]byte) {
	draws := []func() string{
		func() string { return strings.Repeat("a", r.IntN(5)) },
		func() string { return fmt.Sprint(r.IntN(n + 1)) },
		func() string { return strings.Repeat("long", 100) + fmt.Sprint(r.IntN(3)) },
		func() string { return string([]byte{byte(r.IntN(3)), byte(r.IntN(3))}) },
	}
	for range n {
		texts = append(texts, []byte(draws[r.IntN(len(draws))]()))
	}
	return texts
}

// addCut adds texts in calls cut at random, and overwrites them afterwards.
func addCut(r *rand.Rand, a TextAccumulator, texts [][]byte) {
	for len(texts) > 0 {
		n := r.IntN(len(texts) + 1)
		a.AddTexts(texts[:n])
		for _, text := range texts[:n] {
			clear(text)
		}
		texts = texts[n:]
	}
}

func TestDistinctTextsAgainstAMap(t *testing.T) {
	r := rand.New(rand.NewPCG(17, 18))
	whole, part := newAccumulator(Distinct).(TextAccumulator), newAccumulator(Distinct).(TextAccumulator)
	for i := range testsize.Rounds(300, 2000) {
		n := r.IntN(60)
		if i%100 == 0 {
			n = 5000
		}
		texts, counts := textWindow(r, n), map[string]int64{}
		for _, text := range texts {
			counts[string(text)]++
		}
		whole.Reset()
		for range 3 {
			part.Reset()
			end := r.IntN(len(texts) + 1)
			addCut(r, part, texts[:end])
			whole.Merge(part)
			texts = texts[end:]
		}
		addCut(r, whole, texts)
		if got := countsOf(whole.(*distinct)); fmt.Sprint(got) != fmt.Sprint(counts) {
			t.Fatalf("window %d: %v, not %v", i, got, counts)
		}
	}
}

func countsOf(d *distinct) map[string]int64 {
	counts := map[string]int64{}
	for i := range d.length() {
		key, _, n := d.value(nil, i)
		counts[string(key)] += n
	}
	return counts
}

// A window's table has the size that the window needs, however large the one before was.
func TestDistinctShrinks(t *testing.T) {
	for _, inKeys := range []bool{false, true} {
		d := new(distinct)
		window := func(n int) (slots []uint32) {
			d.Reset()
			if inKeys {
				d.useKeys()
			}
			d.Add(nil, ascending(n))
			if d.length() != n {
				t.Errorf("%d distinct values, want %d", d.length(), n)
			}
			if inKeys {
				return d.keys.slots
			}
			return d.words.slots
		}
		large := len(window(100000))
		window(10)
		want := 16 * fewestSlots // A table of words starts larger if it already has the memory.
		if inKeys {
			want = fewestSlots
		}
		if slots := window(10); len(slots) != want || large < 100000 || cap(slots) < large {
			t.Errorf("%d slots after %d, capacity %d", len(slots), large, cap(slots))
		}
		window(50000)
	}
}

// A set that keeps its values in words for as long as it can has the same stored form and the same results as one that
// always uses keys, whichever value ends that, and whether it is added, merged or restored.
func TestWordsAreLikeKeys(t *testing.T) {
	r := rand.New(rand.NewPCG(31, 32))
	addText := func(d *distinct, format string, v int) { d.AddTexts([][]byte{fmt.Appendf(nil, format, v)}) }
	forms := []func(d *distinct, v int){
		func(d *distinct, v int) { d.Add(nil, []float64{float64(v - 50)}) },
		func(d *distinct, v int) { d.AddWithRests([]float64{1 << 60}, []float64{float64(v % 3)}) },
		func(d *distinct, v int) { addText(d, "i%08d", v) },
		func(d *distinct, v int) { addText(d, "d%08d", v) },
		func(d *distinct, v int) { addText(d, "%08d", v) },
	}
	got, part, want := new(distinct), new(distinct), new(distinct)
	for round := range 400 {
		got.Reset()
		want.Reset()
		want.useKeys()
		for range 1 + r.IntN(3) {
			part.Reset()
			target := []*distinct{got, part}[r.IntN(2)]
			add := forms[r.IntN(len(forms))]
			for range 1 + r.IntN(200) {
				v := r.IntN(150)
				add(target, v)
				add(want, v)
			}
			got.Merge(part)
		}
		restored := new(distinct)
		Decode(restored, &tokens{storedForm(got)})
		for _, d := range []*distinct{got, restored} {
			if fmt.Sprint(storedForm(d), resultsOfKind(Distinct, d)) != fmt.Sprint(storedForm(want), resultsOfKind(Distinct, want)) {
				t.Fatalf("round %d: %v, want %v", round, storedForm(d), storedForm(want))
			}
		}
	}
}

func ascending(n int) []float64 {
	values := make([]float64, n)
	for i := range values {
		values[i] = float64(i)
	}
	return values
}

func TestWarmTextsDoNotAllocate(t *testing.T) {
	texts := textWindow(rand.New(rand.NewPCG(19, 20)), 1000)
	for _, kind := range []Kind{Tally, Distinct} {
		a, other := newAccumulator(kind).(TextAccumulator), newAccumulator(kind).(TextAccumulator)
		other.AddTexts(texts)
		window := func() {
			a.Reset()
			a.AddTexts(texts)
			a.Merge(other)
		}
		window()
		if n := testing.AllocsPerRun(10, window); n > 0 {
			t.Errorf("kind %d allocates %v times a window", kind, n)
		}
	}
}

func TestZerosAreOneValue(t *testing.T) {
	d := new(distinct)
	d.Add(nil, []float64{0, math.Copysign(0, -1), 1})
	n, _ := d.size()
	mode, _ := d.mode()
	if n != 2 || mode != 0 || math.Signbit(mode) {
		t.Errorf("%v distinct values, mode %v", n, mode)
	}
}

// BenchmarkDistinct counts 1000 values or texts, by how many of them are distinct.
func BenchmarkDistinct(b *testing.B) {
	r := rand.New(rand.NewPCG(21, 22))
	const n = 1000
	for _, among := range []int{2, 100, n} {
		values, texts := make([]float64, n), make([][]byte, n)
		for i := range n {
			values[i] = float64(i % among)
			texts[i] = fmt.Appendf(nil, "detector-%d", i%among)
		}
		r.Shuffle(n, func(i, j int) { values[i], values[j] = values[j], values[i] })
		r.Shuffle(n, func(i, j int) { texts[i], texts[j] = texts[j], texts[i] })
		d := new(distinct)
		b.Run(fmt.Sprintf("numbers/%d", among), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				d.Reset()
				d.Add(nil, values)
			}
			reportPerValue(b, n)
		})
		b.Run(fmt.Sprintf("texts/%d", among), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				d.Reset()
				d.AddTexts(texts)
			}
			reportPerValue(b, n)
		})
	}
}

// A small set that gets its values one by one has a hash table only if most of them are repeats.
func TestOnlyRepeatsNeedATable(t *testing.T) {
	for different, needsTable := range map[int]bool{3: false, 100: true, 1000: false} {
		d := new(distinct)
		for i := range 1000 {
			d.Add(nil, []float64{float64(i % different)})
		}
		if d.length() != different || len(d.words.slots) > 0 != needsTable || cap(d.words.words) > 2*different+firstWords {
			t.Errorf("%d values: %d words in room for %d, and %d slots", different, d.length(), cap(d.words.words), len(d.words.slots))
		}
	}
}

// The mode does not depend on which of equally frequent values came first.
func TestModeOfPermutations(t *testing.T) {
	r := rand.New(rand.NewPCG(23, 24))
	for range 500 {
		w := randomWindow(r)
		want, _ := fold(nil, Distinct, w).(*distinct).mode()
		r.Shuffle(len(w.values), func(i, j int) { w.values[i], w.values[j] = w.values[j], w.values[i] })
		got, _ := fold(r, Distinct, w).(*distinct).mode()
		if got != want && !(math.IsNaN(got) && math.IsNaN(want)) {
			t.Errorf("mode %v, not %v, of %v", got, want, slices.Sorted(slices.Values(w.values)))
		}
	}
}

// A set grows from a plain list to a large hash table, in batches of any size, and is sometimes read or merged on the way.
// It must list each value once, with its true count, in the order of first appearance.
func TestGrowingSetsCountExactly(t *testing.T) {
	r := rand.New(rand.NewPCG(33, 34))
	for _, largestBatch := range []int{1, 2 * largeBatch, 3 * mostUnchecked} {
		d, part := new(distinct), new(distinct)
		for _, different := range []int{3, longestSearch, 64, 500, mostWithoutTable, 2 * mostWithoutTable, 4 * cachedSlots, 100} {
			d.Reset()
			counts := map[float64]int64{}
			var order []float64
			for added := 0; added < 2*different+500; {
				values := make([]float64, 1+r.IntN(largestBatch))
				for i := range values {
					values[i] = float64(r.IntN(different))
					if counts[values[i]] == 0 {
						order = append(order, values[i])
					}
					counts[values[i]]++
				}
				added += len(values)
				if r.IntN(4) == 0 {
					part.Reset()
					part.Add(nil, values)
					d.Merge(part)
				} else {
					d.Add(nil, values)
				}
				if r.IntN(200) == 0 && d.length() != len(order) {
					t.Fatalf("%d distinct values among the first %d, want %d", d.length(), added, len(order))
				}
			}

			same := d.length() == len(order)
			for i := 0; i < len(order) && same; i++ {
				same = d.words.words[i] == math.Float64bits(order[i]) && d.words.countOf(i) == counts[order[i]]
			}
			if !same {
				t.Errorf("%d different values in batches of up to %d have the wrong order or counts", different, largestBatch)
			}
		}
	}
}
