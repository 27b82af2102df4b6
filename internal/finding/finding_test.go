package finding

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/spec"
)

var update = flag.Bool("update", false, "write docs/reference/findings.md")

func TestTable(t *testing.T) {
	name := regexp.MustCompile(`^[a-z]+(-[a-z]+)*$`)
	seen := map[Code]bool{}
	for _, k := range Kinds() {
		if !name.MatchString(string(k.Code)) || seen[k.Code] {
			t.Errorf("the code %q is malformed, or has two rows", k.Code)
		}
		if !strings.HasSuffix(k.Meaning, ".") || !strings.HasSuffix(k.Action, ".") {
			t.Errorf("%s: its meaning and its action must be sentences", k.Code)
		}
		if k.Title == "" || strings.HasSuffix(k.Title, ".") {
			t.Errorf("%s: its title must be a headline without a full stop", k.Code)
		}
		seen[k.Code] = true
	}
}

func TestSort(t *testing.T) {
	at := func(f Finding, line int) Finding {
		f.Pos = spec.Position{File: "a.yaml", Line: line, Column: 3}
		return f
	}
	got := fmt.Sprint(Sort([]Finding{
		at(New(WindowChanged, "b"), 2), at(New(InvalidSpec, "c"), 9), New(WindowChanged, "a"), at(New(WindowChanged, "b"), 2),
	}))
	want := "[a.yaml:9:3: error[invalid-spec]: c warning[window-changed]: a a.yaml:2:3: warning[window-changed]: b]"
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

const introduction = `# Findings

<!-- Generated from internal/finding by: go test ./internal/finding -update -->

Each finding of 'aggrun plan' has a position, a severity and a code:

'''
pipelines/dome.yaml:6:13: warning[window-changed]: dome: The window changes, so dome-stats will hold windows of 2s and windows of 5s. To keep them apart, add a second pipeline with its own sink.
'''

| severity | means | 'plan' exits with |
|---|---|---|
| error | the deploy would be refused, or would lose or duplicate results | 1 |
| warning | the deploy works, but perhaps not as intended | 0, or 1 under '--strict' |
| note | worth knowing | 0 |

'--allow CODE' accepts a finding that is intended, and '--allow CODE:PIPELINE' accepts it for one pipeline. It changes only the exit code of 'plan': what startup refuses is still refused. Codes are stable; messages may improve.

A setting in a message has the syntax of your file. Paste it where the message says, in place of that key if it is there. With '--format json', such a finding has 'advice': its 'edits' have a 'path' below the pipeline and a 'value' or 'remove', and its 'lines' have the text to paste.
`

func TestReference(t *testing.T) {
	const path = "../../docs/reference/findings.md"
	want := strings.ReplaceAll(introduction, "'", "`") +
		section("The spec and its cluster", "`aggrun run` makes the same checks at startup.", startup) +
		section("Changes and recent records", "`aggrun plan` reports these. A worker also reports `bad-records` and `late-records`.", changes) +
		section("Counters and gauges", "`aggrun plan` looks for these in recent records. `run` and `eval` watch up to 1,000 series, and warn once. The [guide](../guides/counters-and-gauges.md) explains each.", series) +
		section("Running pipelines", "A worker reports these as [problems](../operations/monitoring.md#problems). "+
			"`aggrun plan` also finds `field-type-changed`, and some others that recent records show.",
			slices.Concat(running, stalls, decoding, membership))
	if *update {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(path); err != nil || string(got) != want {
		t.Errorf("%s is out of date (%v): run go test ./internal/finding -update", path, err)
	}
}

func section(title, text string, kinds []Kind) string {
	var b strings.Builder
	fmt.Fprintf(&b, "\n## %s\n\n%s\n\n| code | severity | meaning | what to do |\n|---|---|---|---|\n", title, text)
	for _, k := range kinds {
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", k.Code, k.Severity, k.Meaning, k.Action)
	}
	return b.String()
}
