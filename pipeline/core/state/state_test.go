package state

import (
	"bytes"
	"encoding/hex"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

func equal(a, b [][]byte) bool { return slices.EqualFunc(a, b, bytes.Equal) }

// Several writers extend chains. Some links are never committed, and some are written in part, and again
// in chunks of another size.
func TestChainsAreFoundAmongOthers(t *testing.T) {
	for seed := range uint64(testsize.Seeds(50, 2000)) {
		rng := rand.New(rand.NewPCG(seed, 1))
		var m Memory
		chains, want := make([]Chain, 4), make([][][]byte, 4)
		for now := range int64(60) {
			i, data := rng.IntN(len(chains)), make([]byte, rng.IntN(3)*rng.IntN(400))
			for k := range data {
				data[k] = byte(rng.IntN(256))
			}
			next, link := chains[i].Extend(data)
			links := append(slices.Clip(want[i]), data)
			if chains[i].WantsBase(m.Extent(), now) {
				next, link = Begin(data, m.Extent(), now)
				links = [][]byte{data}
			}
			attempt := link.Chunks(1 + rng.IntN(300))
			m.records = append(m.records, attempt[:rng.IntN(len(attempt))]...)
			m.records = append(m.records, Chunk{Key: []byte("foreign")})
			if m.Append(link); rng.IntN(3) > 0 {
				chains[i], want[i] = next, links
			}
		}
		var pointers []Pointer
		for _, c := range chains {
			pointers = append(pointers, PointerOf(c.Append(nil)))
		}
		found, _ := m.Load(pointers)
		for i, c := range chains {
			if !equal(found[c.Pointer], want[i]) || !c.IsZero() && Resume(c.Pointer, want[i]) != c {
				t.Fatalf("seed %d: chain %d has %d links, want %d", seed, i, len(found[c.Pointer]), len(want[i]))
			}
		}
	}
}

func TestChainWithoutOneOfItsRecordsIsLeftOut(t *testing.T) {
	write := func() (*Memory, Pointer) {
		m := &Memory{}
		c, base := Begin(bytes.Repeat([]byte("base"), 120), m.Extent(), 0)
		c, delta := c.Extend([]byte("delta"))
		m.Append(base, delta)
		return m, c.Pointer
	}
	m, _ := write()
	for offset := range m.Extent().End {
		for name, harm := range map[string]func(*Memory){
			"damaged": func(m *Memory) { m.Damage(offset) },
			"trimmed": func(m *Memory) { m.Trim(offset + 1) },
		} {
			m, p := write()
			harm(m)
			if found, _ := m.Load([]Pointer{p}); len(found) > 0 {
				t.Errorf("record %d is %s, and the chain was loaded", offset, name)
			}
		}
	}
}

func TestAged(t *testing.T) {
	c, _ := Begin([]byte("x"), Extent{End: 10}, 5e9)
	for _, tc := range []struct {
		log  Extent
		now  int64
		want bool
	}{
		{Extent{Start: 10, End: 11}, Refresh, false},
		{Extent{Start: 10, End: 11}, Refresh + 5e9, true},
		{Extent{Start: 11, End: 11}, 6e9, true},
		{Extent{End: 20, Lost: 4e9}, 6e9, false},
		{Extent{End: 20, Lost: 6e9}, 6e9, true},
	} {
		if got := c.Aged(tc.log, tc.now); got != tc.want {
			t.Errorf("Aged(%+v, %d) = %v", tc.log, tc.now, got)
		}
	}
}

// Other releases read these bytes.
func TestStoredForm(t *testing.T) {
	c, _ := Begin([]byte("base"), Extent{End: 7}, 9e9)
	c, link := c.Extend([]byte("delta"))
	got := hex.EncodeToString(c.Append(nil)) + " " + hex.EncodeToString(link.Chunks(3)[1].Key)
	if want := "0000000000000007d5c9b9c6c2660a3fdb5499d420f0536500000009 01d5c9b9c6c2660a3fd5c9b9c6c2660a3fdb5499d420f0536500000000000000050000000000000003"; got != want {
		t.Errorf("got %s", got)
	}
}

func TestValuesAreReadBack(t *testing.T) {
	var w Writer
	w.Int(math.MinInt64)
	w.String("")
	w.Uint(math.MaxUint64)
	w.Float(math.Copysign(0, -1))
	w.String("größe")
	for n := range len(w.Bytes) + 1 {
		r := NewReader(w.Bytes[:n])
		same := r.Int() == math.MinInt64 && r.String() == "" && r.Uint() == math.MaxUint64 && math.Signbit(r.Float()) && r.String() == "größe"
		if whole := n == len(w.Bytes); same != whole || (r.Err() == nil) != whole {
			t.Errorf("%d of %d bytes: same %v, error %v", n, len(w.Bytes), same, r.Err())
		}
	}
}

// FuzzAssembler puts any record anywhere among those of a chain, and also asks for any pointer. The chain
// may get lost, but is never found with other bytes.
func FuzzAssembler(f *testing.F) {
	want := [][]byte{[]byte("base"), []byte("delta")}
	c, base := Begin(want[0], Extent{}, 9e9)
	c, delta := c.Extend(want[1])
	records := append(base.Chunks(3), delta.Chunks(3)...)
	for i, r := range records {
		f.Add(c.Append(nil), r.Key, r.Value, uint(i))
	}
	f.Fuzz(func(t *testing.T, pointer, key, value []byte, at uint) {
		m := Memory{records: slices.Insert(slices.Clone(records), int(at%uint(len(records)+1)), Chunk{key, value})}
		found, _ := m.Load([]Pointer{c.Pointer, PointerOf(pointer)})
		for p, links := range found {
			if p.Head == c.Head && !equal(links, want) {
				t.Errorf("the chain is %q", links)
			}
			Resume(p, links)
		}
	})
}
