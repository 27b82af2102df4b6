//go:build unix

package main

// This file checks docs/reference/exceptions.md#combining-features against aggrun vet. It builds a spec for every pair of
// features, and for each of the further rules that the page lists.

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const combinationsPage = "docs/reference/exceptions.md"

// plainPipeline has none of the features. It gets a window size unless a feature chooses another kind of window.
const plainPipeline = `{"source": {"topics": "in", "format": "json"}, "group_by": ["device"], "window": {},
	"aggregates": {"total": "sum(x)"}, "sink": {"topic": "out"}}`

// featureSettings has what each feature adds to plainPipeline.
var featureSettings = map[string]string{
	"Hopping windows":       `{"window": {"advance": "30m"}}`,
	"Calendar windows":      `{"window": {"timezone": "Europe/Berlin"}}`,
	"Sessions":              `{"window": {"session": "5m"}}`,
	"Spans":                 `{"window": {"from": "batches", "start": "began", "end": "ended"}}`,
	"Rollups":               `{"rollups": ["1d"]}`,
	"Empty windows":         `{"window": {"empty": true}}`,
	"Counters and gauges":   `{"aggregates": {"used": "increase(x)"}}`,
	"Partial results":       `{"updates": {"every": "1m"}}`,
	"Revisions":             `{"updates": {"revise": "1h"}}`,
	"Alerts":                `{"having": "count > 3"}`,
	"Rankings":              `{"top": {"n": 3, "by": "total"}}`,
	"Deduplication":         `{"source": {"unique": "id"}}`,
	"Lookup tables":         `{"source": {"lookup": {"meter": {"file": "meters.csv", "key": "device"}}}, "group_by": ["meter.site"]}`,
	"Lists":                 `{"aggregates": {"values": "collect_list(x, 10)"}}`,
	"Several sources":       `{"sources": [{"topics": "other", "format": "json"}]}`,
	"Shards by partition":   `{"shard": "partition", "group_by": ["$partition"]}`,
	"Line protocol results": `{"sink": {"format": "influx"}}`,
	"Export":                `{"export": "results"}`,
}

// refusalMessages has a part of what vet says for each numbered item of the page.
var refusalMessages = map[string]string{
	"1":  "windows with a time zone cannot overlap",
	"2":  "cannot be used with window.session",
	"3":  "cannot be used with window.from",
	"4":  "cannot be combined into longer windows",
	"5":  "a session always has at least one record",
	"6":  "an open session has no end time yet",
	"7":  "records are held until their window is declared",
	"8":  "a late record would also change later windows",
	"9":  "a result that no longer qualifies",
	"10": "a result that no longer qualifies",
	"11": "a window has only one result to rank",
	"12": "no worker sees all results of a window",
	"13": "all records of a group must be in one topic",
	"14": "line protocol has no arrays",
	"15": "cannot read results in line protocol",
}

// TestCombinations checks every pair of features. A pair that the page does not list has to be accepted.
func TestCombinations(t *testing.T) {
	t.Parallel()
	refused := refusedPairs(t, documentPage(t, combinationsPage).Text)
	features := slices.Sorted(maps.Keys(featureSettings))
	for i, a := range features {
		for _, b := range features[:i] {
			refusal := vetCombined(t, featureSettings[a], featureSettings[b])
			number, isListed := refused[[2]string{a, b}]
			switch {
			case !isListed && refusal != "":
				t.Errorf("%s with %s: the page does not list the pair, but vet says %q", a, b, refusal)
			case isListed && !strings.Contains(refusal, refusalMessages[number]):
				t.Errorf("%s with %s: the page gives the reason %s, but vet says %q", a, b, number, refusal)
			}
		}
	}
}

var (
	numberedItems = regexp.MustCompile(`(?m)^(\d+)\. (.*)$`)
	boldFeatures  = regexp.MustCompile(`\*\*([^*]+)\*\*`)
)

// refusedPairs returns the number of the item that refuses each pair of features, in both orders. An item names its
// features in bold, and says that the first cannot be combined with any of the others.
func refusedPairs(t *testing.T, page string) map[[2]string]string {
	t.Helper()
	_, section, _ := strings.Cut(page, "\n## Combining features\n")
	items := numberedItems.FindAllStringSubmatch(section, -1)
	if len(items) != len(refusalMessages) {
		t.Fatalf("%s has %d refusals, but the test knows %d", combinationsPage, len(items), len(refusalMessages))
	}
	refused := map[[2]string]string{}
	for _, item := range items {
		number, text := item[1], item[2]
		var features []string
		for _, bold := range boldFeatures.FindAllStringSubmatch(text, -1) {
			feature := strings.ToUpper(bold[1][:1]) + bold[1][1:]
			if featureSettings[feature] == "" {
				t.Fatalf("item %s names the unknown feature %q", number, feature)
			}
			features = append(features, feature)
		}
		if len(features) < 2 || refusalMessages[number] == "" {
			t.Fatalf("item %s has an unknown number, or names no pair of features", number)
		}
		for _, other := range features[1:] {
			refused[[2]string{features[0], other}] = number
			refused[[2]string{other, features[0]}] = number
		}
	}
	return refused
}

// furtherRules has a case for each rule below the list: a phrase of the page, features that go together, the settings
// with which they do not, and a part of what vet then says.
var furtherRules = []struct {
	phrase   string
	features []string
	settings string
	message  string
}{
	{"cannot become false again", []string{"Alerts", "Partial results"},
		`{"having": "total > 3"}`, "the condition must stay true"},
	{"`unique.within` must be at least", []string{"Deduplication", "Revisions"},
		`{"source": {"unique": {"by": "id", "within": "1m"}}}`, "shorter than updates.revise"},
	{"`unique` cannot use", []string{"Deduplication", "Lookup tables"},
		`{"source": {"unique": "meter.site"}}`, "deduplication cannot depend on a lookup table"},
	{"has to be in `group_by` or `series`", []string{"Counters and gauges", "Lookup tables"},
		`{"source": {"lookup": {"meter": {"key": {"device": "serial"}}}}}`, "needs to tell series apart"},
	{"cannot be used in `where`", []string{"Counters and gauges", "Lookup tables"},
		`{"source": {"lookup": {"meter": {"file": "dated.csv", "since": "since"}}, "where": "meter.site == 'mill'"}}`,
		"where cannot use the lookup"},
	{"cannot supply the groups", []string{"Counters and gauges", "Lookup tables", "Sessions"},
		`{"source": {"lookup": {"meter": {"file": "dated.csv", "since": "since"}}}}`, "would count it in both"},
	{"`baseline: zero`", []string{"Counters and gauges", "Spans"},
		`{"baseline": "zero"}`, "keeps no series state"},
	{"sessions take no `max_gap`", []string{"Counters and gauges", "Sessions"},
		`{"max_gap": "1h"}`, "already sets the gap"},
	{"cannot refer to a list", []string{"Lists", "Rankings"},
		`{"top": {"by": "values"}}`, "is a list"},
	{"every partition would write", []string{"Spans", "Shards by partition"},
		`{"window": {"empty": true}}`, "would write an empty result"},
	{"`sink.timestamps`", []string{"Line protocol results"},
		`{"sink": {"timestamps": true}}`, "a line has only one timestamp"},
}

// TestFurtherCombinations checks the rules that depend on more than the choice of two features.
func TestFurtherCombinations(t *testing.T) {
	t.Parallel()
	page := documentPage(t, combinationsPage)
	for _, rule := range furtherRules {
		if !strings.Contains(page.Text, rule.phrase) {
			t.Errorf("the page does not say %q", rule.phrase)
		}
		var settings []string
		for _, feature := range rule.features {
			settings = append(settings, featureSettings[feature])
		}
		if refusal := vetCombined(t, settings...); refusal != "" {
			t.Errorf("%q: vet says %q", rule.features, refusal)
		}
		settings = append(settings, rule.settings)
		if refusal := vetCombined(t, settings...); !strings.Contains(refusal, rule.message) {
			t.Errorf("%q with %s: vet says %q, want %q", rule.features, rule.settings, refusal, rule.message)
		}
	}
}

// vetCombined adds settings to plainPipeline, and returns why vet refuses the spec, or "" if vet accepts it.
func vetCombined(t *testing.T, settings ...string) string {
	t.Helper()
	combined := map[string]any{}
	for _, text := range slices.Concat([]string{plainPipeline}, settings) {
		var added map[string]any
		if err := json.Unmarshal([]byte(text), &added); err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		addSettings(combined, added)
	}
	if window, _ := combined["window"].(map[string]any); window["session"] == nil && window["from"] == nil {
		window["size"] = "1h"
	}
	if others, hasSeveral := combined["sources"].([]any); hasSeveral {
		// Every source has to supply the groups, so the other one gets the same settings as the first.
		second := map[string]any{}
		first, _ := combined["source"].(map[string]any)
		other, _ := others[0].(map[string]any)
		addSettings(second, first)
		addSettings(second, other)
		combined["sources"] = []any{first, second}
		delete(combined, "source")
	}
	text, err := json.Marshal(combined)
	if err != nil {
		t.Fatal(err)
	}
	folder := t.TempDir()
	for name, content := range map[string]string{
		"spec.json":  fmt.Sprintf(`{"databases": {"main": {"postgres": {"env": "DATABASE_URL"}}}, "pipelines": {"p": %s}}`, text),
		"meters.csv": "device,site\na,mill\n",
		"dated.csv":  "device,since,site\na,2026-01-01,mill\n",
	} {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var out buffer
	code := execute(t.Context(), []string{"vet", "-f", filepath.Join(folder, "spec.json")}, streams{out: &out, err: &out, env: unset})
	if code == 0 {
		return ""
	}
	return fmt.Sprintf("exit code %d: %s", code, out.String())
}

// addSettings merges mappings, joins lists, and replaces any other value.
func addSettings(settings, added map[string]any) {
	for name, value := range added {
		switch value := value.(type) {
		case map[string]any:
			inner, isMapping := settings[name].(map[string]any)
			if !isMapping {
				inner = map[string]any{}
				settings[name] = inner
			}
			addSettings(inner, value)
		case []any:
			before, _ := settings[name].([]any)
			settings[name] = slices.Concat(before, value)
		default:
			settings[name] = value
		}
	}
}
