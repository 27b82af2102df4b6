//go:build unix

package main

import (
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestCommandsPage compares the table of commands in the reference, and its exit codes, with the commands that exist.
func TestCommandsPage(t *testing.T) {
	t.Parallel()
	page := documentPage(t, "docs/reference/commands.md").Text
	var listed []string
	for _, row := range regexp.MustCompile("(?m)^\\| `aggrun ([a-z-]+)").FindAllStringSubmatch(page, -1) {
		listed = append(listed, row[1])
	}
	_, exitWith2, _ := strings.Cut(page, "\n| 2 | ")
	exitWith2, _, _ = strings.Cut(exitWith2, "\n")
	helpNamesCode2 := regexp.MustCompile(`(?s)exit code[^:]* 2\b`)

	var existing []string
	for _, c := range newRoot(streams{out: io.Discard, err: io.Discard}).Commands() {
		existing = append(existing, c.Name())
		inHelp := helpNamesCode2.MatchString(c.Long)
		onPage := strings.Contains(exitWith2, "`"+c.Name()+"`")
		if inHelp != onPage {
			t.Errorf("%s exits with 2 according to its help: %v, but according to the page: %v", c.Name(), inHelp, onPage)
		}
	}
	listed = slices.Compact(slices.Sorted(slices.Values(listed))) // schema has a row for each of its forms.
	slices.Sort(existing)
	if !slices.Equal(listed, existing) {
		t.Errorf("the page lists\n%v\nbut the commands are\n%v", listed, existing)
	}
}
