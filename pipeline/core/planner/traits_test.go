package planner

import (
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/functions"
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
		if got := planOf(t, "source: in, window: 1h, "+settings).CountingFunctions(); !slices.Equal(got, want) {
			t.Errorf("%s counts every record in %q, want %q", settings, got, want)
		}
	}
}

func TestAdviceNamesTheRightFunctions(t *testing.T) {
	_, lasting, _ := strings.Cut(lastingValues, "call of ")
	for list, belongs := range map[string]func(functions.Function) bool{
		lasting:          func(fn functions.Function) bool { return fn.Traits.Trend != functions.Varies },
		seriesFunctions:  func(fn functions.Function) bool { return fn.Kind.Carried() },
		counterFunctions: func(fn functions.Function) bool { return fn.Kind == functions.Counter },
	} {
		var want []string
		for _, fn := range functions.All() {
			if belongs(fn) {
				want = append(want, fn.Name)
			}
		}
		named := strings.Fields(strings.NewReplacer(",", "", " or ", " ", " and ", " ").Replace(list))
		if !slices.Equal(sortedSet(named), sortedSet(want)) {
			t.Errorf("a message names %q, but the table of functions has %q", list, want)
		}
	}
}
