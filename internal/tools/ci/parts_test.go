//go:build unix

package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestParts(t *testing.T) {
	rows := []check{
		{name: "vet", full: "v"},
		{name: "trial-a", kafka: oneBroker, full: "a"},
		{name: "long", ownParts: 2, full: "l"},
		{name: "script", kafka: oneBroker, full: "s"},
		{name: "named", part: "programs", kafka: oneBroker, full: "n"},
		{name: "lucky", byChance: true, full: "f"},
		{name: "lint", full: "g"},
	}
	var got []string
	for _, p := range partsOf(rows) {
		var commands []string
		for _, c := range p.checks {
			commands = append(commands, c.full)
		}
		got = append(got, fmt.Sprint(p.Name, " ", p.ByChance, " ", commands))
	}
	want := []string{
		"code false [v g]", "trials false [a]", "long-1 false [export PART=1/2; l]", "long-2 false [export PART=2/2; l]",
		"kafka false [s]", "programs false [n]", "lucky true [f]",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if _, err := checksOfPart(rows, "long"); err == nil || !strings.Contains(err.Error(), "long-1, long-2") {
		t.Errorf("got %v, want the names of the parts", err)
	}
}

func TestPartsOfTheTable(t *testing.T) {
	seen := map[string]bool{}
	for _, p := range partsOf(checks) {
		if seen[p.Name] {
			t.Errorf("there are two parts named %s", p.Name)
		}
		seen[p.Name] = true
	}
	for _, c := range checks {
		if c.part != "" && (c.ownParts > 0 || c.byChance) {
			t.Errorf("%s has parts of its own, so it cannot be in %s", c.name, c.part)
		}
		divides := strings.HasPrefix(c.full, "mutants ") || strings.Contains(c.full, `seeds "$`) || strings.Contains(c.full, "$PART")
		if c.ownParts > 1 && !divides {
			t.Errorf("%s would do the same in each of its parts", c.name)
		}
	}
}

// TestOnlyFixedSeedsFailTheBuild keeps what depends on chance or on the date out of .ci/run and .ci/run --all.
func TestOnlyFixedSeedsFailTheBuild(t *testing.T) {
	for _, size := range []string{small, full} {
		chosen, err := choose(checks, size, nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range chosen {
			if command := c.command(size); strings.Contains(command, "fuzz") || strings.Contains(command, "DAILY_SEEDS") {
				t.Errorf("the %s size of %s finds things by chance: give that a row with byChance", size, c.name)
			}
		}
	}
	if chosen, err := choose(checks, full, []string{"fresh-seeds", "fuzz"}); err != nil || len(chosen) != 2 {
		t.Errorf("such checks have to run if they are named, but got %d: %v", len(chosen), err)
	}
}
