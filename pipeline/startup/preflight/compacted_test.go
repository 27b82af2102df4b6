package preflight_test

import (
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// events is a compacted topic, and a pipeline that counts its records in windows of 5 minutes.
type events struct {
	*world.World
	plan *planner.Plan
	now  time.Time // a boundary of windows
}

const eventsSpec = `pipelines: {p: {source: {topics: events, format: json}, window: 5m, operations: sum,
	sink: {topic: out, format: avro, partitions: 1, config: {retention.ms: -1}}}}`

func newEvents(t *testing.T, lagHours int) events {
	e := events{world.New(t, 1, map[string]int32{"other": 1}), testkit.Parsed(t, eventsSpec), time.Now().Truncate(5 * time.Minute)}
	e.Create("events", map[string]string{"cleanup.policy": "compact", "retention.ms": "-1"})
	e.setLag(lagHours)
	return e
}

// setLag lets time pass, too: with a shorter lag, records are as if they were older.
func (e events) setLag(hours int) {
	lag := fmt.Sprint(hours * 3_600_000)
	if _, err := kadm.NewClient(e.Client).AlterTopicConfigs(e.T.Context(), []kadm.AlterConfig{{Name: "min.compaction.lag.ms", Value: &lag}}, "events"); err != nil {
		e.T.Fatal(err)
	}
}

// put writes a record for each key, whose x is its age in hours.
func (e events) put(hours int, keys string) {
	for _, key := range keys {
		r := &kgo.Record{Topic: "events", Key: []byte{byte(key)}, Value: fmt.Appendf(nil, `{"x":%d}`, hours), Timestamp: e.now.Add(-time.Duration(hours) * time.Hour)}
		if err := e.Client.ProduceSync(e.T.Context(), r).FirstErr(); err != nil {
			e.T.Fatal(err)
		}
	}
}

func (e events) run(change func(*kafka.Config)) error {
	cfg := program.Config(e.World, "w")
	cfg.UntilEnd, cfg.CloseOpen = true, true
	change(&cfg)
	_, err := kafka.Run(e.T.Context(), cfg, []*planner.Plan{e.plan})
	return err
}

func (e events) wantSums(want string) {
	e.T.Helper()
	var got []string
	for line := range strings.Lines(e.Lines("out")) {
		_, sum, _ := strings.Cut(line, `"sum_x":`)
		got = append(got, sum[:strings.IndexAny(sum, ",}")])
	}
	if slices.Sort(got); strings.Join(got, " ") != want {
		e.T.Errorf("got the sums %v, want %s", got, want)
	}
}

func leaveOpen(c *kafka.Config) { c.CloseOpen = false }

func TestFirstStartBeginsInsideTheLag(t *testing.T) {
	e := newEvents(t, 100)
	e.put(200, "aab")
	e.put(95, "cd")
	e.put(20, "ef")
	e.put(10, "g")
	e.Fake.Compact()
	if err := e.run(func(*kafka.Config) {}); err != nil {
		t.Fatal(err)
	}
	e.wantSums("10 40")
}

func TestRestartOnACompactedTopic(t *testing.T) {
	for lag, want := range map[int]string{100: "10 150", 52: "10 150", 40: "10"} { // the open window is within it, in its margin, or beyond
		t.Run(fmt.Sprint(lag), func(t *testing.T) {
			e := newEvents(t, 100)
			e.put(50, "ab")
			if err := e.run(leaveOpen); err != nil {
				t.Fatal(err)
			}
			e.put(50, "c")
			e.put(10, "d")
			e.setLag(lag)
			err := e.run(func(*kafka.Config) {})
			if lag < 50 {
				if err == nil || !strings.Contains(err.Error(), "older than min.compaction.lag.ms") {
					t.Fatalf("got %v", err)
				}
				err = e.run(func(c *kafka.Config) { c.Accept = true })
			}
			if err != nil {
				t.Fatal(err)
			}
			e.wantSums(want)
		})
	}
}

// The cleaner is faster than a worker that has found its place already.
func TestCompactionWhileReading(t *testing.T) {
	e := newEvents(t, 100)
	var once sync.Once
	e.Fake.ControlKey(int16(kmsg.Fetch), func(kmsg.Request) (kmsg.Response, error, bool) {
		e.Fake.SleepControl(func() {
			once.Do(func() {
				e.put(200, "abbc")
				e.put(10, "d")
				e.Fake.Compact()
			})
		})
		return nil, nil, false
	})
	p := program.Launch(e.World, nil, e.plan)
	e.Await("the pipeline stops", p.HasEnded)
	if err := p.Stop(); err == nil || !strings.Contains(err.Error(), "older than min.compaction.lag.ms") {
		t.Errorf("got %v", err)
	}
	e.wantSums("")
}

// backfill computes the windows of the last hours, and returns its log.
func (e events) backfill(hours, untilHours time.Duration) (string, error) {
	cfg, log := program.Config(e.World, "w"), &world.Journal{}
	cfg.Log = slog.New(slog.NewTextHandler(log, nil))
	request := backfill.Request{From: e.now.Add(-hours * time.Hour), To: e.now.Add(-untilHours * time.Hour), Mode: backfill.OnlyMissing}
	_, err := supervisor.Backfill(e.T.Context(), cfg, []*planner.Plan{e.plan}, request)
	return log.String(), err
}

// The fake cleaner ignores the lag, so it leaves the log of a topic that was cleaned before it got one.
func TestOutlierInTheCleanedPart(t *testing.T) {
	for name, hours := range map[string]int{"ahead of the clock": -5, "passed by the clock": 15} {
		t.Run(name, func(t *testing.T) {
			e := newEvents(t, 100)
			e.put(hours, "z")
			e.put(200, "aaab")
			e.put(20, "cd")
			e.put(10, "e")
			e.Fake.Compact()
			if err := e.run(func(*kafka.Config) {}); err != nil {
				t.Fatal(err)
			}
			e.wantSums("10 40")
		})
	}
}

// A worker has committed behind an outlier, and the cleaner takes records of the open window while it is down.
func TestRestartBehindAnOutlier(t *testing.T) {
	e := newEvents(t, 300)
	e.put(-5, "z")
	e.put(210, "y")
	e.put(200, "ab")
	if err := e.run(leaveOpen); err != nil {
		t.Fatal(err)
	}
	e.put(200, "aaa")
	e.put(10, "cd")
	e.setLag(100)
	e.Fake.Compact()
	if err := e.run(func(*kafka.Config) {}); err == nil || !strings.Contains(err.Error(), "compaction has removed records") {
		t.Errorf("got %v", err)
	}
	if err := e.run(func(c *kafka.Config) { c.Accept = true }); err != nil {
		t.Fatal(err)
	}
	e.wantSums("20 210")
}

// The stop for records that are older than the lag offers to raise it. That works only if nothing was removed.
func TestRaisingTheLagAfterAStop(t *testing.T) {
	for keys, want := range map[string]string{"cd": "10 200", "aa": ""} {
		t.Run(keys, func(t *testing.T) {
			e := newEvents(t, 100)
			e.put(50, "ab")
			if err := e.run(leaveOpen); err != nil {
				t.Fatal(err)
			}
			e.put(50, keys)
			e.put(10, "e")
			e.setLag(40)
			e.Fake.Compact()
			if err := e.run(func(*kafka.Config) {}); err == nil {
				t.Fatal("the pipeline does not stop")
			}
			e.setLag(100)
			if err := e.run(func(*kafka.Config) {}); (err == nil) != (want != "") {
				t.Errorf("got %v", err)
			}
			e.wantSums(want)
		})
	}
}

// The lag was raised after the cleaner had run, and the hole is too far into the log for a start to see it.
func TestHoleWithinTheLag(t *testing.T) {
	prepare := func(t *testing.T) events {
		e := newEvents(t, 100)
		var all []*kgo.Record
		for i := range 1000 {
			all = append(all, &kgo.Record{Topic: "events", Key: fmt.Appendf(nil, "key %d", i), Value: []byte(`{"x":0}`), Timestamp: e.now.Add(-60 * time.Hour)})
		}
		if err := e.Client.ProduceSync(t.Context(), all...).FirstErr(); err != nil {
			t.Fatal(err)
		}
		e.put(60, "aaa")
		e.put(20, "bc")
		e.put(10, "d")
		e.Fake.Compact()
		return e
	}
	t.Run("a worker stops until it may skip", func(t *testing.T) {
		e := prepare(t)
		if err := e.run(func(*kafka.Config) {}); err == nil || !strings.Contains(err.Error(), "--accept-offsets") {
			t.Fatalf("got %v", err)
		}
		if err := e.run(func(c *kafka.Config) { c.Accept = true }); err != nil {
			t.Fatal(err)
		}
		e.wantSums("10 40")
	})
	t.Run("a backfill begins again behind it", func(t *testing.T) {
		e := prepare(t)
		log, err := e.backfill(70, 1)
		if err != nil || !strings.Contains(log, "compaction has removed records") {
			t.Errorf("got %v and the log %s", err, log)
		}
		e.wantSums("10 40")
	})
}

// A topic has lost nothing. The messages name the lag that its history needs, and with that lag all is written.
func TestMessagesNameTheLag(t *testing.T) {
	e := newEvents(t, 100)
	e.put(200, "ab")
	e.put(150, "c")
	e.put(10, "d")
	planned := fmt.Sprint(program.Inspect(e.World, eventsSpec).Findings)
	ran := program.Launch(e.World, func(c *kafka.Config) { c.UntilEnd, c.CloseOpen = true, true }, e.plan)
	if err := <-ran.Done; err != nil {
		t.Fatal(err)
	}
	some, _ := e.backfill(160, 1)
	_, none := e.backfill(300, 120)
	advice := regexp.MustCompile(`min\.compaction\.lag\.ms to at least (\d+) .* cannot bring back`)
	hours := 0
	for _, c := range []struct {
		what, said string
		hours      int // of history that is asked for and that the topic has
	}{{"a backfill", some, 160}, {"a backfill without windows", fmt.Sprint(none), 200}, {"the log", ran.Log.String(), 200}, {"plan", planned, 200}} {
		found := advice.FindStringSubmatch(c.said)
		said := strings.ToLower(c.said)
		if found == nil || strings.Contains(said, "records are missing") || strings.Contains(said, "retention has removed") {
			t.Errorf("%s does not name the lag: %s", c.what, c.said)
			continue
		}
		ms, _ := strconv.Atoi(found[1])
		hours = ms / 3_600_000
		if least := c.hours * 10 / 9; hours <= least || hours > least+48 {
			t.Errorf("%s asks for a lag of %d hours, for %d hours of history", c.what, hours, c.hours)
		}
	}
	e.setLag(hours)
	if _, err := e.backfill(300, 1); err != nil {
		t.Fatal(err)
	}
	e.wantSums("10 150 400")
}

// The lag has to reach back to the start that the spec asks for, and no further.
func TestLagForAStart(t *testing.T) {
	e := newEvents(t, 10)
	e.put(2000, "a")
	e.put(1, "b")
	found := fmt.Sprint(program.Inspect(e.World, strings.Replace(eventsSpec, "window: 5m", "window: 1d, start: -72h", 1)).Findings)
	if !strings.Contains(found, "min.compaction.lag.ms of 36000000 (10h)") || !regexp.MustCompile(`to at least \d+ \(8[12]h\)`).MatchString(found) {
		t.Errorf("got %s", found)
	}
}
