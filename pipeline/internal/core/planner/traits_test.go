package planner

import (
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/internal/traits"
)

func TestCountingFunctions(t *testing.T) {
	for settings, want := range map[string][]string{
		"operations: [min, max, range, first, last]":                     nil,
		"aggregates: {a: count_distinct(g), b: window_end()}":            nil,
		"aggregates: {a: 'collect_set(g, 10)'}":                          nil,
		"aggregates: {a: 'collect_list(g, 10)'}":                         {"collect_list"},
		"operations: [sum, p99, max], aggregates: {a: sum(x) / count()}": {"count", "p99", "sum"},
		"aggregates: {a: increase(x)}":                                   {"increase"},
	} {
		if got := opened(t, "source: in, window: 1h, "+settings).CountingFunctions(); !slices.Equal(got, want) {
			t.Errorf("%s counts every record in %q, want %q", settings, got, want)
		}
	}
}

func TestAdviceNamesTheFunctionsWithATrend(t *testing.T) {
	_, calls, _ := strings.Cut(lastingValues, "call of ")
	named := strings.Fields(strings.NewReplacer(",", "", " or ", " ").Replace(calls))
	want := slices.DeleteFunc(functions.Names(), func(name string) bool { return TraitsOf(name).Trend == traits.Varies })
	if !slices.Equal(sortedSet(named), sortedSet(want)) {
		t.Errorf("lastingValues names %q, but the functions with a trend are %q", named, want)
	}
}
