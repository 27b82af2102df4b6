package plan_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/command/plan"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

// These tests change the types of fields under a spec that selects numbers, arrays and booleans by globs.

const wideSpec = `pipelines: {p: {source: {topics: tel, %s fields: ["*", "*[:]"], booleans: true}, window: {size: 1s, grace: 0s},
  operations: mean, min_sample_size: 1, sink: {topic: out, format: %s}}}`

// wantNoWarnings checks a spec as plan --strict does.
func wantNoWarnings(w *world.World, text string) {
	w.T.Helper()
	report, err := plan.Preview(w.T.Context(), program.Config(w, "plan"), []*planner.Plan{testkit.Parsed(w.T, text)}, nil, plan.Options{})
	if err != nil {
		w.T.Fatal(err)
	}
	for _, f := range report.Findings {
		// The records of these tests are years old.
		if f.Severity > finding.Note && f.Code != finding.SinkRetention {
			w.T.Errorf("plan reports %s: %s", f.Code, f.Message)
		}
	}
}

func TestNumberBecomesAnArrayUnderALiveWorker(t *testing.T) {
	for _, format := range []string{"avro", "protobuf", "json"} {
		for _, sink := range []string{"json", "avro"} {
			t.Run(format+" to "+sink, func(t *testing.T) {
				w := world.New(t, 1, map[string]int32{"tel": 1})
				text := fmt.Sprintf(wideSpec, map[string]string{"json": "format: json,"}[format], sink)
				var log *world.Journal
				awaitCalm := func(results int) {
					t.Helper()
					w.Await("the windows are written", func() bool {
						all := w.Monitor.Pipelines()
						return len(all) > 0 && all[0].Results >= int64(results)
					})
					if active := w.Monitor.Pipelines()[0].Problems; len(active) > 0 {
						t.Errorf("the status has the problems %+v", active)
					}
					for _, code := range []finding.Code{finding.FieldTypeChanged, finding.NumbersNotAggregated, finding.BadRecords} {
						if log.Count("code="+string(code)) > 0 {
							t.Errorf("the log has %s:\n%s", code, log)
						}
					}
				}
				w.PutV(format, 0, 1.0)
				wantNoWarnings(w, text)
				log, stop := program.Start(w, testkit.Parsed(t, text))
				w.PutV(format, 1, 3.0)
				awaitCalm(1)
				w.PutV(format, 1, []float64{1, 2})
				w.PutV(format, 2, []float64{1, 2})
				w.PutV(format, 2, []float64{3, 6, 9})
				w.PutV(format, 3, []float64{5})
				awaitCalm(3)
				stop()

				wantNoWarnings(w, text)
				w.PutV(format, 3, []float64{7})
				w.PutV(format, 4, 8.0)
				w.PutV(format, 5, 8.0)
				log, stop = program.Start(w, testkit.Parsed(t, text))
				awaitCalm(2)
				stop()

				results := w.Texts("out")
				if sink == "avro" {
					results = strings.Split(w.Lines("out"), "\n")
				}
				if len(results) != 5 || len(w.WarningsIn("out")) > 0 {
					t.Fatalf("the results are %s, with the warnings %v", results, w.WarningsIn("out"))
				}
				var got []string
				for _, text := range results {
					var r struct {
						Time   float64
						Number float64   `json:"mean_v"`
						Array  []float64 `json:"mean_v_each"`
					}
					if err := json.Unmarshal([]byte(text[strings.IndexByte(text, '{'):]), &r); err != nil {
						t.Fatal(err)
					}
					got = append(got, fmt.Sprintf("%d: %v %v", int64(r.Time)%100, r.Number, r.Array))
				}
				slices.Sort(got)
				if want := []string{"0: 1 []", "1: 3 [1 2]", "2: 0 [2 4 9]", "3: 0 [6]", "4: 8 []"}; !slices.Equal(got, want) {
					t.Errorf("got %q, want %q", got, want)
				}
			})
		}
	}
}

func TestPlanNoticesAnArrayThatBecomesAString(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"tel": 1})
	w.PutV("avro", 0, []float64{1})
	w.PutAs(world.Record(`{"name":"v","type":"string"}`), "tel", 0, "", world.Epoch, world.Fields{"v": "off"})
	got := program.Planned(w, fmt.Sprintf(wideSpec, "", "json"), finding.FieldTypeChanged)
	if !strings.Contains(got, "changed from array of double to string") || !strings.Contains(got, "`exclude_fields: [v]`") {
		t.Errorf("got %s", got)
	}
}

func TestListedArrayIsNamedAsTheSpecHasIt(t *testing.T) {
	const listed = `pipelines: {p: {source: {topics: "tel*", fields: ["v[:]"]}, window: 1s, operations: mean}}`
	w := world.New(t, 1, map[string]int32{"tel": 1, "tel-2": 1})
	w.PutV("avro", 0, []float64{1})
	w.Register(world.Record(`{"name":"v","type":{"type":"array","items":"double"}}`), "tel-2")
	w.PutV("avro", 0, 1.0)
	for code, want := range map[finding.Code]string{
		finding.FieldTypeChanged: "The spec lists it as an array of numbers, so these records cannot be used",
		finding.SchemaUnusable:   "field v[:]: v is of type double, not an array",
	} {
		if got := program.Planned(w, listed, code); !strings.Contains(got, want) {
			t.Errorf("%s: got %s", code, got)
		}
	}
}

func TestPlanComparesTheElementsOfArrays(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"tel": 1})
	w.PutAs(world.Record(world.WaveField+`,{"name":"on","type":"boolean"}`), "tel", 0, "", world.Epoch, world.Fields{"wave": []float64{1, 2}, "on": true})
	base := fmt.Sprintf(wideSpec, "", "json")
	for next, want := range map[string]string{
		fmt.Sprintf(wideSpec, "exclude_fields: ['wave[1]'],", "json"): "In recent records: mean_wave_each[1] 2 -> null.",
		strings.Replace(base, "[:]", "[*]", 1):                        "no longer writes mean_wave_each.",
		strings.Replace(base, "true", "false", 1):                     "no longer writes mean_on.",
	} {
		plans := []*planner.Plan{testkit.Parsed(t, next)}
		report, err := plan.Preview(t.Context(), program.Config(w, "plan"), plans, []*planner.Plan{testkit.Parsed(t, base)}, plan.Options{})
		if err != nil {
			t.Fatal(err)
		}
		if !slices.ContainsFunc(report.Findings, func(f finding.Finding) bool { return strings.Contains(f.Message, want) }) {
			t.Errorf("%s: got %v", next, report.Findings)
		}
	}
}
