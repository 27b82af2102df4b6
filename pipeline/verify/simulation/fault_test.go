package simulation

import (
	"slices"
	"testing"
)

func TestTableOfFaults(t *testing.T) {
	for what := crashBeforeBegin; what < faultKindCount; what++ {
		row := faultKinds[what]
		var read faultKind
		if err := read.UnmarshalText([]byte(row.name)); err != nil || read != what {
			t.Errorf("fault %d needs a name of its own, but has %q", what, row.name)
		}
		if row.weight > 0 && row.counted == crashedBeforeBegin && what != crashBeforeBegin {
			t.Errorf("%v has no mark", what)
		}
	}
}

func TestTableOfMixes(t *testing.T) {
	used := map[uint64]bool{}
	for _, m := range slices.Concat(specMixes, sessionFeedMixes, finalMixes) {
		if used[m.stream] {
			t.Errorf("two mixes have the stream %d", m.stream)
		}
		used[m.stream] = true
	}
}
