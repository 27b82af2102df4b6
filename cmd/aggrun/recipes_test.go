//go:build unix

package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/documents"
)

// TestRecipes checks the results in docs/recipes.md. After the command at the top of the page, each recipe has three
// blocks: its spec, its input and its results. A recipe that quotes an example has that example's tests instead, and
// the files of the commented spec have TestCommentedSpec.
func TestRecipes(t *testing.T) {
	t.Parallel()
	blocks := slices.DeleteFunc(documentPage(t, "docs/recipes.md").Blocks(), func(b documents.Block) bool {
		isSpecOrData := b.Kind == "yaml" || b.Kind == "json"
		return !isSpecOrData || b.File == "shop.yaml" || quotesExample(t, b)
	})
	if len(blocks) == 0 || len(blocks)%3 != 0 {
		t.Fatalf("the recipes have %d blocks that quote no example, want three for each", len(blocks))
	}
	furtherCases := []string{"test", "-f", "testdata/recipes.yaml"}
	for recipe := range slices.Chunk(blocks, 3) {
		spec := saveShown(t, "recipe.yaml", recipe[0].Text)
		input := saveShown(t, "input.txt", recipe[1].Text)
		shown := recipe[2]
		got := topicAndKey.ReplaceAllString(stdoutOf(t, "eval", "-f", spec, input, "--format", "json"), "")
		if got != shown.Text {
			t.Errorf("docs/recipes.md:%d shows\n%sbut the recipe gives\n%s", shown.Line, shown.Text, got)
		}
		furtherCases = append(furtherCases, "-f", spec)
	}
	stdoutOf(t, furtherCases...)
}

// TestSQLClauses runs the equivalents of the SQL clauses that docs/recipes.md lists.
func TestSQLClauses(t *testing.T) {
	t.Parallel()
	stdoutOf(t, "test", "-f", "testdata/sql-clauses.yaml")
}

// TestComparingWindows checks that the guide to trends begins with an example that TestGuideResults runs, and then
// shows only pipelines that an example tests.
func TestComparingWindows(t *testing.T) {
	page := documentPage(t, "docs/guides/comparing-windows.md")
	blocks := page.Blocks()
	const opening = 4 // The blocks are the input, the spec, the command and its output.
	if len(blocks) <= opening || !blocks[3].Output {
		t.Fatalf("%s does not have an opening example with output, followed by further specs", page.Path)
	}
	command := strings.Fields(blocks[2].Text)
	for _, file := range blocks[:2] {
		if !slices.Contains(command, file.File) {
			t.Errorf("%s:%d is not a file that the opening command reads", page.Path, file.Line)
		}
	}
	for _, block := range blocks[opening:] {
		if !quotesExample(t, block) {
			t.Errorf("%s:%d shows pipelines that no example has:\n%s", page.Path, block.Line, block.Text)
		}
	}
}

// quotesExample reports whether a block consists of pipelines from the spec of an example.
func quotesExample(t *testing.T, block documents.Block) bool {
	t.Helper()
	pipelines, isSpec := strings.CutPrefix(block.Text, "pipelines:\n")
	if !isSpec {
		return false
	}
	files, err := filepath.Glob("../../examples/*/pipeline.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(string(text), pipelines) {
			return true
		}
	}
	return false
}

// TestGuideResults runs the eval commands of the guides on the files that they show, and compares the output exactly.
func TestGuideResults(t *testing.T) {
	for _, name := range []string{
		"guides/testing", "guides/telemetry-statistics", "guides/usage-metering", "guides/updates",
		"guides/counters-and-gauges", "guides/lookup-tables", "guides/stages", "guides/service-levels",
		"guides/comparing-windows", "concepts/time-and-windows",
	} {
		t.Run(name, func(t *testing.T) {
			page := documentPage(t, "docs/"+name+".md")
			t.Chdir(saveNamedBlocks(t, page))
			blocks := page.Blocks()
			compared := 0
			for i, shown := range blocks {
				if !shown.Output {
					continue
				}
				compared++
				got := stdoutOf(t, strings.Fields(blocks[i-1].Text)[1:]...)
				if got != shown.Text {
					t.Errorf("%s:%d shows\n%sbut the command prints\n%s", page.Path, shown.Line, shown.Text, got)
				}
			}
			if compared == 0 {
				t.Errorf("%s shows no output", page.Path)
			}
		})
	}
}

// TestCommentedSpec runs the commented spec of the recipes on a retried order.
func TestCommentedSpec(t *testing.T) {
	t.Parallel()
	folder := saveNamedBlocks(t, documentPage(t, "docs/recipes.md"))
	stdoutOf(t, "test", "-f", filepath.Join(folder, "shop.yaml"), "-f", "testdata/commented-spec.yaml")
}

// TestServiceLevels runs the spec of the guide on access logs without durations.
func TestServiceLevels(t *testing.T) {
	t.Parallel()
	folder := saveNamedBlocks(t, documentPage(t, "docs/guides/service-levels.md"))
	stdoutOf(t, "test", "-f", filepath.Join(folder, "service.yaml"), "-f", "testdata/service-levels.yaml")
}
