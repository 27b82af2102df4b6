package kafka

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/aggrun/aggrun/internal/commandapi/auditapi"
	"github.com/aggrun/aggrun/internal/commandapi/explainapi"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// This file tests what the commands for one topic cost, and which topics a worker names. The rules of --topic are tested in
// cmd/aggrun.

const ofInstruments = `pipelines: {p: {source: {topics: "site-*"%s}, window: 1h, idle: off, %s}}`

// instrumentWorld has topics such as site-007. Each has a field that the others lack, such as own7, and two records on
// 1 April, of which the second closes the hour of the first.
func instrumentWorld(t *testing.T, topics int) *world {
	w := newWorld(t, 1, nil)
	for i := range topics {
		w.create(fmt.Sprintf("site-%03d", i), nil)
		w.putReading(i, onApril(1, 0))
		w.putReading(i, onApril(1, 2))
	}
	return w
}

func (w *world) putReading(instrument int, at time.Time) {
	own := fmt.Sprint("own", instrument)
	schema := `{"type":"record","name":"r","fields":[{"name":"x","type":"double"},{"name":"` + own + `","type":"double"}]}`
	w.putAs(schema, fmt.Sprintf("site-%03d", instrument), 0, "", at, fields{"x": 1.0, own: 2.0})
}

func TestOneTopicCostsTheSameAmongMany(t *testing.T) {
	text := fmt.Sprintf(ofInstruments, ", exclude_fields: own9", "operations: sum, rollups: [2h]")
	plans := []*planner.Plan{testkit.Parsed(t, text)}
	commands := map[string]func(*testing.T, Config) (results int64, err error){
		"audit": func(t *testing.T, cfg Config) (int64, error) {
			summary, err := Audit(t.Context(), cfg, plans, auditapi.Options{
				Topics:   []string{"site-003"},
				Selects:  func(spec.Window) bool { return true },
				Allows:   func(string, string) bool { return false },
				Progress: func(string, string, int64, int64) {},
				Report:   func(r *auditapi.Result) error { return fmt.Errorf("unexpected finding: %+v", r) },
			})
			if err != nil {
				return 0, err
			}
			return summary.Sizes[0].Sinks[0].Equal, nil
		},
		"backfill": func(t *testing.T, cfg Config) (int64, error) {
			reports, err := Backfill(t.Context(), cfg, plans, BackfillRequest{To: onApril(1, 2), Mode: BackfillOverwrite, Topics: []string{"site-004"}})
			if err != nil {
				return 0, err
			}
			return reports[0].Written, nil
		},
		"explain": func(t *testing.T, cfg Config) (int64, error) {
			report, err := Explain(t.Context(), cfg, plans[0], explainapi.Options{
				At:       onApril(1, 0),
				For:      []string{"$topic=site-005"},
				Row:      func([]string, []any) error { return nil },
				Note:     func(text string) { t.Errorf("unexpected note: %s", text) },
				Progress: func(string, int64, int64) {},
			})
			return int64(len(report.Results)), err
		},
	}
	inVirtualTime(t, func(t *testing.T) {
		ofFew := map[string]int{}
		for _, topics := range []int{10, 60} {
			w := instrumentWorld(t, topics)
			if _, err := w.runAll(text, 1, false); err != nil {
				t.Fatal(err)
			}
			for name, command := range commands {
				var asked requests
				cfg := w.config("")
				cfg.Registries = map[string]string{"source": asked.before(t, w.source), "sink": asked.before(t, w.sink)}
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
	inVirtualTime(t, func(t *testing.T) {
		w := instrumentWorld(t, 2)
		naming := func(field string) string {
			return fmt.Sprintf(ofInstruments, ", exclude_fields: own1", `operations: sum, aggregates: {v: "sum(`+field+`)"}`)
		}
		if _, err := w.runAll(naming("own1"), 1, false); err != nil {
			t.Fatal(err)
		}
		withRegistries := func(cfg *Config) { cfg.Registries = w.config("").Registries }
		request := BackfillRequest{Mode: BackfillOverwrite, Topics: []string{"site-000"}}
		w.wantNoLog(w.wantBackfill(naming("own1"), request, 1, 0, withRegistries), "own1")
		report, _, err := w.backfill(naming("typo"), request, withRegistries)
		if err == nil || !strings.Contains(err.Error(), "typo") || report.Written > 0 {
			t.Errorf("a field that no topic has gives %+v and the error %v", report, err)
		}
	})
}

func TestWorkerNamesTheTopicsOfLateRecords(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := instrumentWorld(t, 3)
		p := w.launch(nil, testkit.Parsed(t, fmt.Sprintf(ofInstruments, "", "operations: sum")))
		w.await("the results", func() bool { return p.state("p").Results == 3 })
		for instrument, want := range []string{"p --topic site-000 --from", "p --topic site-000 --topic site-001 --from", "p --from"} {
			w.putReading(instrument, onApril(1, 0))
			w.await("an audit with --only "+want, func() bool {
				losses := p.state("p").Losses
				return len(losses) == 1 && strings.Contains(losses[0].Command, want) && strings.Contains(p.log.String(), want)
			})
		}
		if err := p.stop(); err != nil {
			t.Error(err)
		}
	})
}

func TestDeletedTopicsAreCounted(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := instrumentWorld(t, 40)
		p := w.launch(nil, testkit.Parsed(t, fmt.Sprintf(ofInstruments, "", "operations: sum")))
		w.await("the results", func() bool { return p.state("p").Results == 40 })
		before := len(p.log.String())
		for i := range 35 {
			if err := w.fake.DeleteTopic(fmt.Sprintf("site-%03d", i)); err != nil {
				t.Fatal(err)
			}
		}
		w.await("all deletions", func() bool {
			problems := p.state("p").Problems
			return len(problems) > 0 && problems[0].Code == finding.TopicDeleted && problems[0].Count == 35
		})
		// Two workers name the same topic first, so that aggrun status does not add up their counts.
		if first := p.state("p").Problems[0].First().Subject; first != "topic site-000" {
			t.Errorf("the first example is about %s", first)
		}
		log := p.log.String()[before:]
		w.wantLog(log, "There are 35 cases like this")
		w.wantNoLog(log, " more")
		if err := p.stop(); err != nil {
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
	filled := func(t *testing.T) *world {
		w := newWorld(t, 1, nil)
		first := time.Date(2026, 5, 28, 12, 0, 0, 0, time.UTC)
		for i := range topics {
			topic := fmt.Sprintf("site-%03d", i)
			w.create(topic, map[string]string{"retention.ms": "-1"})
			w.putEvery(topic, first, time.Hour, int(time.Since(first)/time.Hour)+1)
		}
		return w
	}
	logOfWorker := func(w *world) string {
		p := w.launch(func(c *Config) { c.Accept = true }, testkit.Parsed(w.t, text))
		time.Sleep(10 * time.Minute)
		if err := p.stop(); err != nil {
			w.t.Error(err)
		}
		return p.log.String()
	}
	t.Run("results with warnings", virtually(func(t *testing.T) {
		w := filled(t)
		for i := range topics {
			w.deleteBefore(fmt.Sprintf("site-%03d", i), 2)
		}
		wantRepairOfAll(t, logOfWorker(w), "results-with-warnings", topics)
	}))
	t.Run("moved offsets", virtually(func(t *testing.T) {
		w := filled(t)
		logOfWorker(w)
		var offsets kadm.Offsets
		for i := range topics {
			offsets.Add(kadm.Offset{Topic: fmt.Sprintf("site-%03d", i), LeaderEpoch: -1})
		}
		group := w.config("").withDefaults(nil).groupOf(testkit.Parsed(t, text))
		if err := kadm.NewClient(w.client).CommitAllOffsets(t.Context(), group, offsets); err != nil {
			t.Fatal(err)
		}
		wantRepairOfAll(t, logOfWorker(w), "offsets-moved", topics)
	}))
}
