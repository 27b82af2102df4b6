package kafka_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
)

// typedDays takes further settings of the sink and of the pipeline.
const typedDays = `pipelines: {p: {source: {topics: t1, format: json}, group_by: id, window: 1d, aggregates: {v: "sum(x)"},
  sink: {topic: out, partitions: 1, time: start, %s}%s}}`

func TestUnfitValueWarnsOnlyItsResultUntilABackfillFixesIt(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"t1": 1})
		w.PutTexts("t1", 0, world.OnApril(1, 6), `{"id":"a","x":1}`, `{"id":"b","x":2.5}`, `{"id":"c","x":3}`)
		w.PutTexts("t1", 0, world.OnApril(2, 6), `{"id":"a","x":0.5}`, "{", `{"id":"b","x":2}`)
		asLong := fmt.Sprintf(typedDays, "types: {v: long}", ", updates: {every: 1m}")
		w.WantLog(program.MustRun(w, asLong), "values-unfit", "the value 2.5 of v does not fit the type long")
		want := []string{"1 a: 1", "1 b: 1 values-missing", "1 c: 1", "2 a: 1 bad-records,values-missing", "2 b: 1 bad-records"}
		w.WantWarnings("out", want...)
		w.WantWarnings("out-updates", want...)

		// The same spec gives the same digests and warnings, so the updates topic needs no revision.
		overwrite := backfill.Request{Mode: backfill.Overwrite}
		before := len(w.InOrder("out-updates"))
		program.MustBackfill(w, asLong, overwrite)
		w.WantWarnings("out", want...)
		if after := len(w.InOrder("out-updates")); after != before {
			t.Errorf("a backfill with the same spec has added %d revisions", after-before)
		}
		program.WantBackfill(w, asLong, overwrite, 0, 0)

		program.MustBackfill(w, strings.Replace(asLong, "v: long", "v: double", 1), overwrite)
		want = []string{"1 a: 1", "1 b: 1", "1 c: 1", "2 a: 1 bad-records", "2 b: 1 bad-records"}
		w.WantWarnings("out", want...)
		w.WantWarnings("out-updates", want...)
	})
}

func TestRevisionsAddAndClearTheWarningOfAnUnfitValue(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"t1": 1})
		w.PutTexts("t1", 0, world.OnApril(1, 6), `{"id":"a","x":1}`, `{"id":"b","x":2.5}`, `{"id":"c","x":0.5}`)
		text := fmt.Sprintf(typedDays, "types: {v: long}", ", updates: {revise: 90d}")
		program.MustRun(w, text)
		before := len(w.InOrder("out-updates"))

		w.PutTexts("t1", 0, world.OnApril(1, 7), `{"id":"a","x":0.5}`, `{"id":"b","x":0.5}`)
		program.MustRun(w, text)
		w.WantWarnings("out-updates", "1 a: 2 values-missing", "1 b: 2", "1 c: 1 values-missing")
		if revised := len(w.InOrder("out-updates")) - before; revised != 2 {
			t.Errorf("%d results were revised, want 2", revised)
		}
	})
}

// The window has four pages. The last result of the first one is unfit, and the groups that merge are in different ones.
func TestTypesAcrossThePagesOfAWindow(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"t1": 1})
		w.PutTexts("t1", 0, world.OnApril(1, 6), `{"id":"1","x":1}`, `{"id":1,"x":1}`)
		want := []string{"1 1: 1"}
		for id := 'a'; id <= 'z'; id++ {
			x, warning := "1", ""
			if strings.ContainsRune("fghmz", id) {
				x, warning = "0.5", " values-missing"
			}
			w.PutTexts("t1", 0, world.OnApril(1, 6), fmt.Sprintf(`{"id":"%c","x":%s}`, id, x))
			want = append(want, fmt.Sprintf("1 %c: 1%s", id, warning))
		}
		text := fmt.Sprintf(typedDays, "types: {id: string, v: long}", "")
		plan, err := planner.Compile(testkit.Parsed(t, text).Spec, planner.Options{Results: 8})
		if err != nil {
			t.Fatal(err)
		}
		stop := program.RunsLive(w, []*planner.Plan{plan})
		defer stop()
		time.Sleep(3 * time.Minute) // The window waits for two.

		w.WantWarnings("out", want...)
		status := w.Monitor.Pipelines()[0]
		if got := status.WarnedResults["values-missing"]; got != 5 {
			t.Errorf("the status counts %d results with the warning, want 5", got)
		}
		if problems := fmt.Sprint(status.Problems); !strings.Contains(problems, `both written with id = "1"`) {
			t.Errorf("the merged groups are not among the problems: %s", problems)
		}
		all := w.InOrder("out")
		if len(all) != 28 || string(all[0].Key) == string(all[1].Key) {
			t.Errorf("got %d results, want 28 with keys of their own", len(all))
		}
	})
}

func TestTypesAndTimestampsKeepOpenWindows(t *testing.T) {
	for _, window := range []string{"1d", "{session: 12h}"} {
		t.Run(window, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, map[string]int32{"t1": 1})
			spec := func(sink string) string {
				return strings.NewReplacer("1d", window, "time: start, ", "").Replace(fmt.Sprintf(typedDays, sink, ", idle: off"))
			}
			w.PutTexts("t1", 0, world.OnApril(1, 6), `{"id":7,"x":1}`)
			program.MustRun(w, spec("format: json"), program.KeepOpen)
			w.PutTexts("t1", 0, world.OnApril(1, 8), `{"id":7,"x":2}`)
			program.MustRun(w, spec("time: end, timestamps: true, types: {id: string, v: long}"))

			want := `"count":2,"id":"7","window_start":"2026-04-01T00:00:00Z","window_end":"2026-04-02T00:00:00Z","v":3}`
			if window != "1d" {
				want = `"count":2,"id":"7","window_start":"2026-04-01T06:00:00Z","window_end":"2026-04-01T08:00:00Z","v":3}`
			}
			all := w.InOrder("out")
			if len(all) != 1 || !strings.HasSuffix(string(all[0].Value), want) || string(all[0].Key) != "[7]" || records.WarningsOf(all[0]) != nil {
				t.Errorf("got %q, want one result without warnings that has the key [7] and ends in %s", w.Texts("out"), want)
			}
		}))
	}
}

func TestTypedAvroSchemaHasOneTypeForEachField(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"t1": 1})
		registries := func(c *kafka.Config) { c.Registries = program.Config(w, "w").Registries }
		text := fmt.Sprintf(typedDays, "format: avro, nulls: nan, timestamps: true, types: {id: string, v: boolean, max_x: long}", ", operations: [min, max]")
		for day, id := range []string{`"a"`, "1"} { // The second start finds a registered schema, and a group of another type.
			w.PutTexts("t1", 0, world.OnApril(day+1, 6), `{"id":`+id+`,"x":1}`)
			program.MustRun(w, text, registries)
		}
		const timestamp = "[null map[logicalType:timestamp-millis type:long]]"
		want := map[string]string{
			"time": "double", "window_size": "double", "count": "long", "id": "[null string]", "window_start": timestamp,
			"window_end": timestamp, "min_x": "double", "max_x": "[null long]", "v": "[null boolean]",
		}
		if got := sinkTypes(w, "out"); fmt.Sprint(got) != fmt.Sprint(want) || len(w.InOrder("out")) != 2 {
			t.Errorf("got the types %v, want %v", got, want)
		}
	})
}
