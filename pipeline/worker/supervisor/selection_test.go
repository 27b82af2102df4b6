package supervisor_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/groupname"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/command/audit"
	"github.com/aggrun/aggrun/pipeline/command/explain"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kadm"
)

// This file tests what the commands for one topic cost, and which topics a worker names. The rules of --topic are tested in
// cmd/aggrun.

const ofInstruments = `pipelines: {p: {source: {topics: "site-*"%s}, window: 1h, idle: off, %s}}`

// instrumentWorld has topics such as site-007. Each has a field that the others lack, such as own7, and two records on
// 1 April, of which the second closes the hour of the first.
func instrumentWorld(t *testing.T, topics int) *world.World {
	w := world.New(t, 1, nil)
	for i := range topics {
		w.Create(fmt.Sprintf("site-%03d", i), nil)
		putReading(w, i, world.OnApril(1, 0))
		putReading(w, i, world.OnApril(1, 2))
	}
	return w
}

func putReading(w *world.World, instrument int, at time.Time) {
	own := fmt.Sprint("own", instrument)
	schema := `{"type":"record","name":"r","fields":[{"name":"x","type":"double"},{"name":"` + own + `","type":"double"}]}`
	w.PutAs(schema, fmt.Sprintf("site-%03d", instrument), 0, "", at, world.Fields{"x": 1.0, own: 2.0})
}

func TestOneTopicCostsTheSameAmongMany(t *testing.T) {
	text := fmt.Sprintf(ofInstruments, ", exclude_fields: own9", "operations: sum, rollups: [2h]")
	plans := []*planner.Plan{testkit.Parsed(t, text)}
	commands := map[string]func(*testing.T, kafka.Config) (results int64, err error){
		"audit": func(t *testing.T, cfg kafka.Config) (int64, error) {
			summary, err := audit.Run(t.Context(), cfg, plans, audit.Options{
				Topics:   []string{"site-003"},
				Selects:  func(spec.Window) bool { return true },
				Allows:   func(string, string) bool { return false },
				Progress: func(string, string, int64, int64) {},
				Report:   func(r *audit.Result) error { return fmt.Errorf("unexpected finding: %+v", r) },
			})
			if err != nil {
				return 0, err
			}
			return summary.Sizes[0].Sinks[0].Equal, nil
		},
		"backfill": func(t *testing.T, cfg kafka.Config) (int64, error) {
			reports, err := supervisor.Backfill(t.Context(), cfg, plans, backfill.Request{To: world.OnApril(1, 2), Mode: backfill.Overwrite, Topics: []string{"site-004"}})
			if err != nil {
				return 0, err
			}
			return reports[0].Written, nil
		},
		"explain": func(t *testing.T, cfg kafka.Config) (int64, error) {
			report, err := explain.Run(t.Context(), cfg, plans[0], explain.Options{
				At:       world.OnApril(1, 0),
				For:      []string{"$topic=site-005"},
				Row:      func([]string, []any) error { return nil },
				Note:     func(text string) { t.Errorf("unexpected note: %s", text) },
				Progress: func(string, int64, int64) {},
			})
			return int64(len(report.Results)), err
		},
	}
	world.InVirtualTime(t, func(t *testing.T) {
		ofFew := map[string]int{}
		for _, topics := range []int{10, 60} {
			w := instrumentWorld(t, topics)
			if _, err := program.RunAll(w, text, 1, false); err != nil {
				t.Fatal(err)
			}
			putReading(w, 4, world.OnApril(1, 0)) // The backfill then has a result to write.
			for name, command := range commands {
				var asked requests
				cfg := program.Config(w, "")
				cfg.Registries = map[string]string{"source": asked.before(t, w.Source), "sink": asked.before(t, w.Sink)}
				if results, err := command(t, cfg); results != 1 || err != nil {
					t.Errorf("%s of one among %d topics has %d results and the error %v", name, topics, results, err)
				}
				if ofFew[name] == 0 {
					ofFew[name] = asked.total()
				}
				if asked.total() != ofFew[name] || asked.total() == 0 {
					t.Errorf("%s asks the registries %d times among %d topics, and %d times among 10", name, asked.total(), topics, ofFew[name])
				}
			}
		}
	})
}

func TestSelectedTopicLacksAField(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := instrumentWorld(t, 2)
		naming := func(field string) string {
			return fmt.Sprintf(ofInstruments, ", exclude_fields: own1", `operations: sum, aggregates: {v: "sum(`+field+`)"}`)
		}
		if _, err := program.RunAll(w, naming("own1"), 1, false); err != nil {
			t.Fatal(err)
		}
		putReading(w, 0, world.OnApril(1, 0))
		withRegistries := func(cfg *kafka.Config) { cfg.Registries = program.Config(w, "").Registries }
		request := backfill.Request{Mode: backfill.Overwrite, Topics: []string{"site-000"}}
		w.WantNoLog(program.WantBackfill(w, naming("own1"), request, 1, 0, withRegistries), "own1")
		report, _, err := program.Backfill(w, naming("typo"), request, withRegistries)
		if err == nil || !strings.Contains(err.Error(), "typo") || report.Written > 0 {
			t.Errorf("a field that no topic has gives %+v and the error %v", report, err)
		}
	})
}

func TestWorkerNamesTheTopicsOfLateRecords(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := instrumentWorld(t, 3)
		p := program.Launch(w, nil, testkit.Parsed(t, fmt.Sprintf(ofInstruments, "", "operations: sum")))
		w.Await("the results", func() bool { return p.State("p").Results == 3 })
		for instrument, want := range []string{"p --topic site-000 --from", "p --topic site-000 --topic site-001 --from", "p --from"} {
			putReading(w, instrument, world.OnApril(1, 0))
			w.Await("an audit with --only "+want, func() bool {
				losses := p.State("p").Losses
				return len(losses) == 1 && strings.Contains(losses[0].Command, want) && strings.Contains(p.Log.String(), want)
			})
		}
		if err := p.Stop(); err != nil {
			t.Error(err)
		}
	})
}

func TestDeletedTopicsAreCounted(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := instrumentWorld(t, 40)
		p := program.Launch(w, nil, testkit.Parsed(t, fmt.Sprintf(ofInstruments, "", "operations: sum")))
		w.Await("the results", func() bool { return p.State("p").Results == 40 })
		before := len(p.Log.String())
		for i := range 35 {
			if err := w.Fake.DeleteTopic(fmt.Sprintf("site-%03d", i)); err != nil {
				t.Fatal(err)
			}
		}
		w.Await("all deletions", func() bool {
			problems := p.State("p").Problems
			return len(problems) > 0 && problems[0].Code == finding.TopicDeleted && problems[0].Count == 35
		})
		// Two workers name the same topic first, so that aggrun status does not add up their counts.
		if first := p.State("p").Problems[0].First().Subject; first != "topic site-000" {
			t.Errorf("the first example is about %s", first)
		}
		log := p.Log.String()[before:]
		w.WantLog(log, "There are 35 cases like this")
		w.WantNoLog(log, " more")
		if err := p.Stop(); err != nil {
			t.Error(err)
		}
	})
}

// wantRepairOfAll checks that the log has a backfill for each topic, in the lines with a code.
func wantRepairOfAll(t *testing.T, log, code string, topics int) {
	t.Helper()
	var commands string
	for line := range strings.Lines(log) {
		if strings.Contains(line, "code="+code) {
			commands += line
		}
	}
	for i := range topics {
		topic := fmt.Sprintf("site-%03d", i)
		if !strings.Contains(commands, "--only p --from") && !strings.Contains(commands, "--topic "+topic) {
			t.Fatalf("no command covers %s:\n%s", topic, commands)
		}
	}
}

func TestWorkerRepairsAllSinksOfAProblem(t *testing.T) {
	const topics = 8
	const text = `pipelines: {p: {source: {topics: "site-*", format: json}, window: 1d, operations: sum,
  sink: {topic: "out-{topic}", format: json, config: {retention.ms: -1}}}}`
	filled := func(t *testing.T) *world.World {
		w := world.New(t, 1, nil)
		first := time.Date(2026, 5, 28, 12, 0, 0, 0, time.UTC)
		for i := range topics {
			topic := fmt.Sprintf("site-%03d", i)
			w.Create(topic, map[string]string{"retention.ms": "-1"})
			w.PutEvery(topic, first, time.Hour, int(time.Since(first)/time.Hour)+1)
		}
		return w
	}
	logOfWorker := func(w *world.World) string {
		p := program.Launch(w, func(c *kafka.Config) { c.Accept = true }, testkit.Parsed(w.T, text))
		time.Sleep(10 * time.Minute)
		if err := p.Stop(); err != nil {
			w.T.Error(err)
		}
		return p.Log.String()
	}
	t.Run("results with warnings", world.Virtually(func(t *testing.T) {
		w := filled(t)
		for i := range topics {
			w.DeleteBefore(fmt.Sprintf("site-%03d", i), 2)
		}
		wantRepairOfAll(t, logOfWorker(w), "results-with-warnings", topics)
	}))
	t.Run("moved offsets", world.Virtually(func(t *testing.T) {
		w := filled(t)
		logOfWorker(w)
		var offsets kadm.Offsets
		for i := range topics {
			offsets.Add(kadm.Offset{Topic: fmt.Sprintf("site-%03d", i), LeaderEpoch: -1})
		}
		group := groupname.Of(program.Config(w, "").Group, testkit.Parsed(t, text).Spec.Identity())
		if err := kadm.NewClient(w.Client).CommitAllOffsets(t.Context(), group, offsets); err != nil {
			t.Fatal(err)
		}
		wantRepairOfAll(t, logOfWorker(w), "offsets-moved", topics)
	}))
}
