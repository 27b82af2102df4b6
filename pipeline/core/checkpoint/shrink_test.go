package checkpoint

import (
	"math/rand/v2"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
)

const shrunkAt = 1 << 40 // the committed offset

// warnedSizes returns the metadata of four window sizes that each have two warnings in four ranges or more.
func warnedSizes(random *rand.Rand) string {
	k := Checkpoint{Largest: 1.8e18, Skipped: stream.None, Forgotten: stream.None, Ticks: []Tick{{5, 30e6}}}
	for i := range k.Fingerprint {
		k.Fingerprint[i] = random.Uint32()
	}
	var sizes []Nested
	for i := range int64(4) {
		var ranges warned.Ranges
		for range 4 + random.IntN(4) {
			from := k.Largest + random.Int64N(1e15)
			ranges.Add(warned.Range{Warning: stream.BadRecords | stream.FutureRecords, From: from, To: from + 1}, 0)
		}
		k.Sections[SectionWarnings] = ranges.Encode()
		k.Replay = shrunkAt - random.Int64N(1e9)
		sizes = append(sizes, Nested{(i + 1) * 60e9, k.Encode(shrunkAt)})
	}
	return Nest(sizes, shrunkAt)
}

// sizesIn returns the checkpoints in some metadata, each without its rollups.
func sizesIn(t *testing.T, metadata string) []Checkpoint {
	t.Helper()
	first, err := DecodeCheckpoint(metadata, shrunkAt)
	if err != nil {
		t.Fatal(err)
	}
	rollups := first.Rollups()
	first.Sections[SectionRollups] = ""
	all := []Checkpoint{first}
	for _, rollup := range rollups {
		all = append(all, sizesIn(t, rollup.Metadata)...)
	}
	return all
}

func TestShrinkingOnlyWidensWarnings(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var s Shrinker
	metadata := warnedSizes(random)
	before := sizesIn(t, metadata)
	least := len(s.Shrink(metadata, shrunkAt, 0))
	packed := len(pack(metadata, s.compressor))
	for limit := len(metadata); limit >= least; limit -= 4 {
		shrunk := s.Shrink(metadata, shrunkAt, limit)
		if len(shrunk) > limit || limit == len(metadata) && shrunk != metadata {
			t.Fatalf("%d bytes for a limit of %d", len(shrunk), limit)
		}
		after := sizesIn(t, shrunk)
		if len(after) != len(before) {
			t.Fatalf("limit %d: %d sizes are left", limit, len(after))
		}
		for i, c := range after {
			had, _ := before[i].Warned()
			has, _ := c.Warned()
			for _, r := range had {
				if !has.Over(r.From, r.To).Has(r.Warning) {
					t.Fatalf("limit %d: size %d has lost the warning %v", limit, i, r)
				}
			}
			if packed <= limit && c.Sections[SectionWarnings] != before[i].Sections[SectionWarnings] {
				t.Fatalf("limit %d: size %d has wider warnings, although compressing is enough", limit, i)
			}
			c.Sections[SectionWarnings] = before[i].Sections[SectionWarnings]
			if c.Encode(shrunkAt) != before[i].Encode(shrunkAt) {
				t.Fatalf("limit %d: size %d has changed", limit, i)
			}
		}
	}
	if least >= packed || least > len(metadata)*2/3 {
		t.Errorf("%d bytes are compressed to %d, and shrink to %d in all", len(metadata), packed, least)
	}
}

func TestStoredPackedForm(t *testing.T) {
	const stored = "AmKUZqAj4GpoWLD70tyPvwwbGi48Orb/3HR9kPDjmQ7XAAEAAP//"
	c, err := DecodeCheckpoint(stored, 100)
	if err != nil || c.Replay != 90 || c.Largest != 1.8e18 || c.CommittedThrough != 1.7e18 {
		t.Errorf("got %+v, %v", c, err)
	}
	for length := range len(stored) - 8 {
		if _, err := DecodeCheckpoint(stored[:length], 100); err == nil {
			t.Errorf("the first %d bytes are accepted", length)
		}
	}
}
