package warned

import (
	"encoding/hex"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// scaled returns ranges as a checkpoint brings them back, with their times in some unit and moved to another era.
func scaled(d *rand.Rand, rs Ranges) Ranges {
	unit := []int64{1, 7, 1e6, 1e9, 3600e9}[d.IntN(5)]
	shift := []int64{0, -points / 2 * unit, 1_800_000_000e9, -Farthest + unit}[d.IntN(4)]
	var all Ranges
	for _, r := range rs {
		if r.From != stream.None {
			r.From = r.From*unit + shift
		}
		r.To = r.To*unit + shift
		r.Offset = NotReplayed
		all = append(all, r)
	}
	return all
}

func TestEncodeAllAndDecode(t *testing.T) {
	eachSeed(t, func(d *rand.Rand) {
		want := scaled(d, Union(drawRanges(d)))
		got, ok := Decode(want.EncodeAll())
		if !ok || !slices.Equal(got, want) {
			t.Errorf("got %+v and %t, want %+v", got, ok, want)
		}
	})
}

// A commit has room for only some ranges. It loses no warning, and adds as few as it can.
func TestEncodeOnlyWidens(t *testing.T) {
	eachSeed(t, func(d *rand.Rand) {
		rs := Union(drawRanges(d))
		before := slices.Clone(rs)
		stored, ok := Decode(rs.Encode())
		if !ok || len(stored) != min(len(rs), mostStored) || !slices.Equal(rs, before) {
			t.Fatalf("%d ranges come back as %d and %t, or have been changed", len(before), len(stored), ok)
		}
		got := twinOf(stored)
		added := 0
		for at, want := range twinOf(rs) {
			if got[at]&want != want {
				t.Errorf("the time %d has %b, want at least %b", at, got[at], want)
			}
			added += len(slices.Collect((got[at] &^ want).Each()))
		}
		if least := shortestGaps(rs, len(rs)-len(stored)); added != least {
			t.Errorf("%d times have got a warning, but %d would have done", added, least)
		}
	})
}

// shortestGaps returns the total length of the n shortest gaps between ranges of the same warning.
func shortestGaps(rs Ranges, n int) (total int) {
	var gaps []int
	for i := 1; i < len(rs); i++ {
		if rs[i].Warning == rs[i-1].Warning {
			gaps = append(gaps, int(rs[i].From-rs[i-1].To))
		}
	}
	slices.Sort(gaps)
	for _, gap := range gaps[:n] {
		total += gap
	}
	return total
}

func drawSection(d *rand.Rand) Section {
	s := Section{Settled: scaled(d, Union(drawRanges(d))).Limited(mostStored)}
	if d.IntN(2) == 0 {
		s.Unsettled = scaled(d, Ranges{drawRange(d)})[0]
		s.Unsettled.Warning |= drawRange(d).Warning
	}
	if d.IntN(3) == 0 {
		s.DeletedBefore = scaled(d, Ranges{drawRange(d)})[0].To
	}
	return s
}

func TestSectionKeepsItsPartsApart(t *testing.T) {
	eachSeed(t, func(d *rand.Rand) {
		want := drawSection(d)
		got, ok := DecodeSection(want.Encode())
		if !ok || !slices.Equal(got.Settled, want.Settled) || got.Unsettled != want.Unsettled || got.DeletedBefore != want.DeletedBefore {
			t.Errorf("got %+v and %t, want %+v", got, ok, want)
		}
		all, _ := Decode(want.Encode())
		unsettled := want.Unsettled
		if unsettled.Warning != 0 && all.Over(unsettled.To-1, unsettled.To)&unsettled.Warning != unsettled.Warning {
			t.Errorf("Decode gives %+v, which lacks %+v", all, unsettled)
		}
	})
}

// Damaged input is refused, or else gives a list that is safe to use.
func TestDecodeDamaged(t *testing.T) {
	eachSeed(t, func(d *rand.Rand) {
		s := drawSection(d)
		settled := s.Settled.Encode()
		if _, ok := Decode(settled[:d.IntN(len(settled))]); ok {
			t.Errorf("a part of %x is accepted", settled)
		}
		damaged := []byte(s.Encode())
		for range 1 + d.IntN(3) {
			damaged[d.IntN(len(damaged))] = byte(d.Uint32())
		}
		rs, ok := Decode(string(damaged))
		checkOrder(t, rs)
		if !ok && rs != nil {
			t.Errorf("%x is refused, but gives %+v", damaged, rs)
		}
		if slices.ContainsFunc(rs, func(r Range) bool { return !stream.KnownWarnings.Has(r.Warning) }) {
			t.Errorf("%x gives an unknown warning: %+v", damaged, rs)
		}
	})
}

// These bytes are stored in commits, so they must not change.
func TestStoredForm(t *testing.T) {
	const noon = 1_800_014_400e9
	for _, c := range []struct {
		name    string
		section Section
		want    string
	}{
		{"no ranges", Section{}, "00"},
		{"all before a full hour", Section{Settled: Ranges{Before(stream.StartEstimated, noon)}}, "01e6a092f401"},
		{"a second", Section{Settled: Ranges{{stream.BadRecords, noon, noon + 1e9, NotReplayed}}}, "014082a9d0b40d01"},
		{"unsettled", Section{Unsettled: Range{stream.BadRecords | stream.FutureRecords, 1, 4, NotReplayed}}, "00000803020803"},
		{"a recreated topic", Section{DeletedBefore: noon}, "00ffa092f401"},
		{"inherited unexpected values", Section{Settled: Ranges{Before(stream.UnexpectedValues, noon)}}, "01f4a092f401"},
		{"an inherited correction", Section{Settled: Ranges{Before(stream.CounterCorrected, noon)}}, "01f5a092f401"},
		{"inherited rounding", Section{Settled: Ranges{Before(stream.IntegersRounded, noon)}}, "01f6a092f401"},
	} {
		if got := hex.EncodeToString([]byte(c.section.Encode())); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestDecodeOddSections(t *testing.T) {
	laterRelease := Ranges{Before(1<<30, 5)}.Encode()
	longest := Ranges{{stream.BadRecords, stream.None + 1, math.MaxInt64, NotReplayed}}
	for _, c := range []struct {
		name, section string
		want          Ranges
		ok            bool
	}{
		{"missing", "", nil, false},
		{"a warning of a later release", laterRelease, Ranges{Before(stream.WindowsUncertain, 5)}, true},
		{"the longest range", longest.Encode(), longest, true},
		{"an empty range", "\x01\x00\x08\x00", nil, false},
		{"an end that overflows", "\x01\xe0\xff\xff\xff\xff\x7f", nil, false},
		{"a length that overflows", "\x01\x60\x02\xff\xff\xff\xff\x7f", nil, false},
	} {
		got, ok := Decode(c.section)
		if ok != c.ok || !slices.Equal(got, c.want) {
			t.Errorf("%s: got %+v and %t, want %+v and %t", c.name, got, ok, c.want, c.ok)
		}
	}
}
