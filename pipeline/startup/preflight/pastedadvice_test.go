package preflight_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/command/initspec"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

// These tests paste the advice of plan, init and a worker into a spec, and check that the results are what it says.

var inBackticks = regexp.MustCompile("`([^`]*)`")

// settingsIn returns the settings that a message advises.
func settingsIn(t *testing.T, message string) (settings []string) {
	t.Helper()
	for _, found := range inBackticks.FindAllStringSubmatch(message, -1) {
		settings = append(settings, found[1])
	}
	if len(settings) == 0 {
		t.Fatalf("there is no advice in %q", message)
	}
	return settings
}

// wantInSink checks that a topic has a result with all parts.
func wantInSink(w *world.World, topic string, parts ...string) {
	w.T.Helper()
	results := w.Texts(topic)
	hasAll := func(result string) bool {
		return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(result, part) })
	}
	if !slices.ContainsFunc(results, hasAll) {
		w.T.Errorf("topic %s has %.300q, want %.100q", topic, results, parts)
	}
}

func TestAdviceTakesEveryElementOfALongArray(t *testing.T) {
	const layout = "pipelines: {t: {source: {topics: mount, format: %s, %s}, window: 1s, operations: max, min_sample_size: 1, " +
		"sink: {topic: out, format: json}}}"
	elements := "[" + strings.Repeat("0,", 1023) + "7]"
	topics := map[string]topicOf{
		"json": jsonOf(`{"n":1,"wave":`+elements+`}`, `{"n":1}`),
		"avro": avroOf(world.IntField+world.WaveField, world.Fields{"n": 1, "wave": append(make([]float64, 1023), 7)}),
	}
	for _, c := range []struct{ format, fields, says string }{
		{"json", `"*"`, "warning: The numbers in field wave[:]"},
		{"avro", `"*"`, "warning: The numbers in field wave[:]"},
		{"json", `["wave[0:500]"]`, "note: Some arrays have more elements than fields selects, so the results leave out 524 of 1024"},
		{"avro", `["wave[0:500]"]`, "note: Some arrays have more elements than fields selects, so the results leave out 524 of 1024"},
		{"json", `["wave[0:1000]"]`, "leave out 24 of 1024"},
		{"avro", `[n, "w*[0:8]"]`, "'w*[:]'"},
	} {
		t.Run(c.format+c.fields, func(t *testing.T) {
			f := newFollower(t, topics[c.format])
			got := program.Planned(f.World, fmt.Sprintf(layout, c.format, "fields: "+c.fields), finding.NumbersNotAggregated)
			if !strings.Contains(got, c.says) {
				t.Fatalf("got %q, want %q", got, c.says)
			}
			advised := fmt.Sprintf(layout, c.format, settingsIn(t, got)[0])
			if got := program.Planned(f.World, advised, finding.NumbersNotAggregated); got != "" {
				t.Errorf("after following the advice: %s", got)
			}
			program.MustRun(f.World, advised, program.WithRegistry(f.World))
			wantInSink(f.World, "out", `"max_wave_each":`+elements)
		})
	}
}

// headings takes a name, and how the formula spells the number pi.
const headings = `pipelines: {%s: {source: {topics: mount, format: json}, window: 1h, sink: {topic: %[1]s, format: json},
	aggregates: {m: "round(mean(h > %[2]s ? h - 2 * %[2]s : h) * 1000)"}}}`

const east, west = `{"h":0.27}`, `{"h":6.033185307179586}` // West is -0.25.

func TestPlanSaysHowToWritePi(t *testing.T) {
	f := newFollower(t, jsonOf(east, west))
	got := program.Planned(f.World, fmt.Sprintf(headings, "out", "pi"), finding.FieldNotSeen)
	if !strings.HasPrefix(got, "warning: ") {
		t.Errorf("got %q", got)
	}
	similar := newFollower(t, jsonOf(`{"h":1,"Pi":2}`))
	if got := program.Planned(similar.World, fmt.Sprintf(headings, "out", "pi"), finding.FieldNotSeen); !strings.Contains(got, "the constant") {
		t.Errorf("beside a similar name: %q", got)
	}
	program.MustRun(f.World, fmt.Sprintf(headings, "out", settingsIn(t, got)[0]))
	wantInSink(f.World, "out", `"m":10}`)
}

// The topic is empty at the start, so only the records that the worker reads can show that there is no field pi.
func TestWorkerSaysHowToWritePi(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"mount": 1})
		run := func(text string, records ...string) (warnings []string) {
			log, stop := program.Start(w, testkit.Parsed(t, text))
			defer stop()
			for range 20 {
				time.Sleep(5 * time.Second)
				w.PutTexts("mount", 0, time.Now(), slices.Repeat(records, 5)...)
			}
			if active := w.Monitor.Pipelines()[0].Problems; len(active) > 0 {
				t.Errorf("the problems are %+v", active)
			}
			return regexp.MustCompile("No record has had a value for pi.*").FindAllString(log.String(), -1)
		}
		warnings := run(fmt.Sprintf(headings, "out", "pi"), east, west)
		if len(warnings) != 1 {
			t.Fatalf("the warnings are %q", warnings)
		}
		advised := fmt.Sprintf(headings, "fixed", settingsIn(t, warnings[0])[0])
		program.MustRun(w, advised)
		wantInSink(w, "fixed", `"m":10}`)
	})
}

func TestWorkerAcceptsAFieldThatIsCalledPi(t *testing.T) {
	f := newFollower(t, jsonOf(slices.Repeat([]string{east, west, `{"h":1,"pi":2}`}, 30)...))
	f.WantNoLog(program.MustRun(f.World, fmt.Sprintf(headings, "out", "pi")), "field-not-seen")
}

func TestConversionSaysThatItRenamesResults(t *testing.T) {
	const layout = `pipelines: {t: {source: {topics: "tel-*", %s}, window: 1s, operations: sum, min_sample_size: 1, ` +
		`sink: {topic: "out-{topic}", format: json}}}`
	w := world.New(t, 1, nil)
	for i := range 10 {
		w.Create(fmt.Sprint("tel-", i), nil)
		w.PutAs(world.Record(`{"name":"v","type":"double"}`), fmt.Sprint("tel-", i), 0, "", world.Epoch, world.Fields{"v": 1.0})
	}
	w.PutAs(world.Record(`{"name":"v","type":"string"}`), "tel-3", 0, "", world.Epoch, world.Fields{"v": "2"})

	got := program.Planned(w, fmt.Sprintf(layout, ""), finding.FieldTypeChanged)
	if !strings.Contains(got, "That renames results such as sum_v to sum_v_number in all topics of the source.") {
		t.Errorf("the advice is: %s", got)
	}
	advised := fmt.Sprintf(layout, strings.Join(settingsIn(t, got), ", "))
	if got := program.Planned(w, advised, finding.FieldTypeChanged); got != "" {
		t.Errorf("after following the advice: %s", got)
	}
	program.MustRun(w, advised, program.WithRegistry(w))
	wantInSink(w, "out-tel-3", `"count":2,"sum_v_number":3}`)
	wantInSink(w, "out-tel-9", `"count":1,"sum_v_number":1}`)
}

func TestNumericStringsBesideNumbersNeedNoAdvice(t *testing.T) {
	const layout = "pipelines: {t: {source: {topics: mount, format: json, %s}, window: 1s, operations: sum, sink: {topic: out, format: json}}}"
	f := newFollower(t, jsonOf(`{"v":1}`, `{"v":"2"}`))
	got := program.Planned(f.World, fmt.Sprintf(layout, ""), finding.NumbersNotAggregated)
	if got != "" {
		t.Errorf("the advice is: %s", got)
	}
	program.MustRun(f.World, fmt.Sprintf(layout, ""))
	wantInSink(f.World, "out", `"count":2,"sum_v":3}`)
}

func TestInitOfAPatternAndOfAnAxis(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"telemetry.axis": 1, "telemetry.dome": 1})
	began := time.Now().Add(-time.Hour).Truncate(15 * time.Minute)
	for i := range 30 {
		at := began.Add(time.Duration(i) * 100 * time.Millisecond)
		w.PutTexts("telemetry.axis", 0, at, fmt.Sprintf(`{"position":%d.5}`, i))
		w.PutTexts("telemetry.dome", 0, at, `{"wind":3,"doors":[1,2]}`)
	}
	initSpec := func(topic string) (string, error) {
		text, _, err := initspec.Run(t.Context(), program.Config(w, "init"), topic, "")
		return strings.Replace(text, "    sink:\n", "    sink:\n      format: json\n", 1-strings.Count(text, "--sink-registry")), err
	}
	if _, err := initSpec("weather.*"); err == nil || !strings.Contains(err.Error(), "no topic matches") {
		t.Errorf("without a matching topic: %v", err)
	}
	_, refusal := initSpec("telemetry.*")
	if refusal == nil || !strings.Contains(refusal.Error(), "Begin with one topic, such as telemetry.axis.") {
		t.Fatalf("got %v", refusal)
	}
	text, err := initSpec("telemetry.axis")
	if err != nil {
		t.Fatal(err)
	}
	for _, setting := range settingsIn(t, refusal.Error()) {
		key, _, _ := strings.Cut(setting, ":")
		text = regexp.MustCompile("(?m)^( +)"+key+": .*$").ReplaceAllString(text, "${1}"+setting)
	}
	text = regexp.MustCompile("(?m)^ +expect: .*\n").ReplaceAllString(text, "")
	program.MustRun(w, text)
	wantInSink(w, "telemetry.axis-aggregated", `"mean_position":15,`, `"max_position":19.5`, `"increase_position":10`)
	wantInSink(w, "telemetry.dome-aggregated", `"mean_wind":3`, `"mean_doors_each":[1,2]`)
}
