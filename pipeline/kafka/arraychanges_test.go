package kafka

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/commandapi/planapi"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
	"github.com/twmb/franz-go/pkg/sr"
)

// These tests change the types of fields under a spec that selects numbers, arrays and booleans by globs.

const wideSpec = `pipelines: {p: {source: {topics: tel, %s fields: ["*", "*[:]"], booleans: true}, window: {size: 1s, grace: 0s},
  operations: mean, min_sample_size: 1, sink: {topic: out, format: %s}}}`

// putV writes a record whose field v is a float64 or a []float64, with the schema that fits it.
func (w *world) putV(format string, second int, v any) {
	w.t.Helper()
	at := epoch.Add(time.Duration(second) * time.Second)
	text := strings.ReplaceAll(fmt.Sprintf(`{"v":%v}`, v), " ", ",")
	avroType := `"double"`
	protoType := "double"
	if _, isArray := v.([]float64); isArray {
		avroType = `{"type":"array","items":"double"}`
		protoType = "repeated double"
	}
	switch format {
	case "avro":
		w.putAs(record(`{"name":"v","type":`+avroType+`}`), "tel", 0, "", at, fields{"v": v})
	case "protobuf":
		w.putTexts("tel", 0, at, w.framed("tel", sr.TypeProtobuf, `syntax = "proto3"; message M { `+protoType+` v = 1; }`, text)...)
	default:
		w.putTexts("tel", 0, at, text)
	}
}

// wantNoWarnings checks a spec as plan --strict does.
func (w *world) wantNoWarnings(text string) {
	w.t.Helper()
	report, err := Preview(w.t.Context(), w.config("plan"), []*planner.Plan{testkit.Parsed(w.t, text)}, nil, planapi.Options{})
	if err != nil {
		w.t.Fatal(err)
	}
	for _, f := range report.Findings {
		// The records of these tests are years old.
		if f.Severity > finding.Note && f.Code != finding.SinkRetention {
			w.t.Errorf("plan reports %s: %s", f.Code, f.Message)
		}
	}
}

func TestNumberBecomesAnArrayUnderALiveWorker(t *testing.T) {
	for _, format := range []string{"avro", "protobuf", "json"} {
		for _, sink := range []string{"json", "avro"} {
			t.Run(format+" to "+sink, func(t *testing.T) {
				w := newWorld(t, 1, map[string]int32{"tel": 1})
				text := fmt.Sprintf(wideSpec, map[string]string{"json": "format: json,"}[format], sink)
				var log *journal
				awaitCalm := func(results int) {
					t.Helper()
					w.await("the windows are written", func() bool {
						all := w.monitor.Pipelines()
						return len(all) > 0 && all[0].Results >= int64(results)
					})
					if active := w.monitor.Pipelines()[0].Problems; len(active) > 0 {
						t.Errorf("the status has the problems %+v", active)
					}
					for _, code := range []finding.Code{finding.FieldTypeChanged, finding.NumbersNotAggregated, finding.BadRecords} {
						if log.count("code="+string(code)) > 0 {
							t.Errorf("the log has %s:\n%s", code, log)
						}
					}
				}
				w.putV(format, 0, 1.0)
				w.wantNoWarnings(text)
				log, stop := w.start(testkit.Parsed(t, text))
				w.putV(format, 1, 3.0)
				awaitCalm(1)
				w.putV(format, 1, []float64{1, 2})
				w.putV(format, 2, []float64{1, 2})
				w.putV(format, 2, []float64{3, 6, 9})
				w.putV(format, 3, []float64{5})
				awaitCalm(3)
				stop()

				w.wantNoWarnings(text)
				w.putV(format, 3, []float64{7})
				w.putV(format, 4, 8.0)
				w.putV(format, 5, 8.0)
				log, stop = w.start(testkit.Parsed(t, text))
				awaitCalm(2)
				stop()

				results := w.texts("out")
				if sink == "avro" {
					results = strings.Split(w.lines("out"), "\n")
				}
				if len(results) != 5 || len(w.warningsIn("out")) > 0 {
					t.Fatalf("the results are %s, with the warnings %v", results, w.warningsIn("out"))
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
	w := newWorld(t, 1, map[string]int32{"tel": 1})
	w.putV("avro", 0, []float64{1})
	w.putAs(record(`{"name":"v","type":"string"}`), "tel", 0, "", epoch, fields{"v": "off"})
	got := w.planned(fmt.Sprintf(wideSpec, "", "json"), finding.FieldTypeChanged)
	if !strings.Contains(got, "changed from array of double to string") || !strings.Contains(got, "`exclude_fields: [v]`") {
		t.Errorf("got %s", got)
	}
}

func TestListedArrayIsNamedAsTheSpecHasIt(t *testing.T) {
	const listed = `pipelines: {p: {source: {topics: "tel*", fields: ["v[:]"]}, window: 1s, operations: mean}}`
	w := newWorld(t, 1, map[string]int32{"tel": 1, "tel-2": 1})
	w.putV("avro", 0, []float64{1})
	w.register(record(`{"name":"v","type":{"type":"array","items":"double"}}`), "tel-2")
	w.putV("avro", 0, 1.0)
	for code, want := range map[finding.Code]string{
		finding.FieldTypeChanged: "The spec lists it as an array of numbers, so these records cannot be used",
		finding.SchemaUnusable:   "field v[:]: v is of type double, not an array",
	} {
		if got := w.planned(listed, code); !strings.Contains(got, want) {
			t.Errorf("%s: got %s", code, got)
		}
	}
}

func TestPlanComparesTheElementsOfArrays(t *testing.T) {
	w := newWorld(t, 1, map[string]int32{"tel": 1})
	w.putAs(record(waveField+`,{"name":"on","type":"boolean"}`), "tel", 0, "", epoch, fields{"wave": []float64{1, 2}, "on": true})
	base := fmt.Sprintf(wideSpec, "", "json")
	for next, want := range map[string]string{
		fmt.Sprintf(wideSpec, "exclude_fields: ['wave[1]'],", "json"): "In recent records: mean_wave_each[1] 2 -> null.",
		strings.Replace(base, "[:]", "[*]", 1):                        "no longer writes mean_wave_each.",
		strings.Replace(base, "true", "false", 1):                     "no longer writes mean_on.",
	} {
		plans := []*planner.Plan{testkit.Parsed(t, next)}
		report, err := Preview(t.Context(), w.config("plan"), plans, []*planner.Plan{testkit.Parsed(t, base)}, planapi.Options{})
		if err != nil {
			t.Fatal(err)
		}
		if !slices.ContainsFunc(report.Findings, func(f finding.Finding) bool { return strings.Contains(f.Message, want) }) {
			t.Errorf("%s: got %v", next, report.Findings)
		}
	}
}
