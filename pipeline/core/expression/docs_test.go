package expression

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// docs is the page for users. `go test ./pipeline/core/expression -update` writes it.
const docs = "../../../docs/reference/expressions.md"

func TestDocsAreCurrent(t *testing.T) {
	intro, err := os.ReadFile("testdata/expressions.md.tmpl")
	if err != nil {
		t.Fatal(err)
	}
	var table strings.Builder
	table.WriteString("| Function | Result |\n|---|---|\n")
	for _, s := range Scalars() {
		fmt.Fprintf(&table, "| `%s` | %s |\n", s.Signature, resultCell(s))
	}
	text := strings.Replace(string(intro), "{{functions}}\n", table.String(), 1)
	if *update {
		if err := os.WriteFile(docs, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(docs); err != nil || string(got) != text {
		t.Errorf("docs/reference/expressions.md is not current (%v): go test ./pipeline/core/expression -update", err)
	}
}

var codeOrWord = regexp.MustCompile("`[^`]*`|\\w+")

// resultCell returns the description of s with a sentence for each clause, and the argument names formatted as code.
func resultCell(s Scalar) string {
	arguments := codeOrWord.FindAllString(s.Signature, -1)[1:]
	text := codeOrWord.ReplaceAllStringFunc(s.Doc, func(word string) string {
		if slices.Contains(arguments, word) {
			return "`" + word + "`"
		}
		return word
	})
	var sentences []string
	for clause := range strings.SplitSeq(text, "; ") {
		sentences = append(sentences, strings.ToUpper(clause[:1])+clause[1:]+".")
	}
	return strings.Join(sentences, " ")
}

// TestDocsExamples checks that every example on the page is an expression.
func TestDocsExamples(t *testing.T) {
	text, err := os.ReadFile(docs)
	if err != nil {
		t.Fatal(err)
	}
	_, block, _ := strings.Cut(string(text), "```\n")
	block, _, _ = strings.Cut(block, "```")
	for line := range strings.Lines(block) {
		example, _, _ := strings.Cut(line, "  #")
		if _, err := new(Parser).Parse(strings.TrimSpace(example)); err != nil {
			t.Errorf("%s: %v", example, err)
		}
	}
}

// TestDocsExamplesForText evaluates the table in the section "Taking text apart".
func TestDocsExamplesForText(t *testing.T) {
	text, err := os.ReadFile(docs)
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), "### Taking text apart")
	section, _, _ = strings.Cut(section, "###")
	if !strings.Contains(section, "[::1]:50759") {
		t.Error("the section does not show how word reads an IPv6 address with a port")
	}
	rows := regexp.MustCompile("(?m)^\\| `(.+)` \\| `(.+)` \\| `(.+)` \\|$").FindAllStringSubmatch(section, -1)
	if examples := strings.Count(section, "\n| `"); len(rows) != examples {
		t.Errorf("only %d of %d examples could be read", len(rows), examples)
	}
	for _, row := range rows {
		if got := evaluateOnText(t, row[1], []byte(row[2]), 0, Options{}); got != row[3] {
			t.Errorf("%s of %s is %s, but the page says %s", row[1], row[2], got, row[3])
		}
	}
}
