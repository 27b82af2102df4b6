package checkpoint

import (
	"encoding/hex"
	"reflect"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
)

// These bytes are stored in commits, so they must not change.
func TestStoredUnchanged(t *testing.T) {
	ahead := warned.Ranges{{Warning: stream.FutureRecords, From: 7e9, To: 9e9, Offset: warned.NotReplayed}}
	for digits, want := range map[string]Unchanged{
		"00000102":             {Topics: 258, Since: stream.None},
		"00000102d00f00":       {Topics: 258, Since: 1000},
		"00000102d00f01421202": {Topics: 258, Since: 1000, Ahead: ahead},
	} {
		content, _ := hex.DecodeString(digits)
		k := &Checkpoint{}
		k.Sections[19] = string(content)
		if got, isKnown := k.Unchanged(); !isKnown || !reflect.DeepEqual(got, want) || want.Section() != k.Sections[SectionUnchanged] {
			t.Errorf("%s is %+v, and %+v is stored as %x", digits, got, want, want.Section())
		}
		for _, length := range []int{0, 3, 5} {
			k.Sections[SectionUnchanged] = (string(content) + "\x80")[:length]
			if got, isKnown := k.Unchanged(); isKnown {
				t.Errorf("the damaged section %x is read as %+v", k.Sections[SectionUnchanged], got)
			}
		}
	}
	if got := (CommittedTopics{"b": true, "a": true}).Hash(); got != 0x806c5cd3 {
		t.Errorf("the hash of two topics is %#x", got)
	}
}

func TestCheckpointsOfAShardAreMerged(t *testing.T) {
	u := NeverChanged()
	for _, other := range []Unchanged{{Since: 5, Topics: 7}, {Since: 3, Topics: 7}, NeverChanged()} {
		u.Merge(other)
	}
	if want := (Unchanged{Since: 5, Topics: 7}); !reflect.DeepEqual(u, want) {
		t.Errorf("got %+v, want %+v", u, want)
	}
	u.Merge(Unchanged{Topics: 8})
	u.Merge(Unchanged{Topics: 7})
	if u.Topics != mixedTopics {
		t.Errorf("checkpoints with different topics give the hash %d", u.Topics)
	}
}

// A pipeline whose commits were short enough before they had the section must not stop.
func TestUnchangedGivesWayInLongCommits(t *testing.T) {
	const offset = 100
	first := Checkpoint{Replay: offset}
	first.Sections[SectionUnchanged] = Unchanged{Topics: 0xdeadbeef, Since: 1_764_547_200e9}.Section()
	var shrinker Shrinker
	limit := len(shrinker.Shrink(first.withoutUnchanged().Encode(offset), offset, 0))
	if got := len(shrinker.Shrink(first.Encode(offset), offset, limit)); got > limit {
		t.Errorf("the commit has %d bytes, but %d were enough without the section", got, limit)
	}

	nest := func(c Checkpoint) string {
		return Nest([]Nested{{Label: 1, Metadata: c.Encode(offset)}, {Label: 2, Metadata: Checkpoint{Replay: offset}.Encode(offset)}}, offset)
	}
	for len(nest(first.withoutUnchanged())) < MaxMetadata-8 {
		first.Sections[SectionSpans] += "1234"
	}
	if got := len(nest(first)); got > MaxMetadata {
		t.Errorf("the commit has %d bytes", got)
	}
}
