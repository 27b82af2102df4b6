package preflight_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

// These tests follow the advice for a number that has become a record, or an array of records, in one topic.

// The window has records of both types. Listing v[0] or v.a would make those with a plain v unusable.
func TestAdviceForAChangedTypeKeepsEveryRecord(t *testing.T) {
	const (
		x      = `{"name":"x","type":"double"},`
		inner  = `{"type":"record","name":"V","fields":[{"name":"s","type":"string"},{"name":"a","type":"double"}]}`
		layout = "pipelines: {t: {sources: [%s], window: 1s, operations: max, min_sample_size: 1, sink: {topic: %q, format: json}}}"
	)
	innerValue := world.Fields{"s": "ok", "a": 7.0}
	for _, changed := range []struct {
		glob, typ, result string
		value             any
	}{
		{`"v.*"`, inner, `"max_v_a":7`, innerValue},
		{`"v.in.*"`, `{"type":"record","name":"W","fields":[{"name":"in","type":` + inner + `}]}`, `"max_v_in_a":7`, world.Fields{"in": innerValue}},
		{`"v[0:8].*"`, `{"type":"array","items":` + inner + `}`, `"max_v_0_a":7`, []any{innerValue}},
	} {
		for _, c := range []struct {
			before, says, after, sink string
			count                     int
		}{
			{`{topics: tel-b, fields: ["*", GLOB]}`, "also removes the statistics of v", `{topics: tel-b, fields: [x, GLOB]}`, "out", 2},
			{`{topics: tel-b, fields: [x, v]}`, "no longer lists this one", `{topics: tel-b, fields: [x, GLOB]}`, "out", 2},
			{`{topics: "tel-*", fields: ["*", GLOB]}`, "also removes the statistics of v", `{topics: "tel-*", fields: [x, GLOB]}`, "out", 3},
			{`{topics: "tel-*", fields: [x, v]}`, "in the source's other topics", `{topics: "tel-*", fields: [x, GLOB]}`, "out", 3},
			{`{topics: "tel-*"}`, "the same settings", `{topics: "tel-*"}, {topics: tel-b, fields: [x, GLOB]}`, "out-{topic}", 2},
		} {
			specOf := func(sources string) string {
				return fmt.Sprintf(layout, strings.ReplaceAll(sources, "GLOB", changed.glob), c.sink)
			}
			t.Run(changed.glob+c.before, func(t *testing.T) {
				w := world.New(t, 1, nil)
				for _, topic := range []string{"tel-a", "tel-b"} {
					w.Create(topic, nil)
					w.PutAs(world.Record(x+`{"name":"v","type":"double"}`), topic, 0, "", world.Epoch, world.Fields{"x": 1.0, "v": 1.0})
				}
				w.PutAs(world.Record(x+`{"name":"v","type":`+changed.typ+`}`), "tel-b", 0, "", world.Epoch, world.Fields{"x": 1.0, "v": changed.value})

				got := program.Planned(w, specOf(c.before), finding.FieldTypeChanged)
				if !strings.Contains(got, c.says) || !strings.Contains(got, "A glob such as "+changed.glob+" keeps them usable, but selects nothing within an excluded field") {
					t.Errorf("the advice is: %s", got)
				}
				if got := program.Planned(w, specOf(c.after), finding.FieldTypeChanged); got != "" {
					t.Errorf("after following the advice: %s", got)
				}
				program.MustRun(w, specOf(c.after), program.WithRegistry(w))
				results := w.InOrder(strings.ReplaceAll(c.sink, "{topic}", "tel-b"))
				if len(results) != 1 {
					t.Fatalf("there are %d results", len(results))
				}
				for _, want := range []string{fmt.Sprintf(`"count":%d,`, c.count), changed.result} {
					if !strings.Contains(string(results[0].Value), want) {
						t.Errorf("%s lacks %s", results[0].Value, want)
					}
				}
			})
		}
	}
}

func TestAdviceOffersNoGlobThatSelectsNothing(t *testing.T) {
	const x = `{"name":"x","type":"double"},`
	for _, changed := range []struct {
		typ         string
		value       any
		canBeListed bool
	}{
		{`{"type":"map","values":"double"}`, world.Fields{"a": 7.0}, true},
		{`{"type":"array","items":"string"}`, []string{"a"}, false},
		{`["double",{"type":"array","items":"double"}]`, world.Fields{"array": []float64{7}}, false}, // No path leads into this union.
	} {
		t.Run(changed.typ, func(t *testing.T) {
			w := world.New(t, 1, nil)
			w.Create("tel-a", nil)
			w.PutAs(world.Record(x+`{"name":"v","type":"double"}`), "tel-a", 0, "", world.Epoch, world.Fields{"x": 1.0, "v": 1.0})
			w.PutAs(world.Record(x+`{"name":"v","type":`+changed.typ+`}`), "tel-a", 0, "", world.Epoch, world.Fields{"x": 1.0, "v": changed.value})
			got := program.Planned(w, fmt.Sprintf(world.WithFields, `"*"`), finding.FieldTypeChanged)
			if got == "" || strings.Contains(got, "A glob") || strings.Contains(got, "If you list") != changed.canBeListed {
				t.Errorf("the advice is: %s", got)
			}
		})
	}
}

// Listing the elements would make the records with a single number unusable, so findings may advise only a glob.
func TestNoAdviceListsTheElementsOfAFormerNumber(t *testing.T) {
	const x = `{"name":"x","type":"double"},`
	for listed, code := range map[string]finding.Code{`[x, v]`: finding.FieldNotSeen, `"*"`: finding.NumbersNotAggregated} {
		w := world.New(t, 1, nil)
		w.Create("tel-a", nil)
		w.PutAs(world.Record(x+`{"name":"v","type":"double"}`), "tel-a", 0, "", world.Epoch, world.Fields{"x": 1.0, "v": 1.0})
		w.PutAs(world.Record(x+`{"name":"v","type":{"type":"array","items":"double"}}`), "tel-a", 0, "", world.Epoch, world.Fields{"x": 1.0, "v": []float64{7}})
		got := program.Planned(w, fmt.Sprintf(world.WithFields, listed), code)
		if got == "" || strings.Contains(got, "v[:]") || strings.Contains(got, "write") != strings.Contains(got, "`fields: ['*', '*[:]']`") {
			t.Errorf("with fields %s, %s says: %s", listed, code, got)
		}
	}
}
