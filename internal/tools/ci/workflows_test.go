//go:build unix

package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
)

// onNode24 lists the actions whose action.yml says node24, or uses only actions that do. Check that file before you
// add a line, because actionlint accepts actions that still run on Node 20.
var onNode24 = []string{
	"./.github/actions/toolchains",
	"actions/checkout@v5",
	"actions/deploy-pages@v5",
	"actions/download-artifact@v8",
	"actions/setup-go@v6",
	"actions/setup-java@v6",
	"actions/setup-python@v7",
	"actions/upload-artifact@v7",
	"actions/upload-pages-artifact@v5",
	"mamba-org/setup-micromamba@v3",
}

// TestActionsRunOnNode24 covers our own workflows and actions, and the workflows that users copy from the example.
func TestActionsRunOnNode24(t *testing.T) {
	uses := regexp.MustCompile(`\buses: (\S+)`)
	for _, root := range []string{"../../..", "../../../examples/config-repo"} {
		workflows, err := filepath.Glob(root + "/.github/workflows/*")
		if err != nil || len(workflows) == 0 {
			t.Fatalf("%s has no workflows: %v", root, err)
		}
		actions, err := filepath.Glob(root + "/.github/actions/*/action.yaml")
		if err != nil {
			t.Fatal(err)
		}
		for _, workflow := range slices.Concat(workflows, actions) {
			text, err := os.ReadFile(workflow)
			if err != nil {
				t.Fatal(err)
			}
			for _, match := range uses.FindAllStringSubmatch(string(text), -1) {
				if !slices.Contains(onNode24, match[1]) {
					t.Errorf("%s uses %s, which is not known to run on Node 24", workflow, match[1])
				}
			}
		}
	}
}
