//go:build unix

package main

import (
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestExitCodesInOverview checks that the overview names the same commands for the exit code 2 as their own help does.
func TestExitCodesInOverview(t *testing.T) {
	t.Parallel()
	root := newRoot(streams{out: io.Discard, err: io.Discard})
	_, exitWith2, found := strings.Cut(root.Long, "It is 2 if ")
	if !found {
		t.Fatalf("the overview does not explain the exit code 2:\n%s", root.Long)
	}
	helpNamesCode2 := regexp.MustCompile(`(?s)exit code[^:]* 2\b`)

	for _, c := range root.Commands() {
		inHelp := helpNamesCode2.MatchString(c.Long)
		inOverview := slices.Contains(strings.Fields(exitWith2), c.Name())
		if inHelp != inOverview {
			t.Errorf("%s exits with 2 according to its help: %v, but according to the overview: %v", c.Name(), inHelp, inOverview)
		}
	}
}
