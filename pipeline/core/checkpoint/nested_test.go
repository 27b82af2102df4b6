package checkpoint

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// nestedSizes returns what eight window sizes commit at an offset.
func nestedSizes(k Checkpoint, done int64) (sizes []Nested) {
	for i := range int64(8) {
		k.Fingerprint[aspectOf(specfields.HashWindow)], k.Replay, k.CommittedThrough = uint32(i), done-1000*i, k.Largest-60e9*i
		sizes = append(sizes, Nested{(i + 1) * 60e9, k.Encode(done)})
	}
	return sizes
}

func TestNestedSizesComeBack(t *testing.T) {
	const done = 1 << 40
	random := rand.New(rand.NewPCG(1, 2))
	usual := Checkpoint{Largest: 1.8e18, Skipped: stream.None, Forgotten: stream.None, Ticks: []Tick{{5, 30e6}}}
	for i := range usual.Fingerprint {
		usual.Fingerprint[i] = random.Uint32()
	}
	full := usual
	for i := range int64(maxLeads) {
		full.Leads = append(full.Leads, Lead{done - random.Int64N(1e9), full.Largest + i*random.Int64N(1e12)})
	}
	for range maxUnknown {
		full.Unknown = append(full.Unknown, Unknown{random.Int32(), done - random.Int64N(1e9)})
	}
	for form, k := range map[byte]Checkpoint{plain: usual, deflated: full} {
		sizes := nestedSizes(k, done)
		first, err := DecodeCheckpoint(Nest(sizes, done), done)
		if err != nil {
			t.Fatalf("form %d: %v", form, err)
		}
		if got := first.Rollups(); first.Sections[SectionRollups][0] != form || !slices.Equal(got, sizes[1:]) {
			t.Errorf("form %d: got %v, want %v", form, got, sizes[1:])
		}
		if first.Sections[SectionRollups] = ""; first.Encode(done) != sizes[0].Metadata {
			t.Errorf("form %d: the first size has changed", form)
		}
	}
}

// The bytes are stored in commits.
func TestNestedFormat(t *testing.T) {
	section := append(binary.AppendVarint([]byte{plain}, 3600e9), 3, 'a', 'b', 'c')
	for _, c := range []struct {
		section []byte
		want    []Nested
	}{
		{section, []Nested{{3600e9, "YWJj"}}},
		{section[:len(section)-1], nil},
		{append([]byte{deflated}, section[1:]...), nil},
		{append([]byte{9}, section[1:]...), nil},
	} {
		k := Checkpoint{Sections: Sections{SectionRollups: string(c.section)}}
		if got := k.Rollups(); !slices.Equal(got, c.want) {
			t.Errorf("%x: got %v, want %v", c.section, got, c.want)
		}
	}
}
