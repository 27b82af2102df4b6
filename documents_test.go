package aggrun_test

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/aggrun/aggrun/internal/tools/documents"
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

// TestAddressesLead checks the pages and headings that the code and the deployment files name.
func TestAddressesLead(t *testing.T) {
	exists := map[string]bool{}
	for _, p := range pages(t) {
		exists[p.Path] = true
		for _, heading := range headingsOf(p) {
			exists[p.Path+"#"+heading] = true
		}
	}
	for _, file := range sourceFiles(t) {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, address := range addresses.FindAllString(string(text), -1) {
			if !exists[address] {
				t.Errorf("%s names %s, which is not there", file, address)
			}
		}
	}
}

var addresses = regexp.MustCompile(`docs/[\w/-]+\.md(#[\w-]+)?`)

// sourceFiles returns the Go, CUE and deployment files, which is where messages and comments name pages.
func sourceFiles(t *testing.T) (files []string) {
	t.Helper()
	err := filepath.WalkDir(".", func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && file != "." && strings.HasPrefix(entry.Name(), "."):
			return filepath.SkipDir
		case entry.IsDir():
		case strings.HasSuffix(file, ".go"), strings.HasSuffix(file, ".cue"), strings.HasPrefix(file, "deploy"):
			files = append(files, file)
		}
		return nil
	})
	if err != nil || len(files) < 100 {
		t.Fatalf("%d files, %v", len(files), err)
	}
	return files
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

var inlineSettings = regexp.MustCompile("`([\\w.]+: [{\\[][^`\n]*)`")

// TestInlineSettings checks that the settings within sentences, such as `window: {size: 1h}`, can be pasted into YAML.
// An expression between braces often needs quotes.
func TestInlineSettings(t *testing.T) {
	found := 0
	for _, p := range pages(t) {
		for _, setting := range inlineSettings.FindAllStringSubmatch(p.Text, -1) {
			if strings.Contains(setting[1], "[string]:") { // This is a pattern constraint of CUE.
				continue
			}
			found++
			if err := yaml.Unmarshal([]byte(setting[1]), new(yaml.Node)); err != nil {
				t.Errorf("%s: %s: %v", p.Path, setting[1], err)
			}
		}
	}
	if found < 20 {
		t.Errorf("%d settings", found)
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
					t.Errorf("%s:%d: nothing runs %q: add the page to Played in internal/tools/documents/places.go, or to Elsewhere where the command runs", p.Path, b.Line, command)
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
