package kafka

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/internal/commandapi/planapi"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
)

// loadedHour is the hour at which virtual time begins, in ms.
const loadedHour = 1_780_272_000_000

// awaitLoaded lets virtual time pass until some ms after loadedHour. A topic that has been loaded up to there is live.
func awaitLoaded(ms int) { time.Sleep(time.Until(time.UnixMilli(int64(loadedHour + ms)))) }

// load writes JSON records at once, so that their Kafka timestamps say nothing about their rate. Record i has the event
// time ms(i), counted from loadedHour, and the further fields of rest.
func (w *world) load(topic string, from, to int, ms func(i int) int, rest string) {
	w.t.Helper()
	var all []*kgo.Record
	for i := from; i < to; i++ {
		all = append(all, &kgo.Record{Topic: topic, Value: fmt.Appendf(nil, `{"at":%d,"device":"d%d",%s}`, loadedHour+ms(i), i%300, rest)})
	}
	if err := w.client.ProduceSync(w.t.Context(), all...).FirstErr(); err != nil {
		w.t.Fatal(err)
	}
}

func atHertz(hz int) func(int) int { return func(i int) int { return i * 1000 / hz } }

// ofLoaded returns a pipeline that reads what load writes to the topics tel-*.
func ofLoaded(name, source, settings string) string {
	return fmt.Sprintf(`pipelines: {%s: {source: {topics: "tel-*", format: json, time: {field: at, unit: ms}, %s}, `+
		`idle: "off", sink: {topic: "%[1]s-{size}-{topic}", partitions: 1, format: avro}, %[3]s}}`, name, source, settings)
}

func wantParts(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing in: %s", part, text)
		}
	}
}

// Without a base, plan cannot tell whether the deployed version has these findings, but an edit is their likely cause.
func TestLimitsAfterAnEdit(t *testing.T) {
	w := newWorld(t, 1, nil)
	w.create("tel-0", nil)
	w.create("tel-wide", nil)
	w.create("small", map[string]string{"max.message.bytes": "1000"})
	w.load("tel-0", 0, 200, atHertz(1), `"x":1,"wave":[1,2,3,4,5,6,7,8,9,10]`)
	w.load("tel-wide", 0, 2, atHertz(2), `"wave":[`+strings.Repeat("1.2345678901234567,", 14_000)+"1]")
	for i, c := range []struct {
		topic, fields, deployed, edited string
		code                            finding.Code
	}{
		{"tel-0", "x", "window: 1s, operations: median", "window: 1s, operations: median, rollups: [1h]", finding.TooManySamples},
		{"tel-0", "x", "window: 1h, operations: mean", "window: 1h, operations: [mean, p95]", finding.TooManySamples},
		{"tel-0", "wave[0:10]", "window: 1h, operations: min", "window: 1h, operations: [min, max, mean, sum, first, last]", finding.SinkBlocked},
		{"tel-wide", "wave[:]", "window: 1s, operations: min", "window: 1s, operations: [min, mean, max, first]", finding.ListTooLarge},
	} {
		sink := fmt.Sprintf("out-%d-{size}", i)
		if c.code == finding.SinkBlocked {
			sink = "small"
		}
		with := func(settings string) string {
			return fmt.Sprintf(`pipelines: {p%d: {source: {topics: %s, format: json, time: {field: at, unit: ms}, fields: %q}, `+
				`sink: %q, max_samples: 100, %s}}`, i, c.topic, c.fields, sink, settings)
		}
		if err := w.runSpec(with(c.deployed), 1); err != nil {
			t.Fatal(err)
		}
		if got := w.planned(with(c.deployed), c.code); got != "" {
			t.Errorf("%s: %s", c.deployed, got)
		}
		if got := w.planned(with(c.edited), c.code); !strings.HasPrefix(got, "warning: ") {
			t.Errorf("%s: got %q, want a warning", c.edited, got)
		}
	}

	// The estimate for this spec is too high, because the topic ends before its series have many samples.
	w.create("tel-fleet", nil)
	w.load("tel-fleet", 0, 7000, atHertz(100), `"x":1`)
	unchanged := `pipelines: {p: {source: {topics: tel-fleet, format: json, time: {field: at, unit: ms}}, sink: out, window: 1h, ` +
		`series: device, aggregates: {i: integral(x)}, max_samples: 8000}}`
	wantParts(t, w.planned(unchanged, finding.TooManySamples), "warning: ")
	if err := w.runSpec(unchanged, 1); err != nil {
		t.Fatal(err)
	}
	wantParts(t, w.planned(unchanged, finding.TooManySamples), "note: ")
}

func TestAdviceAboutMaxSamples(t *testing.T) {
	inVirtualTime(t, testAdviceAboutMaxSamples)
}

func testAdviceAboutMaxSamples(t *testing.T) {
	awaitLoaded(180_000)
	w := newWorld(t, 1, nil)
	for i, wave := range []string{"[1,2]", "[1,2,3,4]", "[1]", "[1,2,3]"} {
		w.create(fmt.Sprint("tel-", i), nil)
		w.load(fmt.Sprint("tel-", i), 0, 900, atHertz(5), `"wave":`+wave)
	}
	// The topics have 9,000 values, so in whichever order a worker reads them, it has nearly all when it stops.
	const arrays, limit = `fields: "*[:]"`, ", max_samples: 8500"
	text := ofLoaded("all", arrays, "window: 10s, rollups: [1m, 1h], operations: [q1, mean, median]"+limit)
	shared := []string{"rollup 1h", "The topics with the most values are tel-1, tel-3 and tel-0.",
		"compute the windows of 1h in a second pipeline that has its own sink and leaves out median, q1"}
	warning := w.planned(text, finding.TooManySamples)
	_, err := w.runAll(text, 1, false)
	wantParts(t, warning, "warning: ", "about 180,", "2 MB", "--allow too-many-samples")
	for _, message := range []string{warning, fmt.Sprint(err)} {
		wantParts(t, message, shared...)
		if strings.Contains(message, "approx_quantile") || strings.Contains(message, "rollup 1m") {
			t.Error(message)
		}
	}

	for _, advised := range []string{
		ofLoaded("short", arrays, "window: 10s, rollups: [1m], operations: [q1, mean, median]"+limit),
		ofLoaded("long", arrays, "window: 1h, operations: mean"),
	} {
		if got := w.planned(advised, finding.TooManySamples); got != "" {
			t.Error(got)
		}
		if err := w.runSpec(advised, 1); err != nil {
			t.Error(err)
		}
	}
	wantParts(t, w.lines("short-1m-tel-0"), "q1_wave_each", "median_wave_each")
	wantParts(t, w.lines("long-1h-tel-0"), "mean_wave_each")

	inAggregates := ofLoaded("p", "", "window: 1h, aggregates: {m: 'median(wave[*])'}"+limit)
	wantParts(t, w.planned(inAggregates, finding.TooManySamples), "approx_quantile", "or shorten the window")

	// The longest possible session says nothing about the real ones.
	sessions := `pipelines: {p: {source: {topics: tel-0, format: json, fields: "*[:]", time: {field: at, unit: ms}}, ` +
		`window: {session: 1m}, operations: median` + limit + "}}"
	if got := w.planned(sessions, finding.TooManySamples); got != "" {
		t.Error(got)
	}
}

func TestPlanSeesResultsThatAreTooLarge(t *testing.T) {
	w := newWorld(t, 1, nil)
	w.create("tel-0", nil)
	w.create("small", map[string]string{"max.message.bytes": "2000"})
	w.create("roomy", map[string]string{"max.message.bytes": "3000000"})
	long := strings.Repeat("x", 1000) // With this in their names, a few hundred values make a large result.
	elements := func(n int) string { return "[" + strings.Repeat("1.2345678901234567,", n-1) + "1]" }
	w.load("tel-0", 0, 2, atHertz(2), fmt.Sprintf(`"wave":%s,%q:%s`, elements(14_000), long, elements(300)))
	for _, c := range []struct {
		fields, sink string
		code         finding.Code
		says         string
	}{
		{"wave[0:100]", "topic: small", finding.SinkBlocked, "but topic small accepts only 2,000"},
		{"wave[0:2]", "topic: small", "", ""},
		{"wave[0:100]", "topic: new, config: {max.message.bytes: 3000}", finding.SinkBlocked, "accepts only 3,000"},
		{long + "[0:300]", "topic: new", finding.SinkBlocked, "accepts only 1,000,012"},
		{long + "[0:300]", "topic: roomy", "", ""},
		{"wave[0:100]", "topic: small, format: avro", finding.SinkBlocked, "accepts only 2,000"},
		{"wave[:]", "topic: new", finding.ListTooLarge, "its longest arrays would be left out"},
		{"wave[:]", "topic: new, format: avro", "", ""},
	} {
		text := fmt.Sprintf(`pipelines: {p: {source: {topics: tel-0, format: json, time: {field: at, unit: ms}, fields: %q}, `+
			`window: 1s, operations: [min, mean, max, first], sink: {%s}}}`, c.fields, c.sink)
		report, err := Preview(t.Context(), w.config("plan"), []*planner.Plan{testkit.Parsed(t, text)}, nil, planapi.Options{})
		if err != nil {
			t.Fatal(err)
		}
		var got []finding.Finding
		for _, f := range report.Findings {
			if f.Severity == finding.Error || f.Code == finding.SinkBlocked || f.Code == finding.ListTooLarge {
				got = append(got, f)
			}
		}
		if len(got) == 1 && c.code != "" {
			wantParts(t, got[0].String(), "warning["+string(c.code)+"]", c.says)
		} else if len(got) > 0 || c.code != "" {
			t.Errorf("%.20s in %s: got %v, want %q", c.fields, c.sink, got, c.code)
		}
	}
}

func TestPlanIgnoresTheSizeOfResultsThatAreLeftOut(t *testing.T) {
	w := newWorld(t, 1, nil)
	w.create("tel-0", nil)
	w.create("small", map[string]string{"max.message.bytes": "2000"})
	w.load("tel-0", 0, 1, atHertz(10), `"x":1,"text":"short"`)
	w.load("tel-0", 1, 2, atHertz(10), fmt.Sprintf(`"x":2,"text":%q`, strings.Repeat("z", 3000)))
	for choice, isBlocked := range map[string]bool{
		"having: s == 1": false, "having: s == 2": true, "top: {n: 1, by: -s}": false, "top: {n: 1, by: s}": true,
	} {
		text := `pipelines: {p: {source: {topics: tel-0, format: json, time: {field: at, unit: ms}}, window: 1s, group_by: device, ` +
			`aggregates: {t: last(text), s: sum(x)}, sink: small, ` + choice + "}}"
		if got := w.planned(text, finding.SinkBlocked); (got != "") != isBlocked {
			t.Errorf("%s: %q", choice, got)
		}
	}
}

func TestAnAvroSinkWithTooLargeASchema(t *testing.T) {
	w := newWorld(t, 1, nil)
	w.create("tel-0", nil)
	const array = `{"name":%q,"type":{"type":"array","items":"double"}}`
	w.register(record(fmt.Sprintf(array+","+array+","+array, "a", "b", strings.Repeat("x", 1000))), "tel-0")
	const text = `pipelines: {p: {source: {topics: tel-0, fields: %q}, window: 1s, operations: [min, q1, mean, median, stdev, q3, max], sink: {%s}}}`
	for _, tooLarge := range []string{
		fmt.Sprintf(text, "*[0:500]", "topic: out"),
		fmt.Sprintf(text, "x*[0:200]", "topic: out"), // This has few fields, but long names.
	} {
		for _, message := range []string{w.planned(tooLarge, finding.SinkIncompatible), fmt.Sprint(w.runSpec(tooLarge, 1))} {
			wantParts(t, message, `"*[:]"`, "`format: json` in the sink")
		}
	}
	for _, advised := range []string{fmt.Sprintf(text, "*[:]", "topic: out"), fmt.Sprintf(text, "*[0:500]", "topic: out, format: json")} {
		if got := w.planned(advised, finding.SinkIncompatible); got != "" {
			t.Error(got)
		}
	}
}

func TestPlanNotesTheStdevOfOneValue(t *testing.T) {
	w := newWorld(t, 1, nil)
	w.create("tel-slow", nil)
	w.create("tel-fast", nil)
	w.load("tel-slow", 0, 20, atHertz(1), `"x":-10.6,"wave":[1,2]`)
	w.load("tel-fast", 9, 41, atHertz(10), `"x":-10.6,"wave":[1,2]`) // Its first and last windows have one record so far.
	got := w.planned(ofLoaded("p", "", "window: 1s, operations: stdev"), "small-samples")
	wantParts(t, got, "note: ", "tel-slow", "`min_sample_size: 1` in the pipeline", "q1 and q3")
	if strings.Contains(got, "tel-fast") {
		t.Error(got)
	}
	for _, quiet := range []string{
		ofLoaded("p", "", "window: 1s, operations: stdev, min_sample_size: 1"),
		ofLoaded("p", "", `window: 1s, operations: stdev, small_sample: "null"`),
		ofLoaded("p", "", "window: 1s, operations: [mean, stddev_samp], aggregates: {s: stdev(x)}"),
		ofLoaded("p", "", "window: 5s, operations: stdev"),
		ofLoaded("p", `fields: "wave[*]"`, "window: 1s, operations: stdev"),
	} {
		if got := w.planned(quiet, "small-samples"); got != "" {
			t.Errorf("%s: %s", quiet, got)
		}
	}
}

// The last records of a slow topic reach further back than those of a fast one, so their windows only seem to be small.
func TestSmallSamplesOfTailsThatDiffer(t *testing.T) {
	w := newWorld(t, 1, nil)
	w.create("tel-slow", nil)
	w.create("tel-fast", nil)
	w.load("tel-slow", 0, 60, atHertz(1), `"x":1`)
	w.load("tel-fast", 0, 6000, atHertz(100), `"x":1`)
	separate := ofLoaded("p", "", "window: 1s, operations: stdev")
	wantParts(t, w.planned(separate, finding.SmallSamples), "tel-slow")
	if got := w.planned(strings.Replace(separate, "-{topic}", "", 1), finding.SmallSamples); got != "" {
		t.Error(got)
	}
}
