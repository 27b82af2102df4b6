package plan_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

// These tests plan one spec for topics with different schemas.

func TestPlanWarnsOfAnEmptyTopicThatDoesNotFit(t *testing.T) {
	w := world.New(t, 1, nil)
	w.Create("tel-fans", nil)
	w.Create("tel-lamps", nil)
	w.PutAs(world.Record(`{"name":"x","type":"double"},{"name":"on","type":"boolean"}`), "tel-fans", 0, "", world.Epoch, world.Fields{"x": 1.0, "on": true})
	w.Register(world.Record(`{"name":"x","type":"double"},{"name":"on","type":{"type":"array","items":"boolean"}}`), "tel-lamps")
	const want = "warning: The records of topic tel-lamps cannot be used: field on is "
	all, listed := fmt.Sprintf(world.WithFields, `"*"`), fmt.Sprintf(world.WithFields, `["*", "on"]`)
	if got := program.Planned(w, all, finding.SchemaUnusable); got != "" {
		t.Errorf("without the field: %s", got)
	}
	if got := program.Planned(w, listed, finding.SchemaUnusable); !strings.HasPrefix(got, want) {
		t.Errorf("for a new pipeline: %s", got)
	}
	if err := program.RunSpec(w, all, 1); err != nil {
		t.Fatal(err)
	}
	if got := program.Planned(w, listed, finding.SchemaUnusable); !strings.HasPrefix(got, want) {
		t.Errorf("for a change of a deployed pipeline: %s", got)
	}
	if err := program.RunSpec(w, listed, 1); err != nil {
		t.Errorf("the spec does not start: %v", err)
	}
}

// Other fields become null, but a field that the spec lists by name makes the whole record unusable.
func TestPlanSaysWhatHappensIfAListedFieldBecomesAnArray(t *testing.T) {
	w := world.New(t, 1, nil)
	w.Create("tel-fans", nil)
	w.Create("tel-lamps", nil)
	const x = `{"name":"x","type":"double"},`
	for _, topic := range []string{"tel-fans", "tel-lamps"} {
		w.PutAs(world.Record(x+`{"name":"y","type":"double"}`), topic, 0, "", world.Epoch, world.Fields{"x": 1.0, "y": 1.0})
	}
	w.PutAs(world.Record(x+`{"name":"y","type":{"type":"array","items":"double"}}`), "tel-lamps", 0, "", world.Epoch, world.Fields{"x": 1.0, "y": []float64{1}})
	if got := program.Planned(w, fmt.Sprintf(world.WithFields, `"*"`), finding.FieldTypeChanged); !strings.Contains(got, "its statistics are null") {
		t.Errorf("with a glob: %s", got)
	}
	const (
		layout = "pipelines: {t: {sources: [%s], window: 1s, operations: max%s}}"
		both   = `{topics: "tel-*", fields: [x, "y"]}`
		own    = `its own entry in sources, with the same settings but its own list of fields, and make sure that the spec sets sink.topic to "{topic}-aggregated"`
	)
	for _, c := range []struct {
		source, sink string
		mayBeSplit   bool
	}{
		{both, "", true},
		{`{topics: "tel-*", fields: ["*", "y"]}`, "", true},
		{both, ", sink: out", false},
		{both, ", shard: partition, group_by: $partition", false},
		{`{topics: tel-lamps, fields: [x, "y"]}`, "", false},
	} {
		got := program.Planned(w, fmt.Sprintf(layout, c.source, c.sink), finding.FieldTypeChanged)
		if !strings.Contains(got, "these records cannot be used") || strings.Contains(got, "own entry") != c.mayBeSplit || c.mayBeSplit && !strings.Contains(got, own) {
			t.Errorf("%v: %s", c, got)
		}
		if got := program.Planned(w, fmt.Sprintf(layout, c.source, c.sink), finding.SchemaUnusable); got == "" || strings.Contains(got, own) != c.mayBeSplit {
			t.Errorf("%v: %s", c, got)
		}
	}
	if got := program.Planned(w, fmt.Sprintf(layout, both, `, rollups: [1m], sink: "out-{size}.{topic}"`), finding.FieldTypeChanged); !strings.Contains(got, "own entry") || strings.Contains(got, "sink.topic") {
		t.Errorf("with a sink of its own: %s", got)
	}
	for _, advised := range []string{
		fmt.Sprintf(layout, `{topics: "tel-*", fields: [x]}`, ""),
		fmt.Sprintf(layout, both+`, {topics: tel-lamps, fields: [x]}`, `, sink: "{topic}-aggregated"`),
	} {
		for _, code := range []finding.Code{finding.FieldTypeChanged, finding.SchemaUnusable, finding.FieldConflict} {
			if got := program.Planned(w, advised, code); got != "" {
				t.Errorf("%s: %s", advised, got)
			}
		}
	}
}

func TestPlanNotesElementsThatARangeLeavesOut(t *testing.T) {
	w := world.New(t, 1, nil)
	w.Create("tel-mirror", nil)
	const array = `{"name":%q,"type":{"type":"array","items":"double"}}`
	schema := world.Record(fmt.Sprintf(array+","+array, "force", "tilt"))
	w.PutAs(schema, "tel-mirror", 0, "", world.Epoch, world.Fields{"force": make([]float64, 72), "tilt": make([]float64, 3)})
	for selection, want := range map[string]string{
		`["*", "*[0:8]"]`:          "leave out 64 of 72 in force[] of topic tel-mirror. ",
		`"*[2:8]"`:                 "leave out 66 of 72 in force[] of topic tel-mirror, 2 of 3 in tilt[] of topic tel-mirror. ",
		`["*[0:2]", "*[*]"]`:       "",
		`"*[0:72]"`:                "",
		`["*[0:8]", "*[8:80]"]`:    "",
		`["*[0:3]", "force[0:8]"]`: "leave out 64 of 72 in force[] of topic tel-mirror. ",
		`["force[0]", "force[5]"]`: "", // Whoever names single elements has chosen them.
		`"force[0:71]", exclude_fields: "force[71]"`: "",
		`"force[0:72]", exclude_fields: "force[3]"`:  "",
		`"*[0:8]", exclude_fields: [force]`:          "",
	} {
		got := program.Planned(w, fmt.Sprintf(world.WithFields, selection), finding.NumbersNotAggregated)
		if want == "" && got != "" || want != "" && !(strings.HasPrefix(got, "note: ") && strings.Contains(got, want)) {
			t.Errorf("fields: %s gives %q, want %q", selection, got, want)
		}
	}
}

// A topic in which a number has become an array gets its own entry in sources, with a range, while a window is open.
func TestOwnSourceForANumberThatBecomesAnArray(t *testing.T) {
	const before = `
pipelines:
  telemetry:
    source:
      topics: "telemetry.*"
      exclude: "telemetry.test*"
      time: {field: stamp, unit: s}
      exclude_fields: seq
    window: {size: 1s, grace: 2s}
    operations: [min, mean, max, stdev]
    min_sample_size: 1
    sink:
      topic: "stats.{topic}"
      format: influx
      partitions: 1
      config: {retention.ms: 30d}
`
	const recipe = `
pipelines:
  telemetry:
    sources:
      - topics: "telemetry.*"
        exclude: ["telemetry.test*", telemetry.dome]
        time: {field: stamp, unit: s}
        exclude_fields: seq
      - topics: telemetry.dome
        time: {field: stamp, unit: s}
        fields: [wind, humidity, "*[0:4]"]
    window: {size: 1s, grace: 2s}
    operations: [min, mean, max, stdev]
    min_sample_size: 1
    sink:
      topic: "stats.{topic}"
      format: influx
      partitions: 1
      config: {retention.ms: 30d}
`

	w := world.New(t, 1, nil)
	w.Create("telemetry.dome", nil)
	w.Create("telemetry.mount", nil)
	start := time.Now().Add(-time.Hour).Truncate(time.Second)
	put := func(topic string, second int64, temperature any) {
		typ := `"double"`
		if _, isArray := temperature.([]float64); isArray {
			typ = `{"type":"array","items":"double"}`
		}
		schema := world.Record(`{"name":"stamp","type":"double"},{"name":"seq","type":"long"},{"name":"wind","type":"double"},` +
			`{"name":"humidity","type":"double"},{"name":"temperature","type":` + typ + `}`)
		stamp := start.Unix() + second
		w.PutAs(schema, topic, 0, "", time.Unix(stamp, 0), world.Fields{
			"stamp": float64(stamp), "seq": second, "wind": 5.0, "humidity": 40.0, "temperature": temperature,
		})
	}
	put("telemetry.dome", 0, 1.0)
	put("telemetry.dome", 10, 1.0) // The open window has a record from before the change.
	put("telemetry.dome", 10, []float64{1, 2, 3, 4})
	put("telemetry.mount", 0, 7.0)
	put("telemetry.mount", 10, 7.0)
	program.MustRun(w, before, program.WithRegistry(w), program.KeepOpen)
	if got := program.Planned(w, before, finding.FieldTypeChanged); !strings.Contains(got, "`fields: ['*', '*[:]']`") {
		t.Errorf("before the change: %s", got)
	}
	if got := program.Planned(w, recipe, finding.FieldTypeChanged); got != "" {
		t.Errorf("with the recipe: %s", got)
	}

	put("telemetry.dome", 10, []float64{3, 4, 5, 6})
	put("telemetry.mount", 10, 9.0)
	w.WantNoLog(program.MustRun(w, recipe, program.WithRegistry(w)), "level=WARN")
	for sink, want := range map[string][]string{
		"stats.telemetry.dome":  {"count=3", "mean_wind=5", "mean_temperature_0=2", "mean_temperature_3=5"},
		"stats.telemetry.mount": {"count=2", "mean_wind=5", "mean_temperature=8"},
	} {
		results := w.InOrder(sink)
		warnings := w.WarningsIn(sink)
		delete(warnings, string(finding.WindowsUncertain)) // The sources have changed.
		if len(results) != 2 || len(warnings) > 0 {
			t.Fatalf("%s has %d results, with the warnings %v", sink, len(results), warnings)
		}
		for _, field := range want {
			if !strings.Contains(string(results[1].Value), field) {
				t.Errorf("%s lacks %s in %s", sink, field, results[1].Value)
			}
		}
	}
}

// A subject has two record types, and where leaves out the one that was registered last and does not fit.
func TestPlanAcceptsATypeThatWhereLeavesOut(t *testing.T) {
	w := world.New(t, 1, nil)
	w.Create("tel-fans", nil)
	const typ = `{"type":"record","name":%q,"fields":[{"name":"x","type":"double"},{"name":"value","type":%q}]}`
	w.PutAs(fmt.Sprintf(typ, "reading", "double"), "tel-fans", 0, "", world.Epoch, world.Fields{"x": 1.0, "value": 1.0})
	w.PutAs(fmt.Sprintf(typ, "remark", "string"), "tel-fans", 0, "", world.Epoch, world.Fields{"x": 0.0, "value": "oiled"})
	text := fmt.Sprintf(world.WithFields, `[x, value], where: "x > 0"`)
	if got := program.Planned(w, text, finding.SchemaUnusable); got != "" {
		t.Error(got)
	}
	w.WantNoLog(program.MustRun(w, text, func(c *kafka.Config) { c.Registries = program.Config(w, "").Registries }), "code=bad-records")
}

// The latest version of a subject is of a type without the within path, so the checks look at all its versions.
func TestPlanAcceptsAnOldVersionThatDoesNotFit(t *testing.T) {
	w := world.New(t, 1, nil)
	w.Create("tel-fans", nil)
	const reading = `{"name":"data","type":{"type":"record","name":"data","fields":[{"name":"value","type":%q}]}}`
	w.Register(world.Record(fmt.Sprintf(reading, "string")), "tel-fans")
	w.PutAs(world.Record(fmt.Sprintf(reading, "double")), "tel-fans", 0, "", world.Epoch, world.Fields{"data": map[string]any{"value": 1.0}})
	w.Register(`{"type":"record","name":"remark","fields":[{"name":"text","type":"string"}]}`, "tel-fans")
	if got := program.Planned(w, fmt.Sprintf(world.WithFields, "value, within: data"), finding.SchemaUnusable); got != "" {
		t.Error(got)
	}
}

// A release has registered a version in which a listed number is an array, and no record has that version yet.
func TestPlanWarnsOfANewVersionThatDoesNotFit(t *testing.T) {
	for _, selection := range []string{`[x, value]`, `[x, value], where: "x > 0"`} {
		w := world.New(t, 1, nil)
		const typ = `{"type":"record","name":"reading","fields":[{"name":"x","type":"double"},{"name":"value","type":%s}]}`
		for _, topic := range []string{"tel-dome", "tel-fans"} {
			w.Create(topic, nil)
			w.PutAs(fmt.Sprintf(typ, `"double"`), topic, 0, "", world.Epoch, world.Fields{"x": 1.0, "value": 1.0})
		}
		w.Register(fmt.Sprintf(typ, `{"type":"array","items":"double"}`), "tel-fans")
		got := program.Planned(w, fmt.Sprintf(world.WithFields, selection), finding.SchemaUnusable)
		if !strings.Contains(got, "tel-fans") || strings.Contains(got, "tel-dome") {
			t.Errorf("fields: %s: got %q, want a warning of tel-fans alone", selection, got)
		}
	}
}
