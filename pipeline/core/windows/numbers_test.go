package windows

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// The cost of finding a group's number: BenchmarkNumbers/GROUPS, ns a row.
func BenchmarkNumbers(b *testing.B) {
	for _, groups := range []int{10, 100, 10_000} {
		b.Run(fmt.Sprint(groups), func(b *testing.B) {
			r := rand.New(rand.NewPCG(1, 2))
			keys := make([][]byte, 10_000)
			for i := range keys {
				keys[i] = stream.AppendKeyInteger(nil, int64(r.IntN(groups)))
			}
			n := newGroupIndex(false)
			b.ReportAllocs()
			for b.Loop() {
				for _, k := range keys {
					n.groupOf(k)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(keys)), "ns/row")
		})
	}
}

// Equal keys have one number, and the numbers are the same as those of a map.
func TestNumbers(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	againstMap(t, func() []byte { return stream.AppendKeyText(nil, fmt.Sprint(r.IntN(1+r.IntN(5000)))) })
}

// The same holds for keys of any length that differ in one bit, however they are hashed.
func TestNumbersOfAnyLength(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	againstMap(t, func() []byte {
		key := make([]byte, r.IntN(24))
		if len(key) > 0 {
			key[r.IntN(len(key))] ^= 1 << r.IntN(8)
		}
		return key
	})
}

func againstMap(t *testing.T, next func() []byte) {
	t.Helper()
	for _, single := range []bool{false, true} {
		n, twin := newGroupIndex(single), map[string]int{}
		for range 20_000 {
			key := next()
			want, known := twin[string(key)]
			if !known {
				want = len(twin) + 1
				twin[string(key)] = want
			}
			id := string(key)
			if single {
				id = string([]byte{0, 0, 0, byte(len(key))}) + id
			}
			if got := n.groupOf(key); int(got) != want || n.idString(got) != id {
				t.Fatalf("%q: group %q, want number %d", key, n.id(got), want)
			}
		}
	}
}

// The size of a group's values with their lengths is bounded, whether or not the key has the
// length.
func TestLongestGroup(t *testing.T) {
	for _, by := range [][]string{{"$key"}, {"$partition", "$key"}} {
		plan := testkit.Compiled(t, func(p *spec.Pipeline) { p.GroupBy = by })
		d, r := NewStore(plan).grouper, newProgram(plan.Sources[0])
		for _, over := range []int{0, 1} {
			size := maxGroupBytes - lengthBytes + over
			if len(by) > 1 {
				size -= lengthBytes + len(stream.AppendKeyInteger(nil, 0))
			}
			b := &stream.Batch{Offsets: []int64{0}, Texts: [][][]byte{{make([]byte, size)}}, Numbers: [][]float64{{0}}}
			r.evaluate(b)
			if got := len(r.groupKey(&d.keyBuf, 0)) > d.maxKeyLength; got != (over > 0) {
				t.Errorf("by %v, %d bytes: too long is %t", by, size, got)
			}
		}
	}
}

// The index forgets its groups when their number or their bytes reach a bound.
func TestNumbersAreForgotten(t *testing.T) {
	d := NewStore(testkit.Compiled(t, nil)).grouper
	for i := range int64(maxIndexedGroups + 1) {
		d.begin(1, 0)
		d.index.groupOf(stream.AppendKeyInteger(nil, i))
	}
	if n := d.index.size; n != 1 {
		t.Errorf("%d numbers", n)
	}
	d.index.groupOf(make([]byte, maxIndexedBytes))
	d.begin(1, 0)
	if len(d.index.keys) != 0 || d.index.size != 0 {
		t.Errorf("%d bytes of names", len(d.index.keys))
	}
}
