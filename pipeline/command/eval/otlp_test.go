package eval

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// These tests take OTLP as collectors and SDKs write it, from the bytes of the records to the results and warnings.

const (
	otlpSource        = "format: {type: otlp, histograms: true}"
	withoutStartTimes = "format: {type: otlp, histograms: true, start_times: false}"
	otlpIncrease      = "aggregates: {n: increase(value)}"

	// These metrics take the times and the value of their one data point.
	cumulativeSum       = `"sum":{"aggregationTemporality":2,"isMonotonic":true,"dataPoints":[{%s,"asInt":%d}]}`
	upDownSum           = `"sum":{"aggregationTemporality":2,"dataPoints":[{%s,"asInt":%d}]}`
	deltaSum            = `"sum":{"aggregationTemporality":1,"isMonotonic":true,"dataPoints":[{%s,"asInt":%d}]}`
	upDownDeltaSum      = `"sum":{"aggregationTemporality":1,"dataPoints":[{%s,"asInt":%d}]}`
	cumulativeHistogram = `"histogram":{"aggregationTemporality":2,"dataPoints":[{%s,"count":%d}]}`
	deltaHistogram      = `"histogram":{"aggregationTemporality":1,"dataPoints":[{%s,"count":%d}]}`

	noStartTime = -1 << 31
)

// otlpTimes returns the times of a data point, which are given in seconds since 2024.
func otlpTimes(start, at int) string {
	const epoch = 1704067200
	text := fmt.Sprintf(`"timeUnixNano":"%d000000000"`, epoch+at)
	if start != noStartTime {
		text += fmt.Sprintf(`,"startTimeUnixNano":"%d000000000"`, epoch+start)
	}
	return text
}

func otlpResource(pod, metric, data string) string {
	return `{"resource":{"attributes":[{"key":"pod","value":{"stringValue":"` + pod + `"}}]},` +
		`"scopeMetrics":[{"metrics":[{"name":"` + metric + `",` + data + `}]}]}`
}

func otlpRecord(resources ...string) string {
	return `{"resourceMetrics":[` + strings.Join(resources, ",") + "]}\n"
}

func otlpPoint(kind string, start, at, value int) string {
	return otlpRecord(otlpResource("a", "jobs", fmt.Sprintf(kind, otlpTimes(start, at), value)))
}

// otlpHistogram returns a delta histogram with a value of 10 in each bucket.
func otlpHistogram(points int, bounds string) string {
	buckets := strings.Count(bounds, ",") + 2
	point := fmt.Sprintf(`{%s,"count":%d,"sum":1,"explicitBounds":[%s],"bucketCounts":[%s10]}`,
		otlpTimes(0, 10), 10*buckets, bounds, strings.Repeat("10,", buckets-1))
	return `"histogram":{"aggregationTemporality":1,"dataPoints":[` + strings.Join(slices.Repeat([]string{point}, points), ",") + `]}`
}

// evaluateOTLP returns the aggregate n of all results of one minute each, and the warnings.
func evaluateOTLP(t *testing.T, source, settings, input string) (values, notes string) {
	t.Helper()
	return evaluateN(t, source, "window: 1m, "+settings, input)
}

// evaluateN returns the aggregate n of all results, and the warnings.
func evaluateN(t *testing.T, source, settings, input string) (values, notes string) {
	t.Helper()
	plan := testkit.Parsed(t, "pipelines: {p: {source: {topics: t, "+source+"}, "+settings+"}} # "+t.Name())
	var all []string
	var said strings.Builder
	err := Run(t.Context(), []*planner.Plan{plan}, Options{
		Name: "saved", Input: strings.NewReader(input),
		Result: func(r *results.Record) error {
			all = append(all, fmt.Sprint(r.Values[slices.Index(r.Names, "n")]))
			return nil
		},
		Flush: func() error { return nil },
		Note:  func(e spec.Error) { fmt.Fprintln(&said, e.Error()) },
		Log:   slog.New(slog.NewTextHandler(&said, &slog.HandlerOptions{Level: slog.LevelWarn})),
	})
	if err != nil {
		t.Fatalf("%v: %s", err, said.String())
	}
	return strings.Join(all, " "), said.String()
}

func TestOTLPWhereNamesAHistogram(t *testing.T) {
	input := otlpPoint(deltaSum, 0, 10, 1) + otlpRecord(otlpResource("a", "latency", otlpHistogram(1, "1,2")))
	for where, warns := range map[string]bool{
		`name in ["latency", "jobs"]`:                  true,
		`name endsWith "ency" || name == "jobs"`:       true,
		`name == "latency" && attributes["le"] == "1"`: true,
		`name != "latency"`:                            true,
		`name == "jobs"`:                               false,
		`name != "jobs"`:                               false,
		`name in ["latency", "latency_count"]`:         false,
		`name startsWith "latency"`:                    false,
		`name startsWith "latency_"`:                   false,
		`!(name startsWith "latency_")`:                false,
		`name == "latency" && type == "gauge"`:         false,
	} {
		for _, format := range []string{"format: otlp", otlpSource} {
			_, notes := evaluateOTLP(t, format+", where: '"+where+"'", "aggregates: {n: count()}", input)
			if strings.Contains(notes, "latency_count, latency_sum and latency_bucket") != warns {
				t.Errorf("%s, where: %s: want a warning: %t, got %q", format, where, warns, notes)
			}
		}
	}
}

func TestOTLPHistogramsWithDifferentBounds(t *testing.T) {
	f := func(source, groups, otherBounds string, warns bool) {
		t.Helper()
		input := otlpRecord(otlpResource("a", "latency", otlpHistogram(1, "1,2"))) +
			otlpRecord(otlpResource("b", "latency", otlpHistogram(1, otherBounds)))
		_, notes := evaluateOTLP(t, otlpSource+source, otlpIncrease+groups, input)
		if strings.Contains(notes, "different bucket bounds") != warns {
			t.Errorf("%s%s, bounds %s: want a warning: %t, got %q", source, groups, otherBounds, warns, notes)
		}
	}
	const pooled = ", without: resource.pod"
	const derived = `, derive: {le: 'attributes["le"]', pod: 'lower(resource["pod"])'}`
	f("", pooled, "1,5", true)
	f("", pooled, "1,2,5", true)
	f("", ", group_by: [name, attributes.*], series: resource.*", "1,5", true)
	f(derived, ", group_by: [name, le, $topic], series: pod", "1,5", true)

	f("", pooled, "1,2", false)
	f("", "", "1,5", false)
	f(derived, ", group_by: [name, le, pod]", "1,5", false)
	f(`, where: 'name == "latency_count"'`, pooled, "1,5", false)
	f(`, where: 'attributes["le"] in ["1", "+Inf"]'`, pooled, "1,5", false)
	f(`, where: 'resource["pod"] == "a"'`, pooled, "1,5", false)
}

func TestOTLPBatchWithLargeResources(t *testing.T) {
	var services []string
	for i := range 50 {
		histogram := otlpHistogram(40, "0,5,10,25,50,75,100,250,500,750,1000,2500,5000,7500,10000")
		services = append(services, otlpResource(fmt.Sprint(i, strings.Repeat("x", 2048)), "latency", histogram))
	}
	got, notes := evaluateOTLP(t, otlpSource, "group_by: type, aggregates: {n: count()}", otlpRecord(services...))
	if want := fmt.Sprint(50 * 40 * 18); got != want {
		t.Errorf("got %s rows, want %s; %s", got, want, notes)
	}
}

func TestOTLPAttributeThatIsNotUTF8(t *testing.T) {
	var resources []string
	for i, pod := range []string{"caf\xe8", "caf\xe9", "cafe"} {
		resources = append(resources, otlpResource(pod, "jobs", fmt.Sprintf(deltaSum, otlpTimes(0, 10), i+1)))
	}
	got, notes := evaluateOTLP(t, otlpSource, "aggregates: {n: sum(value)}", otlpRecord(resources...))
	if !slices.Equal(slices.Sorted(strings.FieldsSeq(got)), []string{"1", "2", "3"}) {
		t.Errorf("got %s, want three series; %s", got, notes)
	}
}
