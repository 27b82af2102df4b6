package localrun

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/twmb/franz-go/pkg/kgo"
)

// resultsOf returns the names and the values of a pipeline's results. The records are 1 ms apart, in two partitions.
func resultsOf(t *testing.T, source, rest string, values ...string) string {
	t.Helper()
	plan := testkit.Parsed(t, fmt.Sprintf("pipelines: {p: {source: {topics: a, %s}, %s}}", source, rest))
	topic := Topic{Name: "a", Partitions: 2}
	for i, v := range values {
		at := now.Add(time.Duration(i) * time.Millisecond)
		topic.Records = append(topic.Records, &kgo.Record{Topic: "a", Partition: int32(i % 2), Offset: int64(i), Value: []byte(v), Timestamp: at})
	}
	serde := records.New(plan, []*registry.Client{nil}, nil, slog.New(slog.DiscardHandler))
	o, err := Run(t.Context(), plan, Input{Topics: []Topic{topic}, Serde: serde, Now: now.Add(time.Second)})
	if err != nil {
		return err.Error()
	}
	sink := o.Sinks["a-aggregated"]
	text := fmt.Sprint(sink.Names)
	for _, r := range sink.Results {
		text += fmt.Sprint(" ", r.Values)
	}
	return text
}

func TestUnlistedFields(t *testing.T) {
	const json, influx, sum = "format: json", "format: influx", "window: 1h, operations: sum"
	f := func(source, rest, values, want string) {
		t.Helper()
		if got := resultsOf(t, source, rest, strings.Split(values, ";")...); got != want {
			t.Errorf("%s, %s, %s:\ngot  %s\nwant %s", source, rest, values, got, want)
		}
	}
	const mixed = `{"v":"30","phone":"030123"};{"v":10};{"v":"5"};{"v":"n/a"}`
	f(json, sum, mixed, "[count sum_v] [4 45]")
	f(json+", fields: ['v*', 'p*']", sum, mixed, "[count sum_v] [4 45]")
	f(json+", missing: [30]", sum, mixed, "[count sum_v] [4 15]")
	f(json, "window: 1h, operations: [first, last, median, count_distinct]", mixed,
		"[count first_v last_v median_v count_distinct_v] [4 30 5 10 3]")
	f(json, "window: {session: 1m}, operations: sum", mixed, "[count sum_v window_start window_end] [4 45 1.7672256e+09 1.767225600003e+09]")
	f(json, sum, `{"v":"1e\u002b1"};{"v":1};{"v":" 2 "};{"v":"NaN"};{"v":"1.2.3"}`, "[count sum_v] [5 13]")
	f(json+", fields: ['a.*']", sum, `{"a":{"v":"30"}};{"a":{"v":10}}`, "[count sum_a_v] [2 40]")
	f(json, sum, `{"a.v":"30"};{"a.v":10};{"a":{"v":"5"}}`, "[count sum_a_v] [3 40]")
	f(json+", within: r", sum, `{"r":[{"v":"30"},{"v":10},{"v":"5"}]}`, "[count sum_v] [3 45]")
	f(json+", fields: ['*[*]']", sum, `{"v":["30",10,"5","n/a"],"ids":["1"]}`, "[count sum_v_all] [1 45]")
	f(json, sum+", group_by: g", `{"g":1,"v":"30"};{"g":1,"v":10};{"g":2,"v":"5"}`, "[count sum_v] [2 40] [1 NaN]")
	f(json, "window: 1h, operations: delta, group_by: g", `{"g":1,"v":"1"};{"g":1,"v":3};{"g":1,"v":"9"};{"g":2,"v":"5"};{"g":2,"v":"7"}`,
		"[count delta_v] [3 8] [2 NaN]")
	f(influx, sum, `m v="30",phone="1";m v=10;m v="5";m v="5";m,v=7 w=1`, "[count sum_w sum_v] [4 NaN 50] [1 1 NaN]")

	const counts = `{"count":5};{"count":7}`
	f(json, sum, counts, "[count sum_count] [2 12]")
	f(json+", fields: '*'", sum, counts, "[count sum_count] [2 12]")
	f(json, sum, counts+`;{"window_size":1,"count":9}`, "[count sum_count] [3 12]")
	f(json, sum, `{"window_size":1,"count":9,"v":1}`, "[count sum_v] [1 1]")
	f(json, sum+", aggregates: {sum_count: max(count)}", counts, "[count sum_count] [2 7]")
	f(json+", map: {v: count}", sum, `{"count":5,"v":1}`, "[count sum_count] [1 1]")
	f(json+", map: {count: n}", sum, `{"count":5,"n":1}`, "[count sum_n] [1 1]")
	f(json+", within: d, fields: ['*', '$record.count']", sum, `{"count":5,"d":{"count":1}}`, "[count sum_count] [1 5]")
	f(influx, sum, "m count=5;m count=7;m window_size=1,count=9", "[count sum_count] [3 12]")
	f(influx, sum, "m window_size=1,count=9,v=1", "[count sum_v] [1 1]")
}

func TestIDsInQuotesExceedNoLimit(t *testing.T) {
	var values []string
	for i := range 1500 {
		values = append(values, fmt.Sprintf(`{"id":"%d","key%[1]d":"1"}`, i))
	}
	values = append(values, `{"v":"30"}`, `{"v":10}`)[1:]
	values[0] = `{"v":5}`
	got := resultsOf(t, "format: json", "window: 1h, operations: [median, sum], max_samples: 1000", values...)
	if want := "[count median_v sum_v] [1501 10 45]"; got != want {
		t.Errorf("got %.200s, want %s", got, want)
	}
}

// One producer quotes all the numbers of a topic that is as wide as aggrun allows, and is read first.
func TestNumericStringsOfAWideTopic(t *testing.T) {
	var fields []string
	for i := range planner.MostJoined {
		fields = append(fields, fmt.Sprintf(`"f%d":V`, i))
	}
	record := func(value string) string {
		return "{" + strings.ReplaceAll(strings.Join(fields, ","), "V", value) + "}"
	}
	got := resultsOf(t, "format: json", "window: 1h, operations: sum", record(`"30"`), record("10"), record(`"5"`))
	if right := strings.Count(got, " 45"); right != len(fields) {
		t.Errorf("%d of %d sums are 45", right, len(fields))
	}
}

func TestNumbersThatHaveBecomeStrings(t *testing.T) {
	const number, text, left = `{"v":1}`, `{"v":"1"}`, `{"v":"1","test":true}`
	f := func(source string, want bool, values ...[]string) {
		t.Helper()
		o := try(t, source, "operations: max", slices.Concat(values...)...)
		got := slices.ContainsFunc(o.Symptoms, func(f finding.Finding) bool { return f.Code == finding.FieldTypeChanged })
		if got != want {
			t.Errorf("%v: got %v, want a warning: %t", values, o.Symptoms, want)
		}
	}
	times := func(n int, values ...string) []string { return slices.Repeat(values, n) }
	f("", true, times(10, number), times(10, text))
	f("", true, times(100, number), times(30, text))
	f("", false, times(10, text), times(10, number))
	f("", false, times(10, number, text, text))
	f("", false, times(40, text))
	f("where: test == nil", false, times(10, number), times(10, left))
}
