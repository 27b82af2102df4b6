package eval

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/spec"
)

// The formulas that replace & and >> give what Go's operators give, also for negative numbers.
func TestAdvisedFormulasForBits(t *testing.T) {
	for typed, want := range map[string]func(s int) int{
		"s & 1": func(s int) int { return s & 1 }, "s & 4": func(s int) int { return s & 4 },
		"s & 0xF0": func(s int) int { return s & 0xF0 }, "s & 0b11100": func(s int) int { return s & 0b11100 },
		"s >> 2 & 3":    func(s int) int { return s >> 2 & 3 },
		"s & 4 ? 1 : 0": func(s int) int { return s >> 2 & 1 }, "s & 6 ? 1 : 0": func(s int) int { return min(s&6, 1) },
		"s & 4 == 4 ? 1 : 0": func(s int) int { return s >> 2 & 1 },
	} {
		var input strings.Builder
		for s := -300; s < 300; s++ {
			fmt.Fprintf(&input, `{"t":1704067200,"s":%d,"want":%d}`+"\n", s, want(s))
		}
		advised := adviceFor(t, typed)
		const settings = "window: 1m, aggregates: {right: count_if(d == want)}"
		rows, _, err := evaluateWith(t.Context(), t, "t, derive: {d: '"+advised+"'}", settings, strings.NewReader(input.String()))
		if rows != "count=600 right=600\n" {
			t.Errorf("%s becomes %s, which gives %q and %v", typed, advised, rows, err)
		}
	}
}

// adviceFor returns the formula that the refusal of a derived field advises.
func adviceFor(t *testing.T, typed string) string {
	t.Helper()
	s, err := spec.LoadYAML("a.yaml", []byte("pipelines: {p: {source: {topics: a, derive: {d: '"+typed+"'}}, window: 1m, operations: mean}}"))
	if err != nil {
		t.Fatal(err)
	}
	_, err = planner.Compile(s.Pipelines[0], planner.Options{})
	var errs spec.Errors
	if !errors.As(err, &errs) || errs[0].Advice().IsZero() {
		t.Fatalf("%s: no advice in %v", typed, err)
	}
	return errs[0].Advice().Edits[0].Value.(string)
}
