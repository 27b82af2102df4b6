package planner_test

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/spec"
	"github.com/rogpeppe/go-internal/txtar"
)

var Update = flag.Bool("update", false, "rewrite testdata/mistakes.txtar")

// Style is a way to write a text in a spec.
type Style struct {
	Name string
	File string
	Text func(place, expr string) string
}

var Styles = []Style{
	{"yaml plain", "a.yaml", InYAML(func(e, _ string) string { return e })},
	{"yaml single quotes", "a.yaml", InYAML(func(e, _ string) string { return "'" + strings.ReplaceAll(e, "'", "''") + "'" })},
	{"yaml double quotes", "a.yaml", InYAML(func(e, _ string) string { return strconv.Quote(e) })},
	{"yaml block", "a.yaml", InYAML(func(e, indent string) string { return "|-\n" + indent + e })},
	{"yaml folded block", "a.yaml", InYAML(func(e, indent string) string { return ">-\n" + indent + e })},
	{"cue", "a.cue", InCUE(func(e string) string { return strconv.Quote(e) })},
	{"cue raw", "a.cue", InCUE(func(e string) string { return `#"` + e + `"#` })},
	{"cue lines", "a.cue", InCUE(func(e string) string { return "\"\"\"\n\t\t" + strings.ReplaceAll(e, `\`, `\\`) + "\n\t\t\"\"\"" })},
}

// InYAML writes a spec whose expression is at place: where, derive.x or aggregates.x.
func InYAML(quote func(expr, indent string) string) func(place, expr string) string {
	return func(place, expr string) string {
		in, name, _ := strings.Cut(place, ".")
		head := "pipelines:\n  p:\n    window: 1s\n    operations: [mean]\n"
		switch in {
		case "aggregates":
			return head + "    source: mount\n    aggregates:\n      " + name + ": " + quote(expr, "        ") + "\n"
		case "derive":
			return head + "    source:\n      topics: [mount]\n      derive:\n        " + name + ": " + quote(expr, "          ") + "\n"
		}
		return head + "    source:\n      topics: [mount]\n      where: " + quote(expr, "        ") + "\n"
	}
}

func InCUE(quote func(expr string) string) func(place, expr string) string {
	return func(place, expr string) string {
		in, name, _ := strings.Cut(place, ".")
		head := "pipelines: p: {\n\twindow: \"1s\", operations: [\"mean\"]\n"
		switch in {
		case "aggregates":
			return head + "\tsource: \"mount\"\n\taggregates: " + name + ": " + quote(expr) + "\n}\n"
		case "derive":
			return head + "\tsource: {topics: [\"mount\"], derive: " + name + ": " + quote(expr) + "}\n}\n"
		}
		return head + "\tsource: {topics: [\"mount\"], where: " + quote(expr) + "}\n}\n"
	}
}

// Writable reports whether a style can hold a text as it is.
func (s Style) Writable(expr string) bool {
	switch s.Name {
	case "yaml plain":
		return expr != "" && !strings.ContainsAny(expr[:1], `'"{[&*!|>%@#-?:`+"`") && !strings.Contains(expr, ": ") && !strings.Contains(expr, " #") && strings.TrimSpace(expr) == expr
	case "yaml block", "yaml folded block", "cue lines":
		return strings.TrimSpace(expr) == expr && expr != ""
	case "cue raw":
		return !strings.ContainsAny(expr, "\"\\")
	}
	return true
}

// Mistakes are the errors that Compile reports for a spec.
func Mistakes(t *testing.T, s Style, place, expr string) spec.Errors {
	t.Helper()
	if err := os.WriteFile(s.File, []byte(s.Text(place, expr)), 0o644); err != nil {
		t.Fatal(err)
	}
	loaded, err := spec.Load([]string{s.File}, spec.Options{})
	if err == nil {
		_, err = planner.Compile(loaded.Pipelines[0], planner.Options{})
	}
	var all spec.Errors
	if !errors.As(err, &all) {
		t.Fatalf("%s of %q in %s: %v", place, expr, s.Name, err)
	}
	return all
}

// Compile reports every wrong expression with its place in the user's own file, whatever
// language and quotes the expression is written in. The golden text shows one of these styles.
// In all of them the message is the same, and the place holds the same character.
func TestMistakes(t *testing.T) {
	golden, err := filepath.Abs("testdata/mistakes.txtar")
	if err != nil {
		t.Fatal(err)
	}
	archive, err := txtar.ParseFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	for i := range archive.Files {
		f := &archive.Files[i]
		place, _, _ := strings.Cut(f.Name, " ")
		expr, want, _ := strings.Cut(string(f.Data), "\n")
		shown := Styles[i%len(Styles)]
		if !shown.Writable(expr) {
			shown = Styles[1]
		}
		first := Mistakes(t, shown, place, expr)
		if got := first.Error() + "\n"; *Update {
			f.Data = []byte(expr + "\n" + got)
		} else if got != want {
			t.Errorf("%s: %s\ngot\n%s\nwant\n%s", place, expr, got, want)
		}
		for _, s := range compared(i) {
			if !s.Writable(expr) {
				continue
			}
			all := Mistakes(t, s, place, expr)
			if len(all) != len(first) {
				t.Errorf("%s in %s: %d mistakes, not %d: %v", expr, s.Name, len(all), len(first), all)
				continue
			}
			for k := range all {
				if inAnySyntax(all[k]) != inAnySyntax(first[k]) || all[k].Path != first[k].Path {
					t.Errorf("%s in %s: %v, not %v", expr, s.Name, all[k], first[k])
				}
				if a, b := Held(t, s, place, expr, all[k].Pos), Held(t, shown, place, expr, first[k].Pos); a != b {
					t.Errorf("%s in %s: the place %v holds %q, in %s %v %q", expr, s.Name, all[k].Pos, a, shown.Name, first[k].Pos, b)
				}
			}
		}
	}
	if *Update {
		if err := os.WriteFile(golden, txtar.Format(archive), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if n := len(archive.Files); n < 60 {
		t.Errorf("there are %d wrong expressions, want 60", n)
	}
}

// inAnySyntax returns a message with its advice as data, because the text to paste is in the syntax of the file.
func inAnySyntax(e spec.Error) string {
	if e.Advice().IsZero() {
		return e.Msg
	}
	return strings.Replace(e.Msg, e.Advice().String(), fmt.Sprint(e.Advice().Edits), 1)
}

// compared gives the styles in which expression i is written. By default it is one for every fourth, and the
// styles take turns. At full size it is all of them.
func compared(i int) []Style {
	if testsize.Long() {
		return Styles
	}
	if i%4 != 0 {
		return nil
	}
	next := (i + 1 + i/len(Styles)) % len(Styles)
	return Styles[next : next+1]
}

// Held is the character at a place, or "end" after the expression's last character.
func Held(t *testing.T, s Style, place, expr string, pos spec.Position) string {
	t.Helper()
	lines := strings.Split(s.Text(place, expr), "\n")
	if pos.Line < 1 || pos.Line > len(lines) {
		return fmt.Sprintf("no line %d", pos.Line)
	}
	line := []rune(lines[pos.Line-1])
	if pos.Column > len(line) || strings.ContainsRune("'\"#}", line[pos.Column-1]) && !strings.ContainsRune(expr, line[pos.Column-1]) {
		return "end"
	}
	if c := string(line[pos.Column-1]); c != `\` || pos.Column == len(line) {
		return c
	}
	return string(line[pos.Column]) // escaped
}
