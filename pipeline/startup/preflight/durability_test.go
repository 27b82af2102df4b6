package preflight_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// minuteSums returns a spec that sums the records of some topics by the minute of their field at.
func minuteSums(topics, settings string) string {
	return "pipelines: {p: {source: {topics: " + topics + ", format: json, time: at}, window: 1m, operations: sum, " + settings + "}}"
}

// putAged writes a record for each age of its event time. Their Kafka timestamps are the present.
func putAged(w *world.World, topic string, ages ...time.Duration) {
	for _, age := range ages {
		w.PutTexts(topic, 0, time.Now(), fmt.Sprintf(`{"at":%d,"x":1}`, time.Now().Add(-age).Unix()))
	}
}

// lastMonth is the age of old records. A new sink rounds it up to 30 days.
const lastMonth = 30*world.Day - time.Hour

// daysAndAnHour returns the retention.ms of a sink of minutes, where the age of a fresh result is rounded up to an hour.
func daysAndAnHour(days time.Duration) string {
	return fmt.Sprint((days*world.Day + time.Hour).Milliseconds())
}

func wantRetention(w *world.World, topic, want string) {
	w.T.Helper()
	if got := ownRetention(w, topic); got != want {
		w.T.Errorf("topic %s has retention.ms %q, want %q", topic, got, want)
	}
}

// wantKept lets the brokers apply retention, and counts the results that a topic has afterwards.
func wantKept(w *world.World, topic string, want int) {
	w.T.Helper()
	w.Fake.ApplyRetention()
	if got := w.Texts(topic); len(got) != want {
		w.T.Errorf("after retention, topic %s has %q, want %d results", topic, got, want)
	}
}

func TestNewSinksKeepResultsAsLongAsTheirSources(t *testing.T) {
	year := map[string]string{cluster.RetentionMS: world.DaysMS(365)}
	const unset = -1 // stands for the age of 1970
	for name, c := range map[string]struct {
		source         map[string]string
		ages           []time.Duration
		settings, want string
	}{
		"fresh records and the defaults": {ages: []time.Duration{0}},
		"last month's records":           {ages: []time.Duration{lastMonth}, want: daysAndAnHour(7 + 30)},
		"a source that keeps a year":     {source: year, want: daysAndAnHour(365)},
		"both":                           {source: year, ages: []time.Duration{lastMonth}, want: daysAndAnHour(365 + 30)},
		"a source that keeps less":       {source: map[string]string{cluster.RetentionMS: world.DaysMS(1)}, ages: []time.Duration{lastMonth}, want: daysAndAnHour(7 + 30)},
		"a source without a limit":       {source: map[string]string{cluster.RetentionMS: "-1"}, want: "-1"},
		"a source that is only compacted": {
			source: map[string]string{cluster.CleanupPolicy: "compact", cluster.CompactionLag: world.DaysMS(1)}, want: "-1",
		},
		"a start that skips the history": {ages: []time.Duration{lastMonth}, settings: "start: -47h", want: daysAndAnHour(7 + 2)},
		"a start at the end":             {ages: []time.Duration{lastMonth}, settings: "start: latest"},
		"an unset time":                  {ages: []time.Duration{unset, lastMonth}, want: daysAndAnHour(7 + 30)},
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, nil)
			w.Create("in", c.source)
			for _, age := range c.ages {
				if age == unset {
					age = time.Since(time.Unix(0, 0))
				}
				putAged(w, "in", age)
			}
			program.MustRun(w, minuteSums("in", "sink: out, updates: {every: 10s}, "+c.settings))
			wantRetention(w, "out", c.want)
			wantRetention(w, "out-updates", c.want)
		}))
	}
}

func TestFirstRunKeepsOldResultsOfEverySizeAndStage(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.NewBare(t, "in")
		putAged(w, "in", lastMonth, lastMonth-2*time.Hour)
		log := program.MustRun(w, minuteSums("in", "sink: out, rollups: 5m"))
		log += program.MustRun(w, "pipelines: {q: {source: {topics: out, format: json}, window: 10m, aggregates: {n: sum(sum_x)}, sink: later}}")
		if strings.Contains(log, "sink-retention") {
			t.Errorf("there is nothing to warn of:\n%s", log)
		}
		for _, sink := range []string{"out", "out-5m", "later"} {
			wantKept(w, sink, 2)
		}
	})
}

func TestSinkOfBackfillKeepsItsResults(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.NewBare(t, "in")
		putAged(w, "in", 2*lastMonth, lastMonth-time.Hour)
		request := backfill.Request{Mode: backfill.Elsewhere, From: time.Now().Add(-lastMonth)}
		program.WantBackfill(w, minuteSums("in", "sink: other, start: latest"), request, 1, 0)
		wantRetention(w, "other", daysAndAnHour(7+30))
		wantKept(w, "other", 1)
	})
}

func TestSinkOfBackfillKeepsHistoryThatWasImportedLater(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.NewBare(t, "in")
		putAged(w, "in", make([]time.Duration, 100)...)
		putAged(w, "in", lastMonth-time.Hour)
		request := backfill.Request{Mode: backfill.Elsewhere, From: time.Now().Add(-lastMonth), To: time.Now().Add(-world.Day)}
		program.WantBackfill(w, minuteSums("in", "sink: other, start: latest"), request, 1, 0)
		wantKept(w, "other", 1)
	})
}

func TestSinksOfDiscoveredTopicsFollowTheirOwnSources(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.NewBare(t, "in-a")
		worker := program.LaunchSpec(w, minuteSums("'in-*'", "sink: 'out-{topic}', start: latest"))
		defer worker.Stop()
		time.Sleep(5 * time.Second)
		w.Create("in-b", map[string]string{cluster.RetentionMS: world.DaysMS(365)})
		w.Create("in-c", nil)
		putAged(w, "in-c", lastMonth)
		time.Sleep(2 * time.Minute)
		wantRetention(w, "out-in-a", "")
		wantRetention(w, "out-in-b", daysAndAnHour(365))
		wantRetention(w, "out-in-c", daysAndAnHour(7+30))
	})
}

// A pipeline that has commits does not write its whole history to a new sink, but only what follows them.
func TestRenamedSinkKeepsWhatIsStillToBeWritten(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.NewBare(t, "in")
		putAged(w, "in", 2*lastMonth, lastMonth)
		program.MustRun(w, minuteSums("in", "sink: out, idle: off"), program.KeepOpen)
		program.MustRun(w, minuteSums("in", "sink: renamed, idle: off"))
		wantRetention(w, "renamed", daysAndAnHour(7+30))
		wantKept(w, "renamed", 1)
	})
}

// With a default of one replica, the embedded broker would still create two, so the test looks at the requests.
func TestNewTopicsHaveTheReplicasOfTheirSources(t *testing.T) {
	for name, c := range map[string]struct {
		source, usual, want int16
		sink                string
		refusal             *kerr.Error // of more than one replica
		refusesDefault      bool
	}{
		"the source has more":        {source: 2, usual: 1, want: 2},
		"the brokers have more":      {source: 1, usual: 2, want: -1},
		"the brokers have even more": {source: 2, usual: 3, want: -1},
		"a policy demands them":      {source: 2, usual: 1, want: 2, refusesDefault: true},
		"the spec wins":              {source: 2, usual: 1, want: 1, sink: "replication: 1"},
		"a policy forbids it":        {source: 2, usual: 1, want: -1, refusal: kerr.PolicyViolation},
		"too few brokers are up":     {source: 2, usual: 1, want: -1, refusal: kerr.InvalidReplicationFactor},
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, nil)
			if _, err := kadm.NewClient(w.Client).CreateTopic(t.Context(), 1, c.source, nil, "in"); err != nil {
				t.Fatal(err)
			}
			putAged(w, "in", 0, 0)
			w.PutTexts("in", 0, time.Now(), "not JSON")
			var created sync.Map
			w.Fake.ControlKey(int16(kmsg.CreateTopics), func(kreq kmsg.Request) (kmsg.Response, error, bool) {
				w.Fake.KeepControl()
				req := kreq.(*kmsg.CreateTopicsRequest)
				answer := kmsg.CreateTopicsResponseTopic{Topic: req.Topics[0].Topic, ReplicationFactor: c.usual}
				asked := req.Topics[0].ReplicationFactor
				if c.refusal != nil && asked > 1 {
					answer.ErrorCode = c.refusal.Code
				} else if c.refusesDefault && asked < 0 {
					answer.ErrorCode = kerr.PolicyViolation.Code
				} else if !req.ValidateOnly {
					created.Store(answer.Topic, asked)
					return nil, nil, false
				}
				resp := req.ResponseKind().(*kmsg.CreateTopicsResponse)
				resp.Topics = append(resp.Topics, answer)
				return resp, nil, true
			})
			log := program.MustRun(w, minuteSums("in", "aggregates: {n: increase(x)}, sink: {topic: out, "+c.sink+"}"))
			wants := map[string]int16{"out": c.want, "aggrun-state.g.p": c.want, "p-dead-letter": c.want}
			if c.sink != "" {
				wants["p-dead-letter"] = c.source // The settings of the sink do not apply to it.
			}
			for topic, want := range wants {
				if got, _ := created.Load(topic); got != want {
					t.Errorf("%s was created with replication %v, want %d", topic, got, want)
				}
				if strings.Contains(log, topic+" is less durable than its sources") != (c.refusal != nil) {
					t.Errorf("for %s, the log is:\n%s", topic, log)
				}
			}
		}))
	}
}

func TestPolicyAgainstLongRetentionDoesNotStopAPipeline(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, nil)
		w.Create("in", map[string]string{cluster.RetentionMS: "-1"})
		w.Enforce(world.RetentionPolicy{Days: 7})
		if log := program.MustRun(w, minuteSums("in", "sink: out")); !strings.Contains(log, "less durable than its sources") {
			t.Errorf("the log is:\n%s", log)
		}
	})
}

func TestBatchesRefuseSinksThatWouldDeleteTheirResults(t *testing.T) {
	run := func(w *world.World, text string) error {
		_, err := program.RunWith(w, text, func(*kafka.Config) {})
		return err
	}
	commands := map[string]func(*world.World, string) error{
		"run": run,
		"backfill": func(w *world.World, text string) error {
			_, _, err := program.Backfill(w, text, backfill.Request{Mode: backfill.Elsewhere})
			return err
		},
	}
	wantRefusal := func(w *world.World, err error, topic string) {
		w.T.Helper()
		if !strings.Contains(fmt.Sprint(err), "--entity-name "+topic+" --add-config retention.ms=-1") {
			w.T.Errorf("got %v, want a refusal with the command for %s", err, topic)
		}
		if got := w.Texts(topic); len(got) > 0 {
			w.T.Errorf("%s has %q", topic, got)
		}
	}
	for name, command := range commands {
		t.Run(name+" and its cure", world.Virtually(func(t *testing.T) {
			w := world.NewBare(t, "in", "out")
			putAged(w, "in", lastMonth, time.Hour)
			wantRefusal(w, command(w, minuteSums("in", "sink: out")), "out")
			w.KeepForEver("out")
			if err := command(w, minuteSums("in", "sink: out")); err != nil {
				t.Fatal(err)
			}
			wantKept(w, "out", 2)
		}))
		t.Run(name+" with a retention in the spec", world.Virtually(func(t *testing.T) {
			w := world.NewBare(t, "in", "out")
			putAged(w, "in", lastMonth)
			if err := command(w, minuteSums("in", "sink: {topic: out, config: {retention.ms: 90d}}")); err != nil {
				t.Error(err)
			}
			wantRetention(w, "out", "")
		}))
	}
	t.Run("a later run", world.Virtually(func(t *testing.T) {
		w := world.NewBare(t, "in")
		program.MustRun(w, minuteSums("in", "sink: out"))
		putAged(w, "in", lastMonth)
		wantRefusal(w, run(w, minuteSums("in", "sink: out")), "out")
	}))
	t.Run("an updates topic", world.Virtually(func(t *testing.T) {
		w := world.NewBare(t, "in", "out-updates")
		putAged(w, "in", lastMonth)
		wantRefusal(w, run(w, minuteSums("in", "sink: out, updates: {every: 10s}")), "out-updates")
	}))
	t.Run("an unset time is no reason, and hides none", world.Virtually(func(t *testing.T) {
		w := world.NewBare(t, "in", "out", "in2", "out2")
		putAged(w, "in", time.Since(time.Unix(0, 0)), time.Hour)
		program.MustRun(w, minuteSums("in", "sink: out"))
		putAged(w, "in2", time.Since(time.Unix(0, 0)), lastMonth)
		if err := run(w, minuteSums("in2", "sink: out2, id: other")); !strings.Contains(fmt.Sprint(err), "--entity-name out2") {
			t.Errorf("got %v, want a refusal", err)
		}
	}))
	t.Run("a live start only warns", world.Virtually(func(t *testing.T) {
		w := world.NewBare(t, "in", "out")
		putAged(w, "in", lastMonth, time.Hour)
		worker := program.LaunchSpec(w, minuteSums("in", "sink: out"))
		w.Await("a result", func() bool { return len(w.Texts("out")) > 0 })
		if err := worker.Stop(); err != nil || worker.Log.Count("the broker will remove results as they are written") != 1 {
			t.Errorf("got %v:\n%s", err, &worker.Log)
		}
	}))
}
