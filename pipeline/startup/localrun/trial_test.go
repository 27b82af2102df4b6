package localrun

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/twmb/franz-go/pkg/kgo"
)

var now = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// try runs a pipeline on values that are 400 ms apart. They alternate between partitions 0 and 2,
// and their offsets have gaps.
func try(t *testing.T, source, rest string, values ...string) *Outcome {
	t.Helper()
	plan := testkit.Parsed(t, fmt.Sprintf("pipelines: {p: {source: {topics: a, format: json, %s}, window: 1s, %s}}", source, rest))
	topic := Topic{Name: "a", Partitions: 4}
	for i, v := range values {
		topic.Records = append(topic.Records, &kgo.Record{
			Topic: "a", Partition: int32(i % 2 * 2), Offset: int64(1000 + 3*i), Value: []byte(v), Timestamp: now.Add(time.Duration(i) * 400 * time.Millisecond),
		})
	}
	o, err := Run(t.Context(), plan, Input{Topics: []Topic{topic}, Serde: records.New(plan, []*registry.Client{nil}, nil, slog.New(slog.DiscardHandler)), Now: now})
	if err != nil {
		t.Fatal(err)
	}
	return o
}

func TestRun(t *testing.T) {
	f := func(source, rest string, values []string, want string) {
		t.Helper()
		o := try(t, source, rest, values...)
		got := fmt.Sprintf("%d used, %d filtered, %d bad", o.Used, o.Filtered, o.Bad)
		if s := o.Sinks["a-aggregated"]; s != nil {
			got += fmt.Sprint("; ", s.Names)
			for _, r := range s.Results {
				got += fmt.Sprint(" ", r.Values)
			}
			got += fmt.Sprint("; null ", s.AlwaysNull())
		}
		if got != want || (o.Bad > 0) != (o.FirstBad.Reason != "") || o.Topics["a"] != o.Counts {
			t.Errorf("%s, %s:\ngot  %s (%s)\nwant %s", source, rest, got, o.FirstBad.Reason, want)
		}
	}
	values := []string{`{"x":1}`, `{"x":3}`, `{"x":5}`, `{"x":7,"y":2}`}
	f("", "operations: [max]", nil, "0 used, 0 filtered, 0 bad")
	f("", "operations: [max]", values, "4 used, 0 filtered, 0 bad; [count max_x max_y] [3 5 NaN] [1 7 2]; null []")
	f("", "operations: [max]", []string{`{"1e+06":1,"1e-06":2}`},
		"1 used, 0 filtered, 0 bad; [count max_1e_06 max_1e_minus_06] [1 1 2]; null []")
	f("where: x > 9", "aggregates: {m: max(x)}", values, "0 used, 4 filtered, 0 bad; [count m]; null []")
	f("", "aggregates: {m: max(z), n: sum(x)}", values, "4 used, 0 filtered, 0 bad; [count m n] [3 NaN 9] [1 NaN 7]; null [m]")
	f("", "aggregates: {m: last(trim(s)), n: last(trim(z))}", []string{`{"s":"on"}`}, "1 used, 0 filtered, 0 bad; [count m n] [1 NaN NaN]; null [n]")
	f("", "on_error: fail, aggregates: {m: max(x)}", []string{"?", `[{"x":1},{"x":2}]`, ""}, "1 used, 0 filtered, 1 bad; [count m] [2 2]; null []")
	f("time: {field: x, unit: s}", "aggregates: {m: max(x)}", []string{`{"x":1767225600000}`}, "0 used, 0 filtered, 1 bad; [count m]; null []")
}

func TestMoreThanOneBatchAndCommit(t *testing.T) {
	const n = 26_000 // nearly 3 hours ahead of the clock, in 10,400 windows
	o := try(t, "", "max_future: 4h, operations: [max]", strings.Fields(strings.Repeat(`{"x":1} `, n))...)
	if o.Used != n || o.Results() != 10_400 {
		t.Errorf("%d records used, %d results", o.Used, o.Results())
	}
}

func TestDifferences(t *testing.T) {
	values := []string{`{"x":0.1}`, `{"x":0.2}`, `{"x":0.4}`}
	old := try(t, "", "aggregates: {a: max(x), b: sum(x) * 3, gone: min(x)}", values...).Sinks["a-aggregated"]
	changed := try(t, "", "aggregates: {added: min(x), b: sum(x * 3), a: min(x)}", values...).Sinks["a-aggregated"]
	if got := fmt.Sprint(changed.Differences(old)); got != "[{a  0.4 0.1}]" {
		t.Error(got)
	}
}

func TestDifferencesOfStringsAndLists(t *testing.T) {
	values := []string{`{"x":0.1,"s":"on"}`, `{"x":0.2,"s":"off"}`}
	const before = `aggregates: {a: first(s), b: "collect_list(x - 1, 2)", c: "collect_set(s, 1)", d: "collect_list(x * 3 / 3, 2)", e: "collect_list(s, 1)"}`
	const after = `aggregates: {a: last(s), b: "collect_list(1 - x, 2)", c: "collect_set(s, 2)", d: "collect_list(x / 3 * 3, 2)", e: first(s)}`
	old := try(t, "", before, values...).Sinks["a-aggregated"]
	changed := try(t, "", after, values...).Sinks["a-aggregated"]
	const want = `[{a  "on" "off"} {b  [-0.9, -0.8] [0.9, 0.8]} {c  ["off"] ["off", "on"]} {e  ["on"] "on"}]`
	if got := fmt.Sprint(changed.Differences(old)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
