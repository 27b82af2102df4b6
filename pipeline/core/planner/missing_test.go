package planner_test

import (
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

func TestMistakesInMissing(t *testing.T) {
	for _, c := range []struct{ key, number, want string }{
		{"v", "1e999", "found 1e999, but expected a number that a double can hold"},
		{"v", "NaN", "found NaN, but expected a number"},
		{"v[a", "1", "or a glob with the wildcards"},
		{"[:]", "1", "expected the name of a field"},
		{"w[3]", "1", "all elements of an array alike, so write `w`"},
		{"*[0:4].x", "1", "so write `*.x`"},
		{"$key.n", "1", "$key.n is metadata"},
		{"$partition", "1", "$partition is metadata"},
		{"$header.n", "1", "$header.n is metadata"},
		{"twice", "1", "(2 * v) in [1] ? nil : 2 * v"},
		{"twice", "+Inf", "twice is a derived field"},
		{"new", "1", "map renames old to new, but missing uses the names in the records. Write old"},
	} {
		_, err := planner.Compile(testkit.Sample(func(p *spec.Pipeline) {
			p.Sources[0].Derive = []spec.Named{{Name: "twice", Text: "2 * v"}}
			p.Sources[0].Map = map[string]string{"old": "new"}
			p.Sources[0].Missing = map[string][]string{c.key: {c.number}}
		}), planner.Options{})
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %s gives %v, want %s", c.key, c.number, err, c.want)
		}
	}
}

func TestEditOfMissingIsLikeOneOfWhere(t *testing.T) {
	compile := func(setting string) *planner.Plan {
		return testkit.Parsed(t, "pipelines: {p: {window: 1m, operations: increase, source: {topics: t, "+setting+"}}}")
	}
	base := compile("missing: [-9999, .inf]")
	for setting, want := range map[string]checkpoint.Difference{
		`missing: {"*": [inf, "-9999.0"]}`: checkpoint.SameRows,
		`missing: [-9999]`:                 checkpoint.OtherRows,
		`missing: {v: [-9999, .inf]}`:      checkpoint.OtherRows,
		`missing: []`:                      checkpoint.OtherRows,
	} {
		next := compile(setting)
		isSame := want == checkpoint.SameRows
		got := next.Identity("t").DifferenceFrom(base.Identity("t"))
		if got != want || (next.Fingerprint == base.Fingerprint) != isSame || (next.Sources[0].Basis == base.Sources[0].Basis) != isSame {
			t.Errorf("%s: the difference is %d, and the hashes %v have changed", setting, got, next.Fingerprint.Changed(base.Fingerprint))
		}
	}
	if empty, unset := compile("missing: {v: []}"), compile(""); empty.Fingerprint != unset.Fingerprint || empty.Identity("t") != unset.Identity("t") {
		t.Error("an empty missing changes a hash")
	}
}

func TestKeysOfMissingThatMatchNoField(t *testing.T) {
	schema := schemaOf(t, "temp:double", "wave:"+floats, `m:{"type":"map","values":"double"}`)
	for key, isReported := range map[string]bool{
		"tmep": true, "z*": true, "temp": false, "t*": false, "*": false, "wave[:]": false, "m": false, "m.a": false, "m.a*": false,
	} {
		p := testkit.Compiled(t, func(p *spec.Pipeline) { p.Sources[0].Missing = map[string][]string{key: {"1"}} })
		err := p.CheckNames(func(int) []planner.Schema { return []planner.Schema{schema} })
		if (err != nil) != isReported {
			t.Errorf("%s: got %v", key, err)
		}
	}
}
