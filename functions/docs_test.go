package functions

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write docs/reference/functions.md")

// docs is the page for users. `go test ./functions -update` writes it.
const docs = "../docs/reference/functions.md"

func TestDocsAreCurrent(t *testing.T) {
	template, err := os.ReadFile("testdata/functions.md.tmpl")
	if err != nil {
		t.Fatal(err)
	}
	text := strings.Replace(string(template), "{{functions}}", tables(), 1)
	if *update {
		if err := os.WriteFile(docs, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(docs); err != nil || string(got) != text {
		t.Errorf("docs/reference/functions.md is not what the table says (%v): go test ./functions -update", err)
	}
}

// tables returns a section for each family of functions.
func tables() string {
	var b strings.Builder
	for _, family := range Families() {
		fmt.Fprintf(&b, "\n## %s\n\n| Function | Result | Definition | Example |\n|---|---|---|---|\n", sentence(family.Name))
		for _, f := range family.Functions {
			fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", f.Signature(), prose(f.Doc), definitionCell(f), exampleCell(f))
		}
		writeNotes(&b, family.Functions)
	}
	return b.String()
}

// codeInProse matches text that is already in backticks, and the calls, quoted constants and names that should be.
var codeInProse = regexp.MustCompile("`[^`]*`" + `|\w+\(x?\)|"\w+"|\b(x|y|p|r[678]|max_gap)\b`)

// prose converts text that was written for the terminal to Markdown, with a sentence for each clause.
func prose(text string) string {
	text = codeInProse.ReplaceAllStringFunc(text, func(code string) string {
		return "`" + strings.Trim(code, "`") + "`"
	})
	var sentences []string
	for clause := range strings.SplitSeq(text, "; ") {
		sentences = append(sentences, sentence(clause)+".")
	}
	return strings.Join(sentences, " ")
}

// definitionCell returns the definition of f. A definition in words marks its formulas with backticks, so one without
// any backticks is a bare formula.
func definitionCell(f Function) string {
	definition := strings.TrimSuffix(f.Formula, sorted)
	if strings.Contains(definition, "`") {
		return prose(definition)
	}
	return "`" + definition + "`"
}

// exampleParts captures the call, the values, the window's start and end, and the result of an example.
var exampleParts = regexp.MustCompile(`^(.+\)) of (.*?)(?:(?: in )?the window from (\d+) s to (\d+) s)? is (.+)$`)

// exampleCell returns the example of f with a line for each input, followed by the call and its result.
func exampleCell(f Function) string {
	parts := exampleParts.FindStringSubmatch(f.Example)
	lines := exampleInputs(parts[2])
	if parts[3] != "" {
		lines = append(lines, fmt.Sprintf("Window: %s–%s s", parts[3], parts[4]))
	}
	lines = append(lines, fmt.Sprintf("`%s` returns %s.", parts[1], parts[5]))
	return strings.Join(lines, "<br>")
}

// exampleInputs turns values such as "3 at 7 s, 1 at 5 s" or "10 with 3, 20 with 1" into a list for each variable.
func exampleInputs(values string) (lines []string) {
	columns := map[string][]string{}
	for value := range strings.SplitSeq(values, ", ") {
		value, seconds, _ := strings.Cut(strings.TrimSuffix(value, " s"), " at ")
		x, y, _ := strings.Cut(value, " with ")
		columns["x"] = append(columns["x"], x)
		columns["y"] = append(columns["y"], y)
		columns["t"] = append(columns["t"], seconds)
	}
	for _, name := range []string{"x", "y", "t"} {
		if column := columns[name]; column[0] != "" {
			lines = append(lines, fmt.Sprintf("`%s = [%s]`", name, strings.Join(column, ", ")))
		}
	}
	return lines
}

// writeNotes writes each note once, as a paragraph that names all the functions that it is about.
func writeNotes(b *strings.Builder, family []Function) {
	var order []string
	names := map[string][]string{}
	for _, f := range family {
		for _, note := range notes(f) {
			if names[note] == nil {
				order = append(order, note)
			}
			names[note] = append(names[note], "`"+f.Name+"`")
		}
	}
	for _, note := range order {
		subject := sentenceList(names[note])
		ending := ""
		switch len(names[note]) {
		case 1:
			ending = "s"
		case len(family):
			subject = "these functions"
		}
		text := strings.NewReplacer("{names}", subject, "{s}", ending).Replace(note)
		fmt.Fprintf(b, "\n%s\n", prose(text))
	}
}

// notes returns the ways in which f differs from the general rules. In a note, {names} stands for the functions that
// share it, and {s} for the verb ending that is needed if there is only one.
func notes(f Function) (all []string) {
	if strings.HasSuffix(f.Formula, sorted) {
		all = append(all, "the definitions of {names} assume that the values are sorted, so that `x[1]` is the smallest")
	}
	if strings.Contains(f.Takes.String(), "strings") {
		all = append(all, "{names} also work{s} when x is a string or a boolean")
	}
	if f.Takes == NumberAndCondition {
		all = append(all, "when you use {names}, "+f.Takes.Missing())
	}
	for _, p := range f.Params {
		all = append(all, "the `"+p.Name+"` parameter of {names} is "+p.Doc+". It must be "+p.Want)
	}
	if f.Empty != noneOfNone && f.Empty != ofAnyWindow {
		all = append(all, emptyNote(f.Empty))
	}
	return all
}

// emptyNote turns a function's Empty text, which is either a result or a full clause, into a note.
func emptyNote(text string) string {
	if strings.HasPrefix(text, "0 ") || strings.HasPrefix(text, "no value ") {
		return "{names} return{s} " + strings.NewReplacer("no value ", "null ", " 2 values", " two values").Replace(text)
	}
	return "when you use {names}, " + text
}

// sentenceList joins names as in "a, b and c".
func sentenceList(names []string) string {
	last := len(names) - 1
	if last == 0 {
		return names[0]
	}
	return strings.Join(names[:last], ", ") + " and " + names[last]
}

func sentence(text string) string { return strings.ToUpper(text[:1]) + text[1:] }
