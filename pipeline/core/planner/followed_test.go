package planner_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// The zone of the window is part of the key of a call that reads the clock.
func TestACounterWithATariffInLocalTimeIsFollowed(t *testing.T) {
	plan := testkit.Parsed(t, `pipelines: {p: {source: meters, window: {size: 1d, timezone: Europe/Berlin},
		aggregates: {peak: "increase_if(kwh, hour($time) >= 15)"}}}`)
	if all := plan.Followed(); len(all) != 1 || all[0].Text != "kwh" {
		t.Errorf("followed: %+v, want kwh", all)
	}
}

// Advice replaces a Call in its Aggregate, so both have the same spelling of the modulus.
func TestEachModulusOfACounterIsFollowed(t *testing.T) {
	plan := testkit.Parsed(t, `pipelines: {p: {source: meters, window: 1h, aggregates: {
		a: "increase(wrapping(x, 2^32)) * 8", b: "rate(wrapping(x, 4294967296))", c: "increase(x)", d: "increase_if(wrapping(x, 1e6), on, 5)"}}}`)
	var got []string
	for _, f := range plan.Followed() {
		for _, u := range f.Uses {
			got = append(got, fmt.Sprintf("%s %.0f %v %d: %s in %s", f.Text, f.Modulus, f.MaxRate, len(f.Uses), u.Call, u.Aggregate))
		}
	}
	want := []string{
		"x 4294967296 0 2: increase(wrapping(x, 4294967296)) in increase(wrapping(x, 4294967296)) * 8",
		"x 4294967296 0 2: rate(wrapping(x, 4294967296)) in rate(wrapping(x, 4294967296))",
		"x 0 0 1: increase(x) in increase(x)",
		"x 1000000 5 1: increase_if(wrapping(x, 1000000), on, 5) in increase_if(wrapping(x, 1000000), on, 5)",
	}
	if !slices.Equal(got, want) {
		t.Errorf("followed:\n%s", strings.Join(got, "\n"))
	}
}
