package preflight_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

// A topic's schema changes: temp becomes temperature, with temp as an alias. A name of the spec
// finds both only if each record's own schema knows it. A restart between the records, with the
// window open, changes nothing: the records before it are read again, beside the later schema.
func TestRenamedField(t *testing.T) {
	for _, c := range []struct{ source, want string }{
		{"", `mount {"count":4,"mean_temp":10,"mean_temperature":20,"time":0.5}`},
		{", fields: [temp]", `mount {"count":4,"mean_temp":15,"time":0.5}`},
		{", fields: [temp, temperature]", `mount {"count":4,"mean_temp":10,"mean_temperature":20,"time":0.5}`},
		{", fields: [temp], where: temp > 0", `mount {"count":4,"mean_temp":15,"time":0.5}`},
		{", fields: [temperature], where: temperature > 0", `mount {"count":2,"mean_temperature":20,"time":0.5}`},
		{", exclude_fields: [temp]", `mount {"count":4,"mean_temperature":20,"time":0.5}`},
	} {
		for _, restart := range []bool{false, true} {
			t.Run(fmt.Sprint(c.source, restart), func(t *testing.T) {
				w := world.New(t, 1, map[string]int32{"mount": 1, "other": 1})
				after := world.Record(`{"name":"temperature","type":"double","aliases":["temp"]}`)
				w.Register(after, "other") // so that each name is in a schema at the start
				text := strings.Replace(fmt.Sprintf(world.MeansOf, c.source), "[mount]", "[mount, other]", 1)
				w.PutAs(world.Record(`{"name":"temp","type":"double"}`), "mount", 0, "", world.Epoch, world.Fields{"temp": 10.0}, world.Fields{"temp": 10.0})
				if restart {
					if _, err := program.RunAll(w, text, 1, false); err != nil {
						t.Fatal(err)
					}
				}
				w.PutAs(after, "mount", 0, "", world.Epoch.Add(100*time.Millisecond), world.Fields{"temperature": 20.0}, world.Fields{"temperature": 20.0})
				if _, err := program.RunAll(w, text, 1, true); err != nil {
					t.Fatal(err)
				}
				w.WantLines("mount-aggregated", c.want)
			})
		}
	}
}

// A field that was renamed and is no number any more is missing, as if the schema had no alias.
func TestRenamedFieldOfAnotherType(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"mount": 1, "other": 1})
	before := world.Record(`{"name":"temp","type":"double"}`)
	w.PutAs(before, "mount", 0, "", world.Epoch, world.Fields{"temp": 10.0})
	w.PutAs(world.Record(`{"name":"label","type":"string","aliases":["temp"]}`), "mount", 0, "", world.Epoch, world.Fields{"label": "warm"})
	w.Register(before, "other") // at the start, a topic has a number of that name
	if err := program.RunSpec(w, strings.Replace(fmt.Sprintf(world.MeansOf, ", fields: [temp]"), "[mount]", "[mount, other]", 1), 1); err != nil {
		t.Fatal(err)
	}
	w.WantLines("mount-aggregated", `mount {"count":2,"mean_temp":10,"time":0.5}`)
}

// Globs, ranges and fields with the names of the window are aggregated from end to end.
func TestSelectedFields(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"mount": 1})
	schema := world.Record(`{"name":"az","type":{"type":"record","name":"az","fields":[{"name":"angle","type":"double"},{"name":"torque","type":"double"}]}},
		{"name":"n","type":"int"},{"name":"count","type":"int"},{"name":"wave","type":{"type":"array","items":"float"}}`)
	for i := range 2 {
		w.PutAs(schema, "mount", 0, "", world.Epoch, world.Fields{
			"az": map[string]any{"angle": 1.0 + float64(i), "torque": 3.0}, "n": 4, "count": 5, "wave": []float32{6, 7, 8},
		})
	}
	if err := program.RunSpec(w, fmt.Sprintf(world.MeansOf, `, fields: ["az.*", n, "c*", "wave[0:2]"], map: {valu0: x}`), 1); err != nil {
		t.Fatal(err)
	}
	w.WantLines("mount-aggregated", `mount {"count":2,"mean_az_angle":1.5,"mean_az_torque":3,"mean_count":5,"mean_n":4,"mean_wave_0":6,"mean_wave_1":7,"time":0.5}`)
}

// The log of a start says which fields are aggregated, and what to list for other numbers. A topic
// of which none is aggregated is a warning.
func TestSelectionIsLogged(t *testing.T) {
	const az = `{"name":"az","type":{"type":"record","name":"az","fields":[{"name":"angle","type":"double"}]}}`
	for _, c := range []struct {
		schema string
		want   []string
	}{
		{world.Record(`{"name":"x","type":"int"},{"name":"count","type":"int"},` + az), []string{
			`level=INFO msg="Aggregating 2 fields of 1 topic: x, count." pipeline=p fields="[x count]"`,
			`level=WARN msg="The numbers in field az.angle are not aggregated." pipeline=p code=numbers-not-aggregated source=source fields=[az.angle] write="` + "`fields: ['*', 'az.*']` in the source\"",
		}},
		{world.Record(az), []string{
			`level=WARN msg="No field is aggregated in topic mount,`, `code=nothing-aggregated topics=[mount]`, `fields=[az.angle] write="` + "`fields: ['*', 'az.*']` in the source\"",
		}},
	} {
		w := world.New(t, 1, map[string]int32{"mount": 1})
		w.Register(c.schema, "mount")
		var log bytes.Buffer
		cfg := program.Config(w, "w")
		cfg.UntilEnd, cfg.Log = true, slog.New(slog.NewTextHandler(&log, nil))
		if _, err := kafka.Run(context.Background(), cfg, []*planner.Plan{testkit.Parsed(t, fmt.Sprintf(world.MeansOf, ""))}); err != nil {
			t.Fatal(err)
		}
		for _, want := range c.want {
			if !strings.Contains(log.String(), want) {
				t.Errorf("got %s, want %s", log.String(), want)
			}
		}
	}
}

func TestFieldsThatAreAggregated(t *testing.T) {
	play(t, "unaggregated", func(s *scene) {
		s.avroTopic("t", avroRecord("r", "x int", "y int"))
		s.avroTopic("u", avroRecord("r", "y int", "z int"))
		s.avroTopic("names", avroRecord("r", "name string"))
		s.with(byBackfill).check("each field is named once", "source: {topics: [t, u]}, operations: sum")
		s.with(byBackfill).check("a topic has no numbers", "source: {topics: [t, names]}, operations: sum", finding.NothingAggregated)
		s.avroTopic("arrays")
		s.putAvro("arrays", "arrays-value", avroRecord("r", "x int", `v {"type":"array","items":"int"}`), 2, 4, 2, 2, 0)
		s.with(byBackfill).check("records show the elements that are left out", "source: arrays, operations: sum", finding.NumbersNotAggregated)
		s.with(byWorker).check("a worker reads them for that", "source: arrays, operations: sum", finding.NumbersNotAggregated)
	})
}
