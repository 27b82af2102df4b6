package plan_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/command/plan"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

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
	w := world.New(t, 1, nil)
	w.Create("tel-0", nil)
	w.Create("tel-wide", nil)
	w.Create("small", map[string]string{"max.message.bytes": "1000", "retention.ms": "-1"})
	w.Load("tel-0", 0, 200, world.AtHertz(1), `"x":1,"wave":[1,2,3,4,5,6,7,8,9,10]`)
	w.Load("tel-wide", 0, 2, world.AtHertz(2), `"wave":[`+strings.Repeat("1.2345678901234567,", 14_000)+"1]")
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
		if err := program.RunSpec(w, with(c.deployed), 1); err != nil {
			t.Fatal(err)
		}
		if got := program.Planned(w, with(c.deployed), c.code); got != "" {
			t.Errorf("%s: %s", c.deployed, got)
		}
		if got := program.Planned(w, with(c.edited), c.code); !strings.HasPrefix(got, "warning: ") {
			t.Errorf("%s: got %q, want a warning", c.edited, got)
		}
	}

	// The estimate for this spec is too high, because the topic ends before its series have many samples.
	w.Create("tel-fleet", nil)
	w.Load("tel-fleet", 0, 7000, world.AtHertz(100), `"x":1`)
	unchanged := `pipelines: {p: {source: {topics: tel-fleet, format: json, time: {field: at, unit: ms}}, sink: out, window: 1h, ` +
		`series: device, aggregates: {i: integral(x)}, max_samples: 8000}}`
	wantParts(t, program.Planned(w, unchanged, finding.TooManySamples), "warning: ")
	if err := program.RunSpec(w, unchanged, 1); err != nil {
		t.Fatal(err)
	}
	wantParts(t, program.Planned(w, unchanged, finding.TooManySamples), "note: ")
}

func TestAdviceAboutMaxSamples(t *testing.T) {
	world.InVirtualTime(t, testAdviceAboutMaxSamples)
}

func testAdviceAboutMaxSamples(t *testing.T) {
	world.AwaitLoaded(180_000)
	w := world.New(t, 1, nil)
	for i, wave := range []string{"[1,2]", "[1,2,3,4]", "[1]", "[1,2,3]"} {
		w.Create(fmt.Sprint("tel-", i), nil)
		w.Load(fmt.Sprint("tel-", i), 0, 900, world.AtHertz(5), `"wave":`+wave)
	}
	// The topics have 9,000 values, so in whichever order a worker reads them, it has nearly all when it stops.
	const arrays, limit = `fields: "*[:]"`, ", max_samples: 8500"
	text := world.OfLoaded("all", arrays, "window: 10s, rollups: [1m, 1h], operations: [q1, mean, median]"+limit)
	shared := []string{"rollup 1h", "The topics with the most values are tel-1, tel-3 and tel-0.",
		"compute the windows of 1h in a second pipeline that has its own sink and leaves out median, q1"}
	warning := program.Planned(w, text, finding.TooManySamples)
	_, err := program.RunAll(w, text, 1, false)
	wantParts(t, warning, "warning: ", "about 180,", "2 MB", "--allow too-many-samples")
	for _, message := range []string{warning, fmt.Sprint(err)} {
		wantParts(t, message, shared...)
		if strings.Contains(message, "approx_quantile") || strings.Contains(message, "rollup 1m") {
			t.Error(message)
		}
	}

	for _, advised := range []string{
		world.OfLoaded("short", arrays, "window: 10s, rollups: [1m], operations: [q1, mean, median]"+limit),
		world.OfLoaded("long", arrays, "window: 1h, operations: mean"),
	} {
		if got := program.Planned(w, advised, finding.TooManySamples); got != "" {
			t.Error(got)
		}
		if err := program.RunSpec(w, advised, 1); err != nil {
			t.Error(err)
		}
	}
	wantParts(t, w.Lines("short-1m-tel-0"), "q1_wave_each", "median_wave_each")
	wantParts(t, w.Lines("long-1h-tel-0"), "mean_wave_each")

	inAggregates := world.OfLoaded("p", "", "window: 1h, aggregates: {m: 'median(wave[*])'}"+limit)
	wantParts(t, program.Planned(w, inAggregates, finding.TooManySamples), "approx_quantile", "or shorten the window")

	// The longest possible session says nothing about the real ones.
	sessions := `pipelines: {p: {source: {topics: tel-0, format: json, fields: "*[:]", time: {field: at, unit: ms}}, ` +
		`window: {session: 1m}, operations: median` + limit + "}}"
	if got := program.Planned(w, sessions, finding.TooManySamples); got != "" {
		t.Error(got)
	}
}

func TestPlanSeesResultsThatAreTooLarge(t *testing.T) {
	w := world.New(t, 1, nil)
	w.Create("tel-0", nil)
	w.Create("small", map[string]string{"max.message.bytes": "2000"})
	w.Create("roomy", map[string]string{"max.message.bytes": "3000000"})
	long := strings.Repeat("x", 1000) // With this in their names, a few hundred values make a large result.
	elements := func(n int) string { return "[" + strings.Repeat("1.2345678901234567,", n-1) + "1]" }
	w.Load("tel-0", 0, 2, world.AtHertz(2), fmt.Sprintf(`"wave":%s,%q:%s`, elements(14_000), long, elements(300)))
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
		report, err := plan.Preview(t.Context(), program.Config(w, "plan"), []*planner.Plan{testkit.Parsed(t, text)}, nil, plan.Options{})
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
	w := world.New(t, 1, nil)
	w.Create("tel-0", nil)
	w.Create("small", map[string]string{"max.message.bytes": "2000"})
	w.Load("tel-0", 0, 1, world.AtHertz(10), `"x":1,"text":"short"`)
	w.Load("tel-0", 1, 2, world.AtHertz(10), fmt.Sprintf(`"x":2,"text":%q`, strings.Repeat("z", 3000)))
	for choice, isBlocked := range map[string]bool{
		"having: s == 1": false, "having: s == 2": true, "top: {n: 1, by: -s}": false, "top: {n: 1, by: s}": true,
	} {
		text := `pipelines: {p: {source: {topics: tel-0, format: json, time: {field: at, unit: ms}}, window: 1s, group_by: device, ` +
			`aggregates: {t: last(text), s: sum(x)}, sink: small, ` + choice + "}}"
		if got := program.Planned(w, text, finding.SinkBlocked); (got != "") != isBlocked {
			t.Errorf("%s: %q", choice, got)
		}
	}
}

func TestAnAvroSinkWithTooLargeASchema(t *testing.T) {
	w := world.New(t, 1, nil)
	w.Create("tel-0", nil)
	const array = `{"name":%q,"type":{"type":"array","items":"double"}}`
	w.Register(world.Record(fmt.Sprintf(array+","+array+","+array, "a", "b", strings.Repeat("x", 1000))), "tel-0")
	const text = `pipelines: {p: {source: {topics: tel-0, fields: %q}, window: 1s, operations: [min, q1, mean, median, stdev, q3, max], sink: {%s}}}`
	for _, tooLarge := range []string{
		fmt.Sprintf(text, "*[0:500]", "topic: out"),
		fmt.Sprintf(text, "x*[0:200]", "topic: out"), // This has few fields, but long names.
	} {
		for _, message := range []string{program.Planned(w, tooLarge, finding.SinkIncompatible), fmt.Sprint(program.RunSpec(w, tooLarge, 1))} {
			wantParts(t, message, `"*[:]"`, "`format: json` in the sink")
		}
	}
	for _, advised := range []string{fmt.Sprintf(text, "*[:]", "topic: out"), fmt.Sprintf(text, "*[0:500]", "topic: out, format: json")} {
		if got := program.Planned(w, advised, finding.SinkIncompatible); got != "" {
			t.Error(got)
		}
	}
}
