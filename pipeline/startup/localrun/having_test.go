package localrun

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestHavingAndTopReadEveryKindOfName(t *testing.T) {
	values := []string{
		`{"k":"a","x":1,"s":"ok","b":true,"id":9007199254740993,"tags":{"host":"h1","a.b":1,"in":{"c":"7"}}}`,
		`{"k":"a","x":3,"s":"bad","b":true,"id":9007199254740993,"tags":{"host":"h1","a.b":1,"in":{"c":"7"}}}`,
		`{"k":"b","x":3,"s":"ok","b":false,"id":9007199254740992,"tags":{"host":"h2"},"f":20.100000381469727}`,
		`{"k":"c","x":-5,"s":7,"1e+06":1,"1e-06":2}`,
		`{"k":"d"}`,
	}
	const common = "source: {topics: a, format: json, derive: {twice: x * 2}}, window: 1m, operations: [mean, count], " +
		"group_by: [k, id, 'tags.*', $key], aggregates: {peak: max(x), state: last(s), 'on': last(b), hot: max(x) > 2}, "
	for setting, want := range map[string]string{
		`having: peak > 2`:                                           "ab",
		`having: '!(peak > 2)'`:                                      "c",
		`having: peak == nil`:                                        "d",
		`having: hot`:                                                "ab",
		`having: hot == 0`:                                           "c",
		`having: 'on'`:                                               "a",
		`having: count / window_size > 0.02`:                         "a",
		`having: state == "ok"`:                                      "b",
		`having: state > 6`:                                          "c",
		`having: 'k in ["b", "d"] && $key == key'`:                   "bd",
		`having: id == 9007199254740993`:                             "a",
		`having: tags.host endsWith "2"`:                             "b",
		`having: tags.a.b == 1 && tags.in.c == 7`:                    "a",
		`having: mean_x == 2 && mean_twice == 4`:                     "a",
		`having: mean_f <= 20.1`:                                     "b", // The field is the float 20.1.
		`having: mean_1e_minus_06 == 2`:                              "c",
		`having: count_never == 0`:                                   "abcd",
		`having: mean_never > 0`:                                     "",
		`having: x_mean == 3, sink: {fields: '{field}_{operation}'}`: "b",
		`top: {n: 1, by: peak}`:                                      "ab",
		`top: {n: 2, by: peak}`:                                      "ab",
		`top: {n: 9, by: peak}`:                                      "abc",
		`top: {n: 1, by: -peak}`:                                     "c",
		`top: {n: 3, by: peak / 0}`:                                  "abc",
		`top: {n: 1, by: mean_x}, having: k != "b"`:                  "a",
	} {
		for _, vm := range []bool{false, true} {
			plan, err := planner.Compile(loadWithTables(t, common+setting), planner.Options{VM: vm})
			if err != nil {
				t.Fatalf("%s: %v", setting, err)
			}
			results, _ := joined(t, plan, values)
			got := ""
			for _, r := range results {
				got += strings.TrimPrefix(r, `["`)[:1]
			}
			if got != want {
				t.Errorf("%s (vm: %v) keeps %q, want %q", setting, vm, got, want)
			}
		}
	}
}

func TestMistakesInHavingAndTop(t *testing.T) {
	const common = "source: {topics: a, format: json, fields: [x]}, window: 1m, operations: mean, " +
		"aggregates: {peak: max(x), state: upper(last(s))}, "
	for setting, want := range map[string]string{
		"having: peek > 1":                    "no value named peek (did you mean peak?)",
		"having: mean_y > 1":                  "they have count, window_size, peak, state, mean_x",
		"having: mean(x) > 1":                 "Give this call of mean a name",
		"having: max(x) > 1":                  "Give this call of max a name",
		"having: peak >= max(peak)":           "use the top setting",
		"top: {n: 1, by: peak desc}":          "remove asc or desc",
		"top: {n: 1, by: '2'}, group_by: k":   "same for all results",
		"having: peak > 1 AND count > 2":      "peak > 1 && count > 2",
		"having: count() > 1":                 "write count without parentheses",
		"having: hour(time) > 8":              "window_start()",
		"having: peak":                        "condition",
		"top: {n: 1, by: peak}":               "nothing to rank",
		"top: {n: 1, by: state}, group_by: k": "string",
	} {
		_, err := planner.Compile(loadWithTables(t, common+setting), planner.Options{})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", setting, err, want)
		}
	}
}

// resultsOfSeed runs a pipeline on random counters, in commits of about one window.
func resultsOfSeed(t *testing.T, pipeline string, seed uint64) (results []stream.Result, leftOut int) {
	t.Helper()
	plan, err := planner.Compile(loadWithTables(t, pipeline), planner.Options{Results: 1 + int(seed)*10})
	if err != nil {
		t.Fatal(err)
	}
	random := rand.New(rand.NewPCG(seed, 0))
	topic := Topic{Name: "a", Partitions: 1}
	var counters [12]int
	for i := range 300 {
		k := random.IntN(len(counters))
		counters[k] += random.IntN(4)
		topic.Records = append(topic.Records, &kgo.Record{
			Topic: "a", Offset: int64(i), Timestamp: now.Add(time.Duration(i-600) * time.Second),
			Value: fmt.Appendf(nil, `{"k":%d,"x":%d,"c":%d,"s":"%d"}`, k, random.IntN(4), counters[k], i),
		})
	}
	batches, err := decode(t.Context(), Input{Serde: serdeOf(plan), Topics: []Topic{topic}})
	if err != nil {
		t.Fatal(err)
	}
	_, err = drive(plan, now.UnixNano(), batches, func(c *engine.Commit) {
		leftOut += c.LeftOut.Results
		for _, r := range c.Results {
			r.Group = nil // Its memory is used again, and the key says the same.
			results = append(results, r.Clone())
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	return results, leftOut
}

// The results under having and top are those without them, filtered by the definition of SQL's RANK. In particular, a
// commit whose results are all left out still moves the counters on.
func TestHavingAndTopOnlyRemoveResults(t *testing.T) {
	for _, shape := range []string{
		"window: 10s, group_by: k",
		"window: 2s, series: k",
		"window: {size: 30s, advance: 10s}, group_by: k",
		"window: {size: 5s, empty: true}, max_gap: 1m, group_by: k",
		"window: 10s, rollups: [1m], group_by: k",
		"window: {session: 10s}, group_by: k",
	} {
		for seed := range uint64(4) {
			value := "increase(c)"
			if seed%2 == 1 && strings.Contains(shape, "group_by") {
				value = "sum(x)"
			}
			pipeline := "source: {topics: a, format: json}, aggregates: {a: " + value + ", s: last(s)}, " + shape
			least := float64(4 - seed)
			setting := fmt.Sprint(", having: a >= ", least)
			n := math.MaxInt
			if strings.Contains(shape, "group_by") && !strings.Contains(shape, "session") {
				n = 1 + int(seed)
				setting += fmt.Sprintf(", top: {n: %d, by: a}", n)
			}
			all, _ := resultsOfSeed(t, pipeline, seed)
			kept, leftOut := resultsOfSeed(t, pipeline+setting, seed)

			var got, want []string
			for _, r := range all {
				if valueOfA(r) >= least && countLarger(all, r) < n {
					want = append(want, fmt.Sprint(r))
				}
			}
			for _, r := range kept {
				got = append(got, fmt.Sprint(r))
			}
			slices.Sort(got)
			slices.Sort(want)
			if !slices.Equal(got, want) || len(got) == 0 || leftOut == 0 || leftOut != len(all)-len(kept) {
				t.Errorf("%s, seed %d: %d of %d left out\ngot  %v\nwant %v", pipeline+setting, seed, leftOut, len(all), got, want)
			}
		}
	}
}

// countLarger returns how many results of the same window and sink have a larger aggregate a than r.
func countLarger(all []stream.Result, r stream.Result) (n int) {
	for _, other := range all {
		if other.Sink == r.Sink && other.End == r.End && valueOfA(other) > valueOfA(r) {
			n++
		}
	}
	return n
}

// valueOfA returns the aggregate a. It counts from the end, because sessions have their start and end before it.
func valueOfA(r stream.Result) float64 { return r.Aggregates[len(r.Aggregates)-2] }

// A trial keeps the values of results that are left out, so that an alert on a missing value is not "always null".
func TestTrialOfHavingAndTop(t *testing.T) {
	const pipeline = "source: {topics: a, format: json}, window: 1m, group_by: k, operations: max, " +
		"having: max_x == nil || max_typo > 1"
	plan, err := planner.Compile(loadWithTables(t, pipeline), planner.Options{})
	if err != nil {
		t.Fatal(err)
	}
	topic := Topic{Name: "a", Partitions: 1}
	for i, value := range []string{`{"k":1,"x":1}`, `{"k":2,"x":1}`, `{"k":3}`} {
		topic.Records = append(topic.Records, &kgo.Record{Topic: "a", Offset: int64(i), Timestamp: now, Value: []byte(value)})
	}
	o, err := Run(t.Context(), plan, Input{Topics: []Topic{topic}, Serde: serdeOf(plan), Now: now})
	if err != nil {
		t.Fatal(err)
	}
	if o.Used != 3 || o.Results() != 1 || o.LeftOut != 2 || len(o.Symptoms) != 1 || o.Sinks[plan.Sink("a")].AlwaysNull() != nil {
		t.Errorf("got %+v", o)
	}
}
