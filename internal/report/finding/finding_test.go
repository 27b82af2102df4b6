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

<!-- Generated from internal/report/finding by: go test ./internal/report/finding -update -->

When aggrun notices something wrong with a spec, a cluster or a running pipeline, it reports a finding. To see what its code means and what to do about it, search this page or run 'aggrun help CODE'. You can rely on the codes in scripts and alerts, because they are part of [what a release promises](../operations/upgrading.md#what-a-release-promises), but the wording of messages may change.

'aggrun plan' prints each finding with its position in the spec, its severity and its code:

'''
pipelines/dome.yaml:6:13: warning[window-changed]: dome: The window is changing, so dome-stats will hold windows of 2s and windows of 5s. To keep them apart, add a second pipeline with its own sink.
'''

| Severity | Meaning | Exit code of 'plan' |
|---|---|---|
| error | The deployment would be rejected, or would lose or duplicate results. | 1 |
| warning | The deployment would work, but perhaps not as you intend. | 0, or 1 with '--strict' |
| note | The finding is purely informational. | 0 |

Where the tables below give several severities for a code, the first is the usual one, and the meaning says when the others apply. In addition, three rules lower the severity of many codes:

- 'plan' reports a warning as a note if the deployed version has it too, so that an old warning does not fail every pull request. This does not apply to 'results-short-lived', 'results-compacted', 'results-refused' and 'field-type-changed', or to 'field-not-seen' if the records have a similar name.
- An error that concerns a single source topic is a warning if the pipeline can skip that topic and read the others.
- When open windows are going to carry a [warning on their results](../concepts/guarantees.md#warnings), 'plan' and the log announce this in a note with the same code.

If a finding describes something intentional, accept it with '--allow CODE', or with '--allow CODE:PIPELINE' for a single pipeline. This changes only the exit code of 'plan', so a worker still rejects a spec that fails its startup checks.

When a message suggests a setting, it uses the syntax of your spec file. You can paste the setting at the location given in the message, replacing the existing key if there is one. With '--format json', the suggestion is in the 'advice' field, where 'lines' holds the text to paste and 'edits' describes the change for tools. Each edit has a 'path' relative to the pipeline, and either a 'value' or a 'remove' field.
`

func TestReference(t *testing.T) {
	const path = "../../../docs/reference/findings.md"
	want := strings.ReplaceAll(introduction, "'", "`") +
		section("The spec and its cluster", "`aggrun plan` performs these checks, and `aggrun run` repeats them at startup.", startup) +
		section("Changes and recent records", "`aggrun plan` reports these findings when it examines a change and tries the spec on recent records. A worker also reports `bad-records`, `late-records` and `field-in-use`.", changes) +
		section("Plans with an export", "`aggrun plan` reports these findings for a pipeline with an `export`. It also reports `export-blocked` if it can tell that a table could not be written.", exportPlan) +
		section("Counters and gauges", "`aggrun plan` looks for these symptoms in recent records. `run` and `eval` monitor up to 1,000 series and warn only once. A window with a negative increase is noticed in all series. See [Counters and gauges](../guides/counters-and-gauges.md) for background information.", series) +
		section("Running pipelines", "A worker reports these findings as [problems](../operations/monitoring.md#problems). "+
			"`aggrun plan` can also detect some of them, such as `field-type-changed`, in recent records.",
			slices.Concat(running, stalls, decoding, membership, export))
	for _, k := range Kinds() {
		if !strings.Contains(want, "\n| `"+string(k.Code)+"` |") {
			t.Errorf("no section of the reference has %s", k.Code)
		}
	}
	if *update {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(path); err != nil || string(got) != want {
		t.Errorf("%s is out of date (%v): run go test ./internal/report/finding -update", path, err)
	}
}

func section(title, text string, kinds []Kind) string {
	var b strings.Builder
	fmt.Fprintf(&b, "\n## %s\n\n%s\n\n| Code | Severity | Meaning | What to do |\n|---|---|---|---|\n", title, text)
	for _, k := range kinds {
		severities, meaning := describe(k)
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", k.Code, severities, meaning, strings.ReplaceAll(k.Action, "\n", " "))
	}
	return b.String()
}

// TestResultWarningsInReference compares the rows of the two tables of warnings. The rest of their page is written by hand.
func TestResultWarningsInReference(t *testing.T) {
	const path = "../../../docs/reference/exceptions.md"
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	const head = "| Code | Why the result may be wrong | What to do |\n|---|---|---|\n"
	parts := regexp.MustCompile(regexp.QuoteMeta(head)+`(?:\|.*\n)*`).Split(string(page), -1)
	tables := [][]resultWarning{warningsFromRecords, warningsFromStarts}
	if len(parts) != len(tables)+1 {
		t.Fatalf("%s has %d tables of warnings, want %d", path, len(parts)-1, len(tables))
	}
	var want strings.Builder
	want.WriteString(parts[0])
	for i, rows := range tables {
		want.WriteString(head)
		for _, w := range rows {
			fmt.Fprintf(&want, "| `%s` | %s | %s |\n", w.code, w.why, w.action)
		}
		want.WriteString(parts[i+1])
	}
	if *update {
		if err := os.WriteFile(path, []byte(want.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if string(page) != want.String() {
		t.Errorf("%s is out of date: run go test ./internal/report/finding -update", path)
	}
}
