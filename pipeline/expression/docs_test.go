package expression

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// docs is the page for users. `go test ./pipeline/expression -update` writes it.
const docs = "../../docs/reference/expressions.md"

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
		t.Errorf("docs/reference/expressions.md is not current (%v): go test ./pipeline/expression -update", err)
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
		if _, err := Parse(strings.TrimSpace(example)); err != nil {
			t.Errorf("%s: %v", example, err)
		}
	}
}
