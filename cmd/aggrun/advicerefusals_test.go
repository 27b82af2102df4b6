package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"
	"go.yaml.in/yaml/v3"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/spec"
)

// This file follows the advice of refusals, and checks that vet accepts the outcome.

// mended are refused settings of a pipeline, each with the advice that it must get in YAML.
var mended = map[string]string{
	"operations: quantile(0.95)":                  "`operations: [p95]`",
	"operations: [mean, quantile(x, 0.5), max]":   "`operations: [mean, p50, max]`",
	"operations: [p99, percentile(99), avg(x)]":   "`operations: [p99, mean]`",
	"operations: [quantile(0.999), quantile(1)]":  "`operations: [p999, max]`",
	"operations: [percentile(1), quantile(0.07)]": "`operations: [p1, p7]`",
	"operations: [quantile(0.5, 0.95)]":           "`operations: [p50, p95]`",
	"operations: percentile(x, 50, 90, 99)":       "`operations: [p50, p90, p99]`",
	"operations: avg, P95; p99.9":                 "`operations: [mean, p95, p999]`",
	"operations: [count(*), p90(x)]":              "`operations: [count, p90]`",

	"window: [1m, 1h]":                        "`window: 1m` and `rollups: [1h]`",
	"window: [1mo, 1s, 60s, 1m]":              "`window: 1s` and `rollups: [60s, 1mo]`",
	"window: 1m, 1h":                          "`window: 1m` and `rollups: [1h]`",
	"window: [1s]":                            "`window: 1s` in",
	"window: [1m, 1d]\nrollups: 1h":           "`rollups: [1h, 1d]`",
	"window: {size: [1h, 1d], timezone: UTC}": "`size: 1h` in the window, and `rollups: [1d]`",

	"aggregates: {a: mean(status & 4)}":              "mean(abs(floor(status / 4) % 2) * 4)",
	"aggregates: {a: count_if(4 & status)}":          "count_if(abs(floor(status / 4) % 2) == 1)",
	"aggregates: {a: count_if(status & 4)}":          "count_if(abs(floor(status / 4) % 2) == 1)",
	"source: {topics: a, where: status & 0x10}":      "abs(floor(status / 16) % 2) == 1",
	"source: {topics: a, where: (status & 6) == 6}":  "floor(status / 2) * 2 - floor(status / 8) * 8 == 6",
	"source: {topics: a, derive: {b: (s >> 3) & 1}}": "abs(floor(s / 8) % 2)",

	"source: {topics: a, derive: {d: 'x ?? y'}, missing: {d: [-1, 9.9e37, inf]}}": "(x ?? y) in [-1, 9.9e+37] ? nil : x ?? y",

	"source: {topics: a, fields: [x, 'w[0:2000]']}":                  "`fields: [x, 'w[:]']`",
	"source: {topics: a, fields: 'w[1..1024]'}":                      "`fields: ['w[:]']`",
	"source: {topics: a, fields: 'w[2:]'}\noperations: rate":         "`fields: ['w[0:8]']`",
	"source: {topics: a, exclude_fields: 'w[2:]'}":                   "`exclude_fields: ['w[0:8]']`",
	"source: {topics: a, fields: [x, $header.n]}":                    "`fields: [x, header_n]` and `derive: {header_n: 'number($header.n)'}`",
	"sources: [a, {topics: b, fields: ['w[0..3]', 'w[0:4]', $key]}]": "in sources[1]",
}

func TestRefusalsAdvise(t *testing.T) {
	for settings, want := range mended {
		errs := vetted(t, pasteInto(t, "yaml", pipelineWith(t, settings)))
		if !slices.ContainsFunc(errs, func(e spec.Error) bool { return strings.Contains(e.Advice().String(), want) }) {
			t.Errorf("%s: want the advice %s, got %v", settings, want, errs)
		}
	}
}

// ofListsOrWindow matches the path of an error about fields, operations or the window, and captures the setting.
var ofListsOrWindow = regexp.MustCompile(`^pipelines\.p\.(?:sources?(?:\[\d+\])?\.)?(fields|exclude_fields|operations|window|rollups)\b`)

// All advice that is data is pasted into the refused spec. Whatever else a refusal of fields, operations or the window
// shows as code, or asks about with "did you mean", is an example, and is tried in a valid spec.
func TestAdviceOfRefusalsIsAccepted(t *testing.T) {
	t.Parallel()
	pasted := 0
	examples := map[string]string{} // the settings to try, with the message that they are from
	for _, text := range slices.Concat(refusedBySpec(t), refusedExpressions(t), refusedItems(t)) {
		errs := vetted(t, pasteInto(t, "yaml", text))
		for _, e := range errs {
			if setting := ofListsOrWindow.FindStringSubmatch(e.Path); setting != nil {
				for _, example := range examplesIn(e) {
					examples[settingFor(setting[1], example)] = e.Msg
				}
			}
		}
		if slices.ContainsFunc(errs, hasAdvice) {
			pasted++
			followRefusals(t, []string{"yaml", "json"}[pasted%2], text)
		}
	}
	for settings, message := range examples {
		if errs := vetted(t, pasteInto(t, "yaml", pipelineWith(t, settings))); errs != nil {
			t.Errorf("after %s\n%s is refused: %v", message, settings, errs)
		}
	}
	t.Logf("%d specs with advice, and %d examples", pasted, len(examples))
	if pasted < 100 || len(examples) < 20 {
		t.Error("the corpus has shrunk")
	}
}

func hasAdvice(e spec.Error) bool { return !e.Advice().IsZero() }

// followRefusals pastes the first advice for a spec until there is none. Each must end its error, and bring no other.
func followRefusals(t *testing.T, syntax, text string) {
	t.Helper()
	errs := vetted(t, pasteInto(t, syntax, text))
	for slices.ContainsFunc(errs, hasAdvice) {
		followed := errs[slices.IndexFunc(errs, hasAdvice)]
		path := pasteInto(t, syntax, text, followed.Advice().Lines...)
		left := vetted(t, path)
		isNew := func(e spec.Error) bool {
			return !slices.ContainsFunc(errs, func(old spec.Error) bool { return withoutIndices(old.Path) == withoutIndices(e.Path) })
		}
		// A misplaced setting may have a wrong value too, which can only be seen once it is in its place.
		if edits := followed.Advice().Edits; len(edits) == 2 && edits[0].Remove {
			left = slices.DeleteFunc(left, func(e spec.Error) bool { return e.Path == "pipelines.p."+edits[1].Path })
		}
		if len(left) >= len(errs) || slices.ContainsFunc(left, isNew) {
			t.Errorf("%s\nafter %s: %s\nthere is %v", text, followed.Path, followed.Msg, left)
			return
		}
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		text = string(data)
		errs = left
	}
}

func withoutIndices(path string) string {
	return regexp.MustCompile(`\[\d+\]`).ReplaceAllString(path, "")
}

// vetted returns the errors that vet reports for a file.
func vetted(t *testing.T, path string) (errs spec.Errors) {
	t.Helper()
	files := specs{paths: []string{path}, tests: true}
	if _, err := files.vet(); err != nil && !errors.As(err, &errs) {
		t.Fatal(err)
	}
	return errs
}

var shownAsCode = regexp.MustCompile("`([^`]+)`|did you mean ([^?]+)\\?\\)")

func examplesIn(e spec.Error) (examples []string) {
	for _, match := range shownAsCode.FindAllStringSubmatch(e.Msg, -1) {
		example := match[1] + match[2]
		if !slices.ContainsFunc(e.Advice().Lines, func(l advice.Line) bool { return l.Text == example }) {
			examples = append(examples, example)
		}
	}
	return examples
}

// settingFor puts an example where the refusal of a setting means it to go.
func settingFor(setting, example string) string {
	switch {
	case strings.HasPrefix(example, "overlap: "):
		return "window: {from: b, start: began, end: ended, " + example + "}"
	case strings.Contains(example, ": ") && setting == "window" && !strings.HasPrefix(example, "window"):
		return "window: {size: 1s, " + example + "}"
	case strings.Contains(example, ": "):
		return example
	case strings.HasSuffix(example, ")"):
		return fmt.Sprintf("aggregates: {a: %q}", example)
	case !strings.HasPrefix(example, "["):
		example = "[" + example + "]"
	}
	if strings.HasSuffix(setting, "fields") {
		return "source: {topics: a, " + setting + ": " + example + "}"
	}
	return setting + ": " + example
}

// pipelineWith returns a spec whose pipeline is valid but for some settings, which are in YAML.
func pipelineWith(t *testing.T, settings string) string {
	t.Helper()
	p := map[string]any{"source": "a", "window": "1s", "operations": "mean"}
	if err := yaml.Unmarshal([]byte(settings), &p); err != nil {
		t.Fatalf("%s: %v", settings, err)
	}
	if p["sources"] != nil {
		delete(p, "source")
	}
	return specOfPipeline(p, map[string]map[string]any{})
}

// specOfPipeline returns a spec with the pipeline p and some other sections, or "" if JSON cannot hold it.
func specOfPipeline(p any, sections map[string]map[string]any) string {
	maps.DeleteFunc(sections, func(_ string, section map[string]any) bool { return section == nil })
	sections["pipelines"] = map[string]any{"p": p}
	text, _ := json.Marshal(sections)
	return string(text)
}

// refusedBySpec returns a spec for each pipeline in the error cases of the package spec that YAML can read.
func refusedBySpec(t *testing.T) (all []string) {
	t.Helper()
	for _, file := range archived(t, "../../spec/testdata/errors/*.txtar") {
		var tree struct{ Pipelines, Databases, Registries map[string]any }
		if file.Name == "want" || yaml.Unmarshal(file.Data, &tree) != nil {
			continue
		}
		for _, p := range tree.Pipelines {
			all = append(all, specOfPipeline(p, map[string]map[string]any{"databases": tree.Databases, "registries": tree.Registries}))
		}
	}
	slices.Sort(all)
	return slices.DeleteFunc(all, func(text string) bool { return text == "" })
}

// refusedExpressions returns a spec for each of the planner's wrong expressions.
func refusedExpressions(t *testing.T) (all []string) {
	t.Helper()
	for _, file := range archived(t, "../../pipeline/core/planner/testdata/mistakes.txtar") {
		place, _, _ := strings.Cut(file.Name, " ")
		expression, _, _ := strings.Cut(string(file.Data), "\n")
		settings := fmt.Sprintf("source: {topics: a, where: %q}", expression)
		if strings.HasPrefix(place, "derive") {
			settings = fmt.Sprintf("source: {topics: a, derive: {d: %q}}", expression)
		} else if strings.HasPrefix(place, "aggregates") {
			settings = fmt.Sprintf("aggregates: {a: %q}", expression)
		}
		all = append(all, pipelineWith(t, settings))
	}
	return all
}

// refusedItems returns specs with items of fields and operations that people might try.
func refusedItems(t *testing.T) (all []string) {
	t.Helper()
	for settings := range mended {
		all = append(all, pipelineWith(t, settings))
	}
	const fields = `w[] w[2:] w[0:N] w[-1:] w[3:3] w[5:2] w[0..3] w[3..1] w[0..5000] w[0:2000].x w[:].x w[*].x *[*].x w[:][:] w[*][*]
		w[*].x[0:2] w[1:][2:] w[0:50][0:50] w[:] *[*] [:] [*] w[0:3][:] $key $key.n $key.* $key.w[0:2] $header.n $header.x-y`
	for item := range strings.FieldsSeq(fields) {
		for _, place := range []string{"fields: [x, %q]}", "fields: %q}\noperations: increase", "exclude_fields: %q}"} {
			all = append(all, pipelineWith(t, fmt.Sprintf("source: {topics: a, "+place, item)))
		}
	}
	operations := strings.Fields(`avg std meen Mean q2 P95 p05 p0 p100 p99.9 p97.5 p9.9 p9999 q95 perc_50 percentile quantile(0.975) quantile(x)
		percentile(95) approx_quantile(0.9) mean(x) mean(abs(x)) sqrt(x) count(1) count() mean,max min,foo max_by(x,y) ( ,`)
	for _, item := range append(operations, functions.Names()...) {
		all = append(all, pipelineWith(t, fmt.Sprintf("operations: [max, %q]", item)))
	}
	slices.Sort(all)
	return all
}

func archived(t *testing.T, pattern string) (files []txtar.File) {
	t.Helper()
	paths, _ := filepath.Glob(pattern) // The patterns are valid.
	for _, path := range paths {
		archive, err := txtar.ParseFile(path)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, archive.Files...)
	}
	return files
}
