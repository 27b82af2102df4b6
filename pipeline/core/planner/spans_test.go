package planner_test

import (
	"slices"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// matchedSpans returns a plan in which window.keep shares the first and the third name of group_by.
func matchedSpans(t *testing.T, where, series string) *planner.Plan {
	t.Helper()
	return testkit.Parsed(t, `pipelines: {p: {source: {topics: a, format: json, where: '`+where+`'},
  group_by: [printer, tags.*, site], `+series+` aggregates: {used: increase(x)},
  window: {from: jobs, start: began, end: ended, keep: [site, job, printer], wait: 1d}}}`)
}

func TestKeyNamesOfMatchedSpans(t *testing.T) {
	got := matchedSpans(t, "x > 0", "series: nozzle,").KeyNames()
	if want := []string{"tags.*", "nozzle"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestGroupInputsOfMatchedSpans(t *testing.T) {
	for _, series := range []string{"", "series: nozzle,"} {
		var got []string
		for _, input := range matchedSpans(t, "x > 0", series).GroupInputs(0) {
			got = append(got, input.Path)
		}
		if want := []string{"printer", "tags", "site"}; !slices.Equal(got, want) {
			t.Errorf("with %q: got %q, want %q", series, got, want)
		}
	}
}

func TestSlicingOfMatchedSpans(t *testing.T) {
	for _, series := range []string{"series: [parts.*, nozzle],", ""} {
		for name, splits := range map[string]bool{"printer": false, "tags.room": false, "parts.id": true, "kind": true} {
			got := matchedSpans(t, "hash("+name+") % 2 == 0", series).SlicingOf(0)
			if (got.Splitting != "") != splits || !slices.Equal(got.Basis, []string{name}) {
				t.Errorf("%s with %q: got %+v", name, series, got)
			}
		}
	}
}
