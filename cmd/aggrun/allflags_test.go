package main

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

// These tests find flags by what they accept, so they cover a new flag without being told of it.

// flagsLike calls visit with each flag that takes the example, and does not take any text.
func flagsLike(t *testing.T, example string, visit func(name string, v pflag.Value)) {
	t.Helper()
	found := 0
	for _, c := range newRoot(streams{out: io.Discard, err: io.Discard}).Commands() {
		c.Flags().VisitAll(func(f *pflag.Flag) {
			if f.Value.Type() != "bool" && f.Value.Set(example) == nil && f.Value.Set("text") != nil {
				found++
				visit(c.Name()+" --"+f.Name, f.Value)
			}
		})
	}
	if found == 0 {
		t.Errorf("no flag takes %s", example)
	}
}

func TestFlagsTakeDurationsAsSpecsDo(t *testing.T) {
	for inHours, inDays := range map[string]string{"24h": "1d", "-36h": "-1d12h", "0=12h@24h": "0=0.5d@1d"} {
		flagsLike(t, inHours, func(name string, v pflag.Value) {
			if err := v.Set(inDays); err != nil {
				t.Errorf("%s takes %s but not %s: declare it with flags.Duration", name, inHours, inDays)
			}
		})
	}
}

func TestNumericFlagsHaveRanges(t *testing.T) {
	// Nothing is allocated by these numbers, and they are not converted to 32 bits.
	unbounded := []string{
		"bench --batch", "bench --keys", "bench --records", "tail --last",
		"produce --keys", "produce --max-messages", "produce --rate", "produce --seed",
	}
	alsoBad := map[string]string{
		"bench --rate": "0 1e-300", "demo --frequency": "0 1e-300", "produce --frequency": "0 1e-300 2e6", "produce --rate": "0 1e-300",
		"bench --runs": "0", "produce --disorder": "110", "produce --keys": "-1", "produce --max-messages": "-1", "tail --last": "-1",
	}
	flagsLike(t, "1", func(name string, v pflag.Value) {
		bad := strings.Fields("-2 -1e300 -Inf NaN")
		if !slices.Contains(unbounded, name) {
			bad = append(bad, "4294967297", "9223372036854775807", "1e300", "Inf")
		}
		bad = append(bad, strings.Fields(alsoBad[name])...)
		if bad = slices.DeleteFunc(bad, func(text string) bool { return v.Set(text) != nil }); len(bad) > 0 {
			t.Errorf("%s takes %v: declare it with flags.Number and a range", name, bad)
		}
	})
}
