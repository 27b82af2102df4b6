package records

import (
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// A glob does not enter arrays of plain JSON. The start warns of it, and says what to write.
func TestGlobsOfArraysInJSON(t *testing.T) {
	sample, ok, _ := SampleOf([]byte(`{"n":1,"az":{"x":1},"legs":[{"load":1},{"load":2}],"wave":[1,2]}`), "")
	if !ok {
		t.Fatal("the sample is not read")
	}
	for fields, want := range map[string]string{
		"az.* n":                  "",
		"legs[0:2].load wave[:2]": "",
		"legs[0:2].*":             "fields[0]: legs[0].* selects no field, because globs do not enter arrays of plain JSON; list the elements instead, as in `legs[0:2].load`",
		"w*[0]":                   "fields[0]: w*[0] selects no field, because globs do not enter arrays of plain JSON; list the elements instead, as in `wave[0:2]`, or write `\"w*[:]\"` for whole arrays",
		"laod":                    "fields[0]: no source topic has a field laod",
		"load":                    "fields[0]: no source topic has a field load (did you mean legs[0].load? [0] is only the first element, but an aggregate can read a whole array with [*])",
	} {
		p := testkit.Compiled(t, func(p *spec.Pipeline) {
			p.Sources[0].Format, p.Sources[0].Fields = spec.FormatJSON, strings.Fields(fields)
		})
		got := ""
		if err := p.CheckFields(func(int) []planner.Schema { return []planner.Schema{sample} }); err != nil {
			got = strings.TrimPrefix(err.Error(), "pipelines.telemetry.source.")
		}
		if got != want {
			t.Errorf("%s\ngot  %s\nwant %s", fields, got, want)
		}
	}
}
