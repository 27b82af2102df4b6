package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

// This file checks the chart, the dashboard and the alerts as far as that is possible without Helm and Prometheus.
// .ci/integrations/deploy and .ci/integrations/promtool do the rest.

// The Job that runs vet has to find what a worker finds, so a new value of the workers' pod belongs in _pod.tpl, unless
// there is a reason against it.
func TestDeployedHookHasWhatWorkersHave(t *testing.T) {
	const templates = chartFolder + "templates/"
	onlyForWorkers := []string{"autoscaling", "replicas", "group", "publicStatus", "sidecars", "podAnnotations", "topologySpreadConstraints"}
	hook := textsOf(t, templates+"vet.yaml")[0] + textsOf(t, templates+"_pod.tpl")[0]
	for _, value := range regexp.MustCompile(`\.Values\.(\w+)`).FindAllStringSubmatch(textsOf(t, templates+"workers.yaml")[0], -1) {
		if !strings.Contains(hook, value[0]) && !slices.Contains(onlyForWorkers, value[1]) {
			t.Errorf("the workers have the value %s, and the Job that runs vet does not", value[1])
		}
	}
}

// The chart passes some of the workers' args on to the audit. A flag that audit does not know would end it, and without
// one of the connections it might not reach the cluster.
func TestDeployedAuditTakesSharedFlags(t *testing.T) {
	patterns := capturesIn(t, textsOf(t, chartFolder+"templates/_audit.tpl")[0], `\$(?:shared|only) := "(.+)"`)
	passedOn := regexp.MustCompile(strings.Join(patterns, "|"))
	flagsOf := func(name string) *pflag.FlagSet {
		command, _, err := newRoot(streams{}).Find([]string{name})
		if err != nil {
			t.Fatal(err)
		}
		return command.Flags()
	}
	ofAudit := flagsOf("audit")
	// The workers' --complete-from is about their first start.
	leftOut := []string{"complete-from", "help"}
	flagsOf("run").VisitAll(func(f *pflag.Flag) {
		want := ofAudit.Lookup(f.Name) != nil && !slices.Contains(leftOut, f.Name)
		if got := passedOn.MatchString("--" + f.Name); got != want {
			t.Errorf("the chart passes --%s on to the audit: %v, want %v", f.Name, got, want)
		}
	})
}

// PromQL's "or" takes its left side wherever that exists, even if it is 0. So the left side has to end in a comparison,
// which drops the series that have nothing to say, unless the right side is only a default.
func TestDeployedQueriesFilterBeforeOr(t *testing.T) {
	endsInComparison := regexp.MustCompile(`(==|>) \d+\)?$`)
	or := regexp.MustCompile(`\s+or\s+`)
	for _, query := range deployedQueries(t) {
		sides := or.Split(query, -1)
		for i, left := range sides[:len(sides)-1] {
			if !endsInComparison.MatchString(left) && sides[i+1] != "vector(0)" {
				t.Errorf("%s hides %s even when it is 0", left, sides[i+1])
			}
		}
	}
}

// The manual promises that the alerts work with Prometheus 2.26, which has introduced last_over_time. Before you add a
// name to these lists, look it up in the changelog of Prometheus. For example, toTime came only with 2.38.
func TestDeployedFunctions(t *testing.T) {
	inQueries := strings.Fields(`by on and or unless group_left group sum min max count topk vector time rate increase
		changes last_over_time histogram_quantile absent label_replace label_join timestamp`)
	inTemplates := strings.Fields(`if else end with range eq ne gt printf query first value sortByLabel reReplaceAll
		humanize humanizeDuration humanizePercentage humanizeTimestamp`)
	check := func(text, pattern string, known []string) {
		t.Helper()
		for _, name := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
			if !slices.Contains(known, name[1]) {
				t.Errorf("Prometheus 2.26 may not know %s, in %s", name[1], text)
			}
		}
	}
	const call = `([a-z_]+) ?\(`
	for _, query := range deployedQueries(t) {
		check(query, call, inQueries)
	}
	quoted := regexp.MustCompile(`"[^"]*"`)
	for _, action := range regexp.MustCompile(`\{\{.*?\}\}`).FindAllString(textsOf(t, "../../deploy/prometheus/rules.yaml")[0], -1) {
		check(quoted.ReplaceAllString(action, ""), `[ ({]([a-z]\w*)`, inTemplates)
		check(strings.Join(quoted.FindAllString(action, -1), " "), call, inQueries)
	}
	if !strings.Contains(textsOf(t, "../../docs/operations/monitoring.md")[0], "Prometheus 2.26 or later") {
		t.Error("the manual does not say which Prometheus the alerts need")
	}
}

// deployedQueries returns the queries of the dashboard and the expressions of the alerts.
func deployedQueries(t *testing.T) (queries []string) {
	t.Helper()
	for _, text := range textsOf(t, "../../deploy/grafana/aggrun.json") {
		if strings.Contains(text, `job=~"$job"`) && !strings.HasPrefix(text, "label_values(") {
			queries = append(queries, text)
		}
	}
	rules := textsOf(t, "../../deploy/prometheus/rules.yaml")[0]
	for _, rule := range regexp.MustCompile(`(?s)expr: (.*?)\n +(?:for|labels):`).FindAllStringSubmatch(rules, -1) {
		queries = append(queries, rule[1])
	}
	if len(queries) <= strings.Count(rules, "- alert:") {
		t.Fatalf("only %d queries were found", len(queries))
	}
	return queries
}
