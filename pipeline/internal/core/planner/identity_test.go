package planner

import (
	"fmt"
	"testing"

	"github.com/aggrun/aggrun/spec"
)

func opened(t *testing.T, pipeline string) Opened {
	t.Helper()
	s, err := spec.LoadYAML("p.yaml", []byte("pipelines: {p: {"+pipeline+"}}"))
	if err != nil {
		t.Fatal(err)
	}
	plan, err := Compile(s.Pipelines[0], Options{})
	if err != nil {
		t.Fatal(err)
	}
	return Open(plan)
}

// Checkpoints, snapshots and carries hold these hashes. If they changed, an upgrade would look like a changed spec.
func TestStoredIdentities(t *testing.T) {
	p := opened(t, `source: {topics: t, format: json, time: {field: at, unit: ms}, within: after, where: 'kw > 0', derive: {kw: w / 1000}, map: {w: watts}, fields: ['a.*', w]},
		window: {size: 1d, timezone: Europe/Berlin}, group_by: [$key, tags.*], series: meter, max_gap: 2h, operations: [mean], sink: {format: json},
		aggregates: {e: integral(kw), n: count_if(watts > 1), l: last(s), c: 'corr(watts, kw)', d: count_distinct(s), mean_x: 'max(wave[*])'}`)
	got := fmt.Sprintf("%x %x", p.Identity("t"), p.Sources[0].meaningOfField("a.b"))
	for _, in := range p.Shape(0).Inputs {
		got += fmt.Sprintf(" %x", in.Meaning)
	}
	if want := "{9cdc39ef d1c82e3a 75935da3 eeff708a} 7dd592457bec4f04 f56766f11b8fd91 2b30953adc1bf88 7b433592c9563c19 53d2fc23c199830d 9ff2cf6363af7a17 29cfe6bb6f2995da"; got != want {
		t.Errorf("got %s", got)
	}
}

// Two sources may derive a field in the same way. The samples of one are none of the other.
func TestAColumnOfTheCarryStaysWithItsSource(t *testing.T) {
	p := opened(t, `sources: [{topics: a, derive: {x: w * 2}}, {topics: b, derive: {y: w * 2}}], window: 1h, operations: [integral],
		aggregates: {both: integral(w * 2)}, sink: {topic: all}`)
	stored := p.ColumnOfField(0, p.Sources[0].fields[0])
	if own := p.continuations(stored, false); len(own) != 1 || own[0].Name != stored.Name {
		t.Errorf("%v is continued by %v", stored.Name, own)
	}
}
