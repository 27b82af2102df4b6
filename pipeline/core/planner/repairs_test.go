package planner

import (
	"slices"
	"testing"

	"github.com/aggrun/aggrun/functions"
)

func TestUnsafeToRepair(t *testing.T) {
	for settings, want := range map[string][]string{
		"window: 1h, operations: [sum, p99], aggregates: {n: count(), s: window_size(), l: 'collect_set(x, 3)'}": nil,
		"window: 1h, aggregates: {total: sum(x)}, having: total > 1":                                             nil,
		"window: 1h, group_by: g, aggregates: {total: sum(x)}, top: {n: 1, by: total}":                           {"top: 1 by total"},
		"window: {size: 1h, empty: true}, aggregates: {n: count()}":                                              {"window.empty: true"},
		"window: 1h, operations: [mean, rate], aggregates: {a: rate(x) + delta(y)}":                              {"rate", "delta"},
		"window: {session: 1h}, aggregates: {energy: integral(x)}":                                               {"window: session 1h max 1d", "integral"},
	} {
		if got := planOf(t, "source: in, "+settings).UnsafeToRepair(); !slices.Equal(got, want) {
			t.Errorf("%s is unsafe in %q, want %q", settings, got, want)
		}
	}
}

func TestAFunctionWithoutADecisionIsUnsafe(t *testing.T) {
	plan := planOf(t, "source: in, window: 1h, operations: [sum]")
	plan.Operations = append(plan.Operations, functions.Function{Name: "added", Kind: functions.Moments})
	if got := plan.UnsafeToRepair(); !slices.Equal(got, []string{"added"}) {
		t.Errorf("the unsafe functions are %q, want only the added one", got)
	}
}

func TestOnlyCountersAndGaugesAreUnsafe(t *testing.T) {
	for _, fn := range functions.All() {
		if isSafe := fn.Traits.Repair == functions.Safe; isSafe == fn.Kind.Carried() {
			t.Errorf("%s is safe: %t. Decide for Safe in its entry if its result depends only on the rows of its window", fn.Name, isSafe)
		}
	}
}
