//go:build unix

package main

import (
	"fmt"
	"slices"
	"strings"
)

// This file divides the full sizes of all checks into parts. The nightly workflow asks for their names, and runs each
// part as a job of its own, which it ends after 90 minutes.

// part is some checks, or a slice of one.
type part struct {
	Name string `json:"name"`
	// ByChance is set if the part can fail on a commit on which it has passed before. It then does not fail the build.
	ByChance bool `json:"byChance"`

	checks []check
}

// partsOf returns the parts in the order of their first checks.
func partsOf(all []check) (parts []part) {
	for _, c := range all {
		if c.ownParts > 0 || c.byChance {
			parts = append(parts, c.slices()...)
			continue
		}
		i := slices.IndexFunc(parts, func(p part) bool { return p.Name == c.sharedPart() })
		if i < 0 {
			i = len(parts)
			parts = append(parts, part{Name: c.sharedPart()})
		}
		parts[i].checks = append(parts[i].checks, c)
	}
	return parts
}

// slices returns the parts that a check has to itself. If there are several, $PART tells each of them what to do.
func (c check) slices() (parts []part) {
	if c.ownParts <= 1 {
		return []part{{Name: c.name, ByChance: c.byChance, checks: []check{c}}}
	}
	for i := 1; i <= c.ownParts; i++ {
		slice := c
		slice.full = fmt.Sprintf("export PART=%d/%d; %s", i, c.ownParts, c.full)
		parts = append(parts, part{Name: fmt.Sprintf("%s-%d", c.name, i), ByChance: c.byChance, checks: []check{slice}})
	}
	return parts
}

func (c check) sharedPart() string {
	switch {
	case c.part != "":
		return c.part
	case strings.HasPrefix(c.name, "trial-"):
		return "trials"
	case c.kafka != nil:
		return "kafka"
	}
	return "code"
}

// checksOfPart returns the checks of the part that has a name.
func checksOfPart(all []check, name string) ([]check, error) {
	var names []string
	for _, p := range partsOf(all) {
		if p.Name == name {
			return p.checks, nil
		}
		names = append(names, p.Name)
	}
	return nil, fmt.Errorf("there is no part %q: want one of %s", name, strings.Join(names, ", "))
}
