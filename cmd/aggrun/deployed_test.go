package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	dto "github.com/prometheus/client_model/go"

	"github.com/aggrun/aggrun/internal/tools/documents"
)

// checkNames checks that the dashboard, the alerts and the documents name metrics, labels
// and states that a worker has: plain by default, apart with --partition-metrics.
func checkNames(t *testing.T, plain, apart map[string]labelValues) {
	for _, file := range []struct {
		path  string
		names map[string]labelValues
	}{
		{"deploy/grafana/aggrun.json", plain},
		{"deploy/prometheus/rules.yaml", plain},
		{"deploy/prometheus/rules_test.yaml", apart},
		{"README.md", apart}, {"CHANGELOG.md", apart}, {"docs/*.md", apart}, {"docs/*/*.md", apart},
	} {
		paths, err := filepath.Glob("../../" + file.path)
		if err != nil || len(paths) == 0 {
			t.Fatalf("%s: no such file (%v)", file.path, err)
		}
		for _, path := range paths {
			for _, text := range textsOf(t, path) {
				for _, mistake := range misnamed(text, file.names) {
					t.Errorf("%s: %s, in %s", path, mistake, text)
				}
			}
		}
	}
}

// TestDeployedAlerts checks that every alert has a runbook, and that its rule links to it.
func TestDeployedAlerts(t *testing.T) {
	const (
		rulesPath    = "deploy/prometheus/rules.yaml"
		runbooksPath = "docs/operations/alerts.md"
		runbooksURL  = "https://github.com/aggrun/aggrun/blob/main/" + runbooksPath
	)
	rules := strings.Split(textsOf(t, "../../"+rulesPath)[0], "- alert: ")[1:]
	if len(rules) == 0 {
		t.Fatalf("%s has no alerts", rulesPath)
	}
	var headings []string
	for _, rule := range rules {
		name, _, _ := strings.Cut(rule, "\n")
		anchor := "#" + strings.ToLower(name)
		annotation := "runbook_url: " + runbooksURL + anchor
		if !strings.Contains(rule, annotation+"\n") {
			t.Errorf("%s: %s lacks the annotation %s", rulesPath, name, annotation)
		}
		headings = append(headings, "## "+name)
	}

	got := regexp.MustCompile(`(?m)^## Aggrun.*`).FindAllString(textsOf(t, "../../"+runbooksPath)[0], -1)
	if !slices.Equal(got, headings) {
		t.Errorf("%s has\n%q\nbut the rules require\n%q", runbooksPath, got, headings)
	}
}

// textsOf returns the text of a file, or the texts in a JSON file.
func textsOf(t *testing.T, path string) (texts []string) {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if filepath.Ext(path) != ".json" {
		return []string{string(data)}
	}
	var collect func(v any)
	collect = func(v any) {
		switch v := v.(type) {
		case string:
			texts = append(texts, v)
		case []any:
			for _, v := range v {
				collect(v)
			}
		case map[string]any:
			for _, v := range v {
				collect(v)
			}
		}
	}
	var v any
	if err := json.Unmarshal(data, &v); err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	collect(v)
	return texts
}

// labelValues are the labels of a metric, and their values.
type labelValues map[string]map[string]bool

func vocabulary(families map[string]*dto.MetricFamily) map[string]labelValues {
	// A healthy worker does not have these two. The tests of package dashboard check their labels.
	all := map[string]labelValues{
		"aggrun_problems":     {"namespace": nil, "job": nil, "instance": nil, "pipeline": nil, "code": nil, "severity": nil},
		"aggrun_problem_info": {"namespace": nil, "job": nil, "instance": nil, "pipeline": nil, "code": nil, "title": nil, "subject": nil, "action": nil},
	}
	for name, f := range families {
		labels := labelValues{"namespace": nil, "job": nil, "instance": nil} // Prometheus adds these
		for _, m := range f.GetMetric() {
			for _, l := range m.GetLabel() {
				if labels[l.GetName()] == nil {
					labels[l.GetName()] = map[string]bool{}
				}
				labels[l.GetName()][l.GetValue()] = true
			}
		}
		all[name] = labels
		if f.GetType() == dto.MetricType_HISTOGRAM {
			labels["le"] = nil
			all[name+"_bucket"], all[name+"_sum"], all[name+"_count"] = labels, labels, labels
		}
	}
	return all
}

// fixed are the labels with a few values, which users write into queries.
var fixed = []string{"state", "fate", "cause", "registry"}

var (
	metricNamed = regexp.MustCompile(`\b((?:aggrun|process|go)_[a-z_]+)\b(?:\{([^}]*)\})?`)
	labelNamed  = regexp.MustCompile(`(\w+)(=~|!~|!=|=)"([^"]*)"`)
	grouping    = regexp.MustCompile(`\b(?:by|on|without|ignoring) \(([\w, ]+)\)`)
)

// misnamed finds what a text names and no metric has.
func misnamed(text string, names map[string]labelValues) (mistakes []string) {
	together := labelValues{}
	for _, m := range metricNamed.FindAllStringSubmatch(text, -1) {
		if slices.Contains(documents.SQLNames, m[1]) {
			continue
		}
		labels, there := names[m[1]]
		if !there {
			mistakes = append(mistakes, "there is no "+m[1])
		}
		for l := range labels {
			together[l] = nil
		}
		for _, l := range labelNamed.FindAllStringSubmatch(m[2], -1) {
			if _, has := labels[l[1]]; there && !has {
				mistakes = append(mistakes, m[1]+" has no label "+l[1])
			}
			for value := range strings.SplitSeq(l[3], "|") {
				if slices.Contains(fixed, l[1]) && !labels[l[1]][value] {
					mistakes = append(mistakes, m[1]+": no "+l[1]+" is "+value)
				}
			}
		}
	}
	for _, m := range grouping.FindAllStringSubmatch(text, -1) {
		for l := range strings.SplitSeq(m[1], ",") {
			if _, has := together[strings.TrimSpace(l)]; !has {
				mistakes = append(mistakes, "no metric here has a label "+l)
			}
		}
	}
	return mistakes
}

// TestMisnamed checks the check.
func TestMisnamed(t *testing.T) {
	names := map[string]labelValues{"aggrun_x": {"job": nil, "state": {"ok": true}}}
	for text, want := range map[string]int{
		`sum by (job) (aggrun_x{job=~"$job", state="ok"})`: 0,
		`aggrun_y`:                        1,
		`aggrun_x{topic="a"}`:             1,
		`aggrun_x{state=~"ok|gone"}`:      1,
		`sum by (job, topic) (aggrun_x)`:  1,
		`aggrun reads; process it, go on`: 0,
	} {
		if got := misnamed(text, names); len(got) != want {
			t.Errorf("%s: %q, want %d", text, got, want)
		}
	}
}
