package functions

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

// tokens is an Encoder and a Decoder that people can read.
type tokens struct{ list []string }

type tokenWriter struct{ *tokens }

func (t tokenWriter) Int(v int64) { t.list = append(t.list, fmt.Sprint(v)) }
func (t tokenWriter) Count(n int) { t.Int(int64(n)) }
func (t tokenWriter) Float(v float64) {
	t.list = append(t.list, fmt.Sprintf("%#x", math.Float64bits(v)))
}
func (t tokenWriter) String(s string) { t.list = append(t.list, strconv.QuoteToASCII(s)) }

func (t *tokens) next() (s string) {
	s, t.list = t.list[0], t.list[1:]
	return s
}

func (t *tokens) Int() int64 { v, _ := strconv.ParseInt(t.next(), 10, 64); return v }
func (t *tokens) Count() int { return int(t.Int()) }
func (t *tokens) Float() float64 {
	v, _ := strconv.ParseUint(t.next(), 0, 64)
	return math.Float64frombits(v)
}
func (t *tokens) String() string { s, _ := strconv.Unquote(t.next()); return s }

func storedForm(a Accumulator) []string {
	var t tokens
	Encode(a, tokenWriter{&t})
	return t.list
}

// feedMessy adds n values of all sorts that an accumulator takes.
func feedMessy(a Accumulator, rng *rand.Rand, n int, extreme bool) {
	for range n {
		x := []float64{float64(rng.IntN(5)), 1e9 + rng.Float64(), 1 << 60, 1e9 * rng.Float64()}[rng.IntN(4)]
		if extreme {
			x = []float64{x, -x, 1e300, 1e-300, math.Inf(1), math.Inf(-1)}[max(rng.IntN(40)-34, 0)]
		}
		rows := Rows{Times: []int64{rng.Int64N(50e9)}, X: []float64{x}, Y: []float64{rng.Float64()}, XRests: []float64{0}, YRests: []float64{float64(rng.IntN(2))}}
		if x == 1<<60 {
			rows.XRests[0] = float64(rng.IntN(3))
		}
		of, ok := a.(RowAccumulator)
		if !ok {
			a.Add(rows.Times, rows.X)
			continue
		}
		if takesStrings(a) && rng.IntN(3) == 0 {
			rows.X[0], rows.Strings = math.NaN(), [][]byte{[]byte(strings.Repeat("s", rng.IntN(4)))}
		}
		of.AddRows(&rows)
	}
}

func takesStrings(a Accumulator) bool {
	for _, f := range table {
		if (f.Takes == Values || f.Takes == ValueAndNumber) && reflect.TypeOf(newAccumulator(f.TextKind)) == reflect.TypeOf(a) {
			return true
		}
	}
	return false
}

// resultsOfKind returns the bits of all functions that read an accumulator.
func resultsOfKind(kind Kind, a Accumulator) (all []string) {
	if t, ok := a.(Track); ok {
		return []string{fmt.Sprint(t.Points())}
	}
	for _, f := range table {
		if f.Value != nil && f.Kind == kind {
			v, ok := f.Value(a)
			all = append(all, fmt.Sprintf("%s %x %v", f.Name, v, ok))
		}
		if f.Items != nil && f.Kind == kind {
			all = append(all, f.Name+" "+showItems(f.Items(a)))
		}
		if f.Text != nil && f.TextKind == kind {
			all = append(all, fmt.Sprintf("%s %q", f.Name, f.Text(a)))
		}
	}
	return all
}

func TestDecodedAccumulatorsGoOnAlike(t *testing.T) {
	for kind := range kinds {
		if _, ok := newAccumulator(kind).(storable); !ok {
			t.Fatalf("%T cannot be in a snapshot: give it a method in stored.go", newAccumulator(kind))
		}
		for seed := range uint64(testsize.Seeds(8, 600)) {
			original, decoded := newAccumulator(kind), newAccumulator(kind)
			feedMessy(decoded, rand.New(rand.NewPCG(seed, 3)), 5, true) // accumulators are used again
			decoded.Reset()
			feedMessy(original, rand.New(rand.NewPCG(seed, 1)), []int{0, 1, 20, 100, 40, 3000}[seed%6], seed%4 == 1)
			stored := tokens{storedForm(original)}
			if Decode(decoded, &stored); len(stored.list) > 0 {
				t.Fatalf("%T: %d values were not read", original, len(stored.list))
			}
			for _, a := range []Accumulator{original, decoded} {
				feedMessy(a, rand.New(rand.NewPCG(seed, 2)), int(seed%5*7), false)
			}
			if !reflect.DeepEqual(storedForm(original), storedForm(decoded)) {
				t.Fatalf("%T, seed %d: the states differ", original, seed)
			}
			if want, got := resultsOfKind(kind, original), resultsOfKind(kind, decoded); !reflect.DeepEqual(got, want) {
				t.Fatalf("%T, seed %d: %v, want %v", original, seed, got, want)
			}
		}
	}
}

// The file has what other processes and releases have stored. A line is never changed. There is one for each kind, and
// later versions follow at the end.
func TestStoredAccumulators(t *testing.T) {
	text, err := os.ReadFile("testdata/stored.txt")
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	for kind := range kinds {
		fresh, decoded := newAccumulator(kind), newAccumulator(kind)
		feedMessy(fresh, rand.New(rand.NewPCG(1, 1)), 12, false)
		line := strings.Join(storedForm(fresh), " ")
		if int(kind) >= len(lines) || lines[kind] != line && !slices.Contains(lines[kinds:], line) {
			t.Errorf("line %d, of %T, is:\n%s", kind+1, fresh, line)
			continue
		}
		Decode(decoded, &tokens{strings.Fields(lines[kind])})
		for _, a := range []Accumulator{fresh, decoded} {
			feedMessy(a, rand.New(rand.NewPCG(1, 1)), 12, false)
		}
		if want, got := resultsOfKind(kind, fresh), resultsOfKind(kind, decoded); !reflect.DeepEqual(got, want) {
			t.Errorf("%T: %v, want %v", fresh, got, want)
		}
	}
}
