package checkpoint

import (
	"encoding/hex"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// These bytes are stored in commits, so they must keep their meaning.
func TestStoredSections(t *testing.T) {
	with := func(section Section, digits string) *Checkpoint {
		content, err := hex.DecodeString(digits)
		if err != nil {
			t.Fatal(err)
		}
		k := &Checkpoint{}
		k.Sections[section] = string(content)
		return k
	}
	for digits, want := range map[string]Basis{
		"":               {Since: stream.None},
		"0000010203":     {Hash: 258, Topics: 3, Since: stream.None},
		"0000010201d00f": {Hash: 258, Topics: 1, Since: 1000},
	} {
		k := with(11, digits)
		if got := k.Basis(); got != want || want.Section() != k.Sections[SectionBasis] {
			t.Errorf("%s is %+v, and %+v is stored as %x", digits, got, want, want.Section())
		}
	}
	for digits, want := range map[string]int64{"": stream.None, "d00f": 1000} {
		k := with(SectionEdited, digits)
		if got := k.EditedThrough(); got != want || EditedSection(want) != k.Sections[SectionEdited] {
			t.Errorf("%s is %d, and %d is stored as %x", digits, got, want, EditedSection(want))
		}
	}
	for digits, want := range map[string]Written{"": {Through: stream.None}, "d00f0e": {Through: 1000, From: 7}} {
		k := with(12, digits)
		if got := k.Written(); got != want || want.Section() != k.Sections[SectionWritten] {
			t.Errorf("%s is %+v, and %+v is stored as %x", digits, got, want, want.Section())
		}
	}
}
