package planner_test

import (
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// Where a record needs one value, all elements of an array are refused.
func TestAllElementsAreNoValue(t *testing.T) {
	for at, change := range map[string]func(*spec.Pipeline){
		"group_by[0]": func(p *spec.Pipeline) { p.GroupBy = []string{"a[*].b"} },
		"within":      func(p *spec.Pipeline) { p.Sources[0].Within = "a[*].b" },
		"time.field":  func(p *spec.Pipeline) { p.Sources[0].Time = &spec.TimeField{Field: "a[*].b", Unit: spec.Seconds} },
		"map.a[*].b":  func(p *spec.Pipeline) { p.Sources[0].Map = map[string]string{"a[*].b": "c"} },
	} {
		_, err := planner.Compile(testkit.Sample(change), planner.Options{})
		want := at + ": a[*].b has several values per record, so it can be used only in an aggregate. Choose one element, as in `a[0].b`"
		if at == "within" {
			want = "within: [*] is not needed here, because each element of an array on this path already becomes a separate row; write `a.b`"
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
