package localrun_test

import (
	"cmp"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/spans"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/startup/localrun"
	"github.com/aggrun/aggrun/pipeline/startup/localrun/producer"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// role is a use that a spec can make of the field x: settings of its source, and of its pipeline. ~ stands
// where the names of fields begin.
type role struct{ source, pipeline string }

var roles = []role{
	{source: "time: ~x"},
	{source: "time: {field: ~x, unit: ns}"},
	{source: `time: {field: ~x, timezone: Asia/Tokyo}, where: "hour($time) != 3"`},
	{pipeline: `aggregates: {a: "max(day(~x))", b: "sum(~v * minute($time))"}`},
	{source: "time: ~x.y"},
	{source: `time: "~x[0]"`},
	{source: `time: d, derive: {d: "~x"}`},
	{source: `time: d, derive: {d: "epoch(~x) + 1"}`},
	{source: `time: d, derive: {d: "~x ?? ~at"}`},
	{source: "time: $key.x"},
	{source: "time: $header.x"},
	{source: "where: ~x"},
	{source: `where: "~x > 0"`},
	{source: `where: '~x == "a" or ~x.y != nil'`},
	{source: `where: '~x != nil and $key.x != 1 and $header.x != "a"'`},
	{source: "within: ~x", pipeline: "operations: mean"},
	{source: "within: ~x, time: y", pipeline: "group_by: $record.~v, aggregates: {a: max(y)}"},
	{source: `within: ~x.y, where: "$record.~v > 0"`, pipeline: "operations: mean"},
	{source: "key: int64", pipeline: "group_by: $key, aggregates: {a: max(~v)}"},
	{pipeline: "operations: [mean, mode]"},
	{source: "fields: ~x", pipeline: "operations: [sum, stdev, median, count_distinct, slope, first]"},
	{source: `fields: ["~x.*", "~x[0:2]"]`, pipeline: "operations: max"},
	{pipeline: "group_by: ~x, aggregates: {a: max(~v)}"},
	{pipeline: "group_by: ~x.*, aggregates: {a: max(~v)}"},
	{pipeline: `group_by: ["~x[0]", ~x.y], aggregates: {a: max(~v)}`},
	{pipeline: "group_by: [$key, $header.x], aggregates: {a: max(~v)}"},
	{pipeline: "group_by: $key.x, aggregates: {a: max(~v)}"},
	{pipeline: "group_by: ~x, window: {session: 1s}, aggregates: {a: max(~v)}"},
	{pipeline: "series: ~x, aggregates: {a: increase(~v)}"},
	{pipeline: "series: ~x.*, aggregates: {a: increase(~v)}"},
	{pipeline: "aggregates: {a: rate(~x), b: time_weighted_mean(~x)}"},
	{pipeline: `aggregates: {a: sum(~x), b: "approx_quantile(~x, 0.5)", c: approx_count_distinct(~x)}`},
	{pipeline: "aggregates: {a: last(~x), b: mode(~x), c: count(~x)}"},
	{pipeline: "aggregates: {a: last(trim(~x)), b: max(number(~x)), c: max(epoch(~x))}"},
	{pipeline: `aggregates: {a: "mean(~x[*])"}`},
	{pipeline: `aggregates: {a: "max(epoch(~x[*]))", b: "count_distinct(~x[*].y)"}`},
	{pipeline: `window: {from: {topic: spans, derive: {e: "~at + 1"}}, start: ~x, end: e}, aggregates: {a: max(~v)}`},
	{pipeline: "window: {from: spans, start: ~at, end: ~x}, aggregates: {a: max(~v)}"},
	{pipeline: `window: {from: {topic: spans, derive: {e: "~at + 1"}}, start: ~at, end: e, keep: ~x}, aggregates: {a: max(~v)}`},
	{pipeline: `window: {from: {topic: spans, derive: {e: "~at + ~x"}, where: "~x != 0"}, start: ~at, end: e}, aggregates: {a: max(~v)}`},
	{pipeline: `window: {from: {topic: spans, within: ~x, derive: {e: "$record.~at + 60"}}, start: y, end: e, scale: tai, empty: true}, aggregates: {a: max(~v)}`},
}

// TestEveryShapeInEveryRole gives each role of a field each shape of value, in each format. The checks of
// startup, the decoder, the engine and the encoders must give results or a message, and never panic.
func TestEveryShapeInEveryRole(t *testing.T) {
	byFormat, gave := map[spec.Format][]rolePlan{}, map[role]bool{}
	for _, shape := range testkit.Shapes() {
		if byFormat[shape.Format] == nil {
			byFormat[shape.Format] = plansOf(t, shape.Format)
		}
		w := write(t, shape)
		for _, p := range byFormat[shape.Format] {
			name := fmt.Sprint(shape.Name, " ", p.role, " ", p.Spec.Sink.Format)
			if gave[p.role] && !testsize.Plays(name, 24) {
				continue
			}
			n, messages := w.try(t, name, p.Plan)
			gave[p.role] = gave[p.role] || n > 0
			for _, m := range messages {
				if m == "" || strings.Contains(m, "%!") || strings.Contains(m, "<nil>") || strings.HasSuffix(m, " ") {
					t.Errorf("%s: the message is %q", name, m)
				}
			}
		}
	}
	for _, r := range roles {
		if !gave[r] {
			t.Errorf("%v: no shape gave a result, so the encoders were not tried", r)
		}
	}
}

// TestShapesThatPanicked has a case of each kind that the test above has found, since it plays only some.
func TestShapesThatPanicked(t *testing.T) {
	f := func(shape string, r role, want string) {
		t.Helper()
		all := testkit.Shapes()
		w := write(t, all[slices.IndexFunc(all, func(s testkit.Shape) bool { return s.Name == shape })])
		n, messages := w.try(t, shape, testkit.Parsed(t, "pipelines:\n"+r.text(0, w.Format)))
		if got := fmt.Sprint(n, " results; ", messages); !strings.Contains(got, want) {
			t.Errorf("%s %v: got %s, want %s", shape, r, got, want)
		}
	}
	f("json [1798189200]", role{source: "time: x"}, "field x is an object or an array, not a time; use the path of a value inside it, such as `x[0]`")
	f(`json ["a",true]`, role{source: "time: x"}, "field x is an object or an array, not a time")
	f("json []", role{`within: x.y, where: "$record.v > 0"`, "operations: mean"}, "0 results")
	f(`avro.schema.json{"type":"array","items":{"type":"integer"}} 1`, role{pipeline: "group_by: x, aggregates: {a: max(v)}"}, "1 results")
}

// text returns the line of a spec for the i-th role.
func (r role) text(i int, f spec.Format) string {
	rest := cmp.Or(r.pipeline, "aggregates: {a: max(~v)}")
	if !strings.Contains(rest, "window:") {
		rest += ", window: 1s"
	}
	text := fmt.Sprintf("  p%d: {source: {topics: t, format: %s, %s}, %s, sink: out%[1]d}\n", i, f, r.source, rest)
	return strings.ReplaceAll(text, "~", map[spec.Format]string{spec.FormatOTLP: "attributes."}[f])
}

type rolePlan struct {
	role role
	*planner.Plan
}

// plansOf returns a plan for each role that a format has, and each format of sinks.
func plansOf(t *testing.T, f spec.Format) (plans []rolePlan) {
	t.Helper()
	text, byName := "pipelines:\n", map[string]role{}
	for i, r := range roles {
		if f != spec.FormatInflux && f != spec.FormatOTLP || !strings.Contains(r.source+r.pipeline, "within") {
			text, byName[fmt.Sprint("p", i)] = text+r.text(i, f), r
		}
	}
	file := filepath.Join(t.TempDir(), "roles.yaml")
	must(t, os.WriteFile(file, []byte(text), 0o600))
	loaded, err := spec.Load([]string{file}, spec.Options{})
	must(t, err)
	for _, p := range loaded.Pipelines {
		for _, p.Sink.Format = range []spec.Format{spec.FormatAvro, spec.FormatJSON, spec.FormatInflux} {
			plan, err := planner.Compile(p, planner.Options{})
			must(t, err)
			plans = append(plans, rolePlan{byName[p.Name], plan})
		}
	}
	return plans
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// written is a shape as its producer writes it.
type written struct {
	testkit.Shape
	registry *localrun.Registry
	topic    *producer.Topic
	value    []byte
}

func write(t *testing.T, shape testkit.Shape) *written {
	t.Helper()
	return writeTo(t, localrun.NewRegistry(), shape)
}

func writeTo(t *testing.T, schemas *localrun.Registry, shape testkit.Shape) *written {
	t.Helper()
	w, dir := &written{Shape: shape, registry: schemas}, ""
	if shape.File != "" {
		dir = t.TempDir()
		must(t, os.WriteFile(filepath.Join(dir, "t"+shape.File), []byte(shape.Schema), 0o600))
	}
	p, err := producer.New(w.registry, dir)
	must(t, err)
	if w.topic, err = p.Topic("t", spec.Source{Format: shape.Format}); err == nil {
		w.value, err = w.topic.Value(nil, []byte(shape.Record))
	}
	if err != nil {
		t.Fatalf("%s: %v", shape.Name, err)
	}
	return w
}

var shapeTime = time.Unix(testkit.ShapeTime, 0)

// records returns three records, whose keys are like the value, the field alone, and a number of 8 bytes.
func (w *written) records(topic string) (all []*kgo.Record) {
	for i, key := range [][]byte{w.value, []byte(w.Value), make([]byte, 8)} {
		all = append(all, &kgo.Record{
			Topic: topic, Offset: int64(i), Timestamp: shapeTime.Add(time.Duration(i) * time.Millisecond),
			Key: key, Value: w.value, Headers: []kgo.RecordHeader{{Key: "x", Value: []byte(w.Value)}},
		})
	}
	return all
}

// try runs a plan as aggrun test and aggrun plan do. It returns the number of results, and all messages.
func (w *written) try(t *testing.T, name string, plan *planner.Plan) (n int, messages []string) {
	defer func() {
		if p := recover(); p != nil {
			t.Errorf("%s: panic: %v\n%s", name, p, debug.Stack())
		}
	}()
	note := func(err error) bool {
		if err != nil {
			messages = append(messages, err.Error())
		}
		return err == nil
	}
	// Records follow a refused start too: a running pipeline can meet any new shape.
	ctx, log, decode, topics := t.Context(), slog.New(slog.DiscardHandler), results.Cluster{Registry: w.registry.Client}.Decoder(), []string{"t"}
	if plan.Spec.Window.Spans != nil {
		topics = []string{"spans", "t"}
	}
	r, err := localrun.NewRig(ctx, localrun.Setup{
		Plans: []*planner.Plan{plan}, Topics: map[string]int32{topics[0]: 1, "t": 1}, Registry: w.registry,
		OnResult: func(_ *localrun.Stage, _ *stream.Result, result *kgo.Record) error {
			if _, err := decode(ctx, result); err != nil {
				t.Errorf("%s: the result %q cannot be read: %v", name, result.Value, err)
			}
			n++
			return nil
		},
		OnLoss: func(_ *localrun.Stage, d stream.DeadLetter) error { messages = append(messages, d.Reason); return nil },
		OnSpan: func(*localrun.Stage, spans.Entry) error { return nil },
	})
	must(t, err)
	warnings, err := producer.Start(ctx, r.Stages[0], map[string]*producer.Topic{"t": w.topic, "spans": w.topic}, map[string][][]byte{"t": {w.value}})
	for _, warning := range warnings {
		note(warning)
	}
	note(err)
	if !slices.ContainsFunc(topics, func(topic string) bool { return !note(r.Feed(shapeTime.UnixNano(), w.records(topic), localrun.Live)) }) {
		note(r.Finish())
	}
	if len(topics) == 1 {
		serde := records.New(plan, []*registry.Client{w.registry.Client}, nil, log)
		_, err = localrun.Run(ctx, plan, localrun.Input{Topics: []localrun.Topic{{Name: "t", Partitions: 1, Records: w.records("t")}}, Serde: serde, Now: shapeTime})
		note(err)
	}
	return n, messages
}
