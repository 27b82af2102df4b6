package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

// wantVet compares what vet says of pipelines with a part of it. An empty want means that they are right.
func wantVet(t *testing.T, pipelines, want string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "a.yaml")
	if err := os.WriteFile(path, []byte("pipelines:\n  "+pipelines+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, err := (&specs{paths: []string{path}}).vet()
	if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("%.200s\ngot  %v\nwant %s", pipelines, err, want)
	}
}

func TestDefaultSinksThatCollide(t *testing.T) {
	for _, c := range []struct{ p, q, want string }{
		{`"a*"`, `"a*"`, `both write to a*-aggregated. Give one of them a different sink.topic, such as "{topic}-q"`},
		{`"a*"`, `ab`, "both write to ab-aggregated"},
		{`"ab?"`, `"a*"`, "both write to ab?-aggregated"},
		{`{regex: "a.*"}`, `{regex: "a.*"}`, "both write to /a.*/-aggregated"},
		{`ab`, `{regex: "a.*"}`, "both write to ab-aggregated"},
		{`"a*"`, `ab-aggregated`, ""},
		{`"a*"`, `"*b"`, ""},
		{`"a*"`, `"a*", sink: "{topic}-q"`, ""},
		{`{topics: "a*", exclude: "ab*"}`, `"ab*"`, ""},
		{`{topics: "a*", exclude: "ab*"}`, `{topics: "a*", exclude: "ac*"}`, ""},
	} {
		wantVet(t, fmt.Sprintf("p: {window: 10s, operations: mean, source: %s}\n  q: {window: 1m, operations: mean, source: %s}", c.p, c.q), c.want)
	}
}

func TestFunctionsOfOtherTools(t *testing.T) {
	for text, want := range map[string]string{
		"operations: avg":                  "did you mean mean?",
		"operations: std":                  "did you mean stdev?",
		"operations: p97.5":                `quantile(x, 0.975, "r7")`,
		"operations: p99.9":                "did you mean p999?",
		"operations: count(*)":             "has the number of its records in the count field",
		"operations: avg(x * 2)":           "a formula belongs under aggregates",
		"operations: percentile_cont(0.9)": "so write `operations: [p90]`",
		"operations: avg(x)":               "so write `operations: [mean]`",
		"operations: max(x)":               "so write `operations: [max]`",
		"aggregates: {y: p9999(x)}":        `quantile(x, 0.9999, "r7")`,
		"aggregates: {y: P999(x)}":         "did you mean p999?",
		"aggregates: {y: count(*)}":        "Write `y: count()`",
	} {
		wantVet(t, "p: {window: 1s, source: a, "+text+"}", want)
	}
}

func TestExpressionCutByComment(t *testing.T) {
	for where, want := range map[string]string{
		`site != 'hall #1'`:        "start of a comment",
		`site in ["a", "b #2"]`:    "start of a comment",
		`site != 'hall # a remark`: "add a closing '",
		`"site != 'hall #1'"`:      "",
		`site != 'hall' # isn't`:   "",
	} {
		wantVet(t, "p:\n    window: 1s\n    operations: mean\n    source:\n      topics: a\n      where: "+where, want)
	}
}

func TestMinSampleSizeNeedsAChoice(t *testing.T) {
	const p = "p: {window: 1s, source: a, "
	wantVet(t, p+"operations: max, min_sample_size: 5}", "For no value, write `small_sample: ")
	wantVet(t, p+"operations: max, min_sample_size: 5}", "write `small_sample: first_value`")
	wantVet(t, p+"operations: max, min_sample_size: 5, small_sample: first_value}", "")
	wantVet(t, p+"operations: max, min_sample_size: 5, small_sample: 'null'}", "")
	wantVet(t, p+"operations: max, min_sample_size: 1}", "")
}

func TestOneValueForAList(t *testing.T) {
	wantVet(t, "p: {window: 1s, operations: mean, source: {topics: a, exclude: b, fields: x, exclude_fields: z}}", "")
}

func TestShardsOfOneTopic(t *testing.T) {
	const p = "p: {window: 1s, operations: mean, shard: partition, group_by: $partition, sink: b, source: %q}"
	wantVet(t, fmt.Sprintf(p, "a"), "")
	wantVet(t, fmt.Sprintf(p, "a*"), "must be in one topic")
}

func TestLongSpecAsTyped(t *testing.T) {
	var text strings.Builder
	n := testsize.Rounds(10, 1000)
	for i := range n {
		fmt.Fprintf(&text, "p%d: # %s\n    description:\n    min_sample_size: \"1\"\n    window: 1s\n    operations: mean\n    source: t%[1]d\n  ", i, strings.Repeat("x", 300_000/n))
	}
	wantVet(t, text.String(), "")
}

func TestKeyIsNoField(t *testing.T) {
	for source, want := range map[string]string{"fields: $key": "define a derived field", "fields: $key.n": "define a derived field", "time: $key": "Use a derived field", "where: $key > 1": "write `$key.value`, or set key to int32"} {
		wantVet(t, "p: {window: 1s, operations: mean, source: {topics: a, format: json, "+source+"}}", want)
	}
}
