package allowance

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestManualAdmitsEachRow checks that users can read about each case in which the judges let a wrong number pass.
func TestManualAdmitsEachRow(t *testing.T) {
	for _, row := range All {
		page, err := os.ReadFile(filepath.Join("..", "..", "..", "docs", row.Page))
		if err != nil {
			t.Errorf("%s: %v", row.Name, err)
			continue
		}
		if !strings.Contains(withoutLinks(string(page)), row.Sentence) {
			t.Errorf("docs/%s does not admit that %s. It needs this sentence:\n%s", row.Page, row.Name, row.Sentence)
		}
	}
}

// withoutLinks replaces each link in some Markdown by its text.
func withoutLinks(markdown string) string {
	return regexp.MustCompile(`\[([^\]]*)\]\([^)]*\)`).ReplaceAllString(markdown, "$1")
}

// TestRowsAreComplete checks that All has each row of the table once, and that no row lacks a part.
func TestRowsAreComplete(t *testing.T) {
	names := map[string]bool{}
	for _, row := range All {
		names[row.Name] = true
		if row.Name == "" || row.Why == "" || row.Page == "" || row.Sentence == "" {
			t.Errorf("the row %+v lacks a part", *row)
		}
	}
	source, err := os.ReadFile("table.go")
	if err != nil {
		t.Fatal(err)
	}
	declared := strings.Count(string(source), "&Allowance{")
	if declared != len(All) || declared != len(names) {
		t.Errorf("table.go declares %d rows, but All has %d, with %d different names", declared, len(All), len(names))
	}
}
