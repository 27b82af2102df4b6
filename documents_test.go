package aggrun_test

import (
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/documents"
)

func pages(t *testing.T) []documents.Page {
	t.Helper()
	found, err := documents.Pages(".")
	if err != nil || len(found) < 10 {
		t.Fatalf("%d pages, %v", len(found), err)
	}
	return found
}

var links = regexp.MustCompile(`\]\(([^()\s]+)\)`)

// TestLinks checks that what the documents link to is there, headings included.
func TestLinks(t *testing.T) {
	headings := map[string][]string{}
	for _, p := range pages(t) {
		headings[p.Path] = headingsOf(p)
	}
	for _, p := range pages(t) {
		for _, link := range links.FindAllStringSubmatch(p.Prose(), -1) {
			if strings.Contains(link[1], "://") {
				continue
			}
			to, heading, _ := strings.Cut(link[1], "#")
			if to = path.Join(path.Dir(p.Path), to); strings.HasPrefix(link[1], "#") {
				to = p.Path
			}
			if _, err := os.Stat(to); err != nil {
				t.Errorf("%s links to %s, which is not there", p.Path, link[1])
				continue
			}
			if heading != "" && !slices.Contains(headings[to], heading) {
				t.Errorf("%s links to %s, which is not among the headings of %s", p.Path, link[1], to)
			}
		}
	}
}

var unspoken = regexp.MustCompile(`[^\p{L}\p{N} _-]`)

// headingsOf returns the headings of a page as links write them.
func headingsOf(p documents.Page) (all []string) {
	for line := range strings.Lines(p.Text) {
		if title := strings.TrimLeft(line, "#"); title != line && strings.HasPrefix(title, " ") {
			title = unspoken.ReplaceAllString(strings.ToLower(strings.TrimSpace(title)), "")
			all = append(all, strings.ReplaceAll(title, " ", "-"))
		}
	}
	return all
}

// TestReadmeLeads checks that README.md leads to the index of the manual, and that to every page under docs.
func TestReadmeLeads(t *testing.T) {
	const index = "docs/README.md"
	texts := map[string]string{}
	for _, p := range pages(t) {
		texts[p.Path] = p.Text
	}
	if !strings.Contains(texts["README.md"], "("+index+")") {
		t.Errorf("README.md does not link to %s", index)
	}
	for page := range texts {
		if inner, ok := strings.CutPrefix(page, "docs/"); ok && page != index && !strings.Contains(texts[index], "("+inner+")") {
			t.Errorf("%s does not link to %s", index, page)
		}
	}
}

// TestGoCodeRuns checks that the Go code in the documents is part of the example that go test runs.
func TestGoCodeRuns(t *testing.T) {
	example, err := os.ReadFile("pipeline/example_test.go")
	if err != nil {
		t.Fatal(err)
	}
	body := strings.ReplaceAll(string(example), "\n\t", "\n")
	for _, p := range pages(t) {
		for _, b := range p.Blocks() {
			if b.Kind == "go" && strings.HasPrefix(p.Path, "docs/") && !strings.Contains(body, b.Text) {
				t.Errorf("%s:%d: pipeline/example_test.go does not have this code", p.Path, b.Line)
			}
		}
	}
}

// TestMetricsExist checks that docs/reference/metrics.md has the metrics that other pages name.
func TestMetricsExist(t *testing.T) {
	all := pages(t)
	i := slices.IndexFunc(all, func(p documents.Page) bool { return p.Path == "docs/reference/metrics.md" })
	for _, p := range all {
		for _, metric := range regexp.MustCompile(`\baggrun_[a-z_]+\b`).FindAllString(p.Text, -1) {
			if !slices.Contains(documents.SQLNames, metric) && !strings.Contains(all[i].Text, "`"+metric+"`") {
				t.Errorf("%s names %s, which docs/reference/metrics.md does not have", p.Path, metric)
			}
		}
	}
}

// TestCommandsRun checks that each command in the documents is run by something.
func TestCommandsRun(t *testing.T) {
	used := map[string]bool{}
	for _, p := range pages(t) {
		for _, b := range p.Blocks() {
			if b.Kind == "" && strings.HasPrefix(b.Text, "aggrun ") {
				t.Errorf("%s:%d: begin a block of commands by ```sh", p.Path, b.Line)
			}
			for _, command := range b.Commands() {
				where, needs := documents.RunsIn(command), documents.Needs(command)
				used[where], used[needs] = true, true
				if where == "" && needs == "" && !strings.HasPrefix(command, "aggrun ") && !slices.Contains(documents.Played, p.Path) {
					t.Errorf("%s:%d: nothing runs %q: add the page to Played in internal/documents/places.go, or to Elsewhere where the command runs", p.Path, b.Line, command)
				}
			}
		}
	}
	for _, e := range documents.Elsewhere {
		if _, err := os.Stat(e.Where); err != nil || !used[e.Where] {
			t.Errorf("no document has %q, which %s is to run (%v)", e.Command, e.Where, err)
		}
	}
	for _, e := range documents.Unavailable {
		if !used[e.Needs] {
			t.Errorf("no document has %q, which needs %s", e.Command, e.Needs)
		}
	}
}
