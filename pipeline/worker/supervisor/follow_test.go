package supervisor_test

import (
	"encoding/json"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/groupname"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/aggrun/aggrun/pipeline/worker/member"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// These tests run a second stage that follows the commits of its first stage.

const (
	partsSpec = `pipelines: {parts: {source: {topics: clicks, format: json}, group_by: $partition, shard: partition,
  window: {size: 10s, grace: 1s}, idle: 10s, aggregates: {n: count(ms)}, sink: {topic: parts, format: json}}}`
	wholeSpec = `pipelines: {whole: {source: {topics: parts, format: json},
  window: 10s, aggregates: {clicks: sum(n)}, sink: {topic: whole, format: json}}}`
)

// twoStages is a world with the topic clicks, whose third partition stays empty.
type twoStages struct {
	*world.World
	parts, whole *planner.Plan
	yesterday    time.Time
}

func newTwoStages(t *testing.T) *twoStages {
	return &twoStages{
		World:     world.New(t, 1, map[string]int32{"clicks": 3}),
		parts:     testkit.Parsed(t, partsSpec),
		whole:     testkit.Parsed(t, wholeSpec),
		yesterday: time.Now().Add(-24 * time.Hour).Truncate(time.Hour),
	}
}

// putClicks writes one click into each of yesterday's windows with the numbers [from, to).
func (w *twoStages) putClicks(partition int32, from, to int) {
	var clicks []*kgo.Record
	for i := from; i < to; i++ {
		at := w.yesterday.Add(time.Duration(i)*10*time.Second + 2*time.Second)
		clicks = append(clicks, &kgo.Record{Topic: "clicks", Partition: partition, Timestamp: at, Value: []byte(`{"ms":1}`)})
	}
	if err := w.Client.ProduceSync(w.T.Context(), clicks...).FirstErr(); err != nil {
		w.T.Fatal(err)
	}
}

func (w *twoStages) live(c *kafka.Config) {
	c.Registries = nil
	c.Writers = []*planner.Plan{w.parts, w.whole}
	c.Timing = member.Timing{}
}

// runToEnd runs some of the stages under --until-end, and returns the log.
func (w *twoStages) runToEnd(closeOpen bool, plans ...*planner.Plan) string {
	w.T.Helper()
	p := program.Launch(w.World, func(c *kafka.Config) {
		w.live(c)
		c.UntilEnd = true
		c.CloseOpen = closeOpen
	}, plans...)
	w.Await("the run has ended", p.HasEnded)
	if err := testkit.UnlessLate(p.Stop()); err != nil {
		w.T.Fatal(err)
	}
	return p.Log.String()
}

func (w *twoStages) wantTotal(windows, clicks int) {
	w.T.Helper()
	results := w.Texts("whole")
	sum := 0
	for _, text := range results {
		var result struct{ Clicks float64 }
		if err := json.Unmarshal([]byte(text[strings.Index(text, "{"):]), &result); err != nil {
			w.T.Fatal(err)
		}
		sum += int(result.Clicks)
	}
	if len(results) != windows || sum != clicks {
		w.T.Errorf("the second stage has %d clicks in %d windows, want %d in %d", sum, len(results), clicks, windows)
	}
}

func (w *twoStages) wantActive(p *program.Process, code finding.Code, want bool) {
	w.T.Helper()
	active := p.State("whole").Problems
	if slices.ContainsFunc(active, func(q problems.Problem) bool { return q.Code == code }) != want {
		w.T.Errorf("want %s to be active: %v; the problems are %+v", code, want, active)
	}
}

// The quiet partition is read to its end, and its last window ended a day ago, but nobody has written that window yet.
func TestSecondStageWaitsForAStoppedFirstStage(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := newTwoStages(t)
		w.putClicks(0, 0, 3000)
		w.putClicks(1, 0, 10)
		w.runToEnd(false, w.parts)

		second := program.Launch(w.World, w.live, w.whole)
		defer second.Stop()
		time.Sleep(90 * time.Second)
		w.wantTotal(9, 18)
		w.wantActive(second, finding.StageBehind, true)
		if second.Log.Count("(topic clicks, partition 1) still has an open window") == 0 {
			t.Error("the log does not name the shard")
		}
		if second.Log.Count("which no worker is running") == 0 {
			t.Error("the log does not say that the first stage has no worker")
		}

		w.putClicks(1, 10, 2000)
		first := program.Launch(w.World, w.live, w.parts)
		defer first.Stop()
		time.Sleep(40 * time.Second)
		w.wantTotal(3000, 5000)
		w.wantActive(second, finding.StageBehind, false)
	})
}

func TestUnevenStagesUntilEnd(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := newTwoStages(t)
		w.putClicks(0, 0, 100)
		w.putClicks(1, 0, 10)
		log := w.runToEnd(false, w.parts, w.whole)
		w.wantTotal(9, 18)
		if !strings.Contains(log, "If the source is complete, add --close-open") {
			t.Errorf("the log does not explain the open windows:\n%s", log)
		}

		w.putClicks(1, 10, 50)
		log = w.runToEnd(true, w.parts, w.whole)
		w.wantTotal(100, 150)
		w.WantNoLog(log, "stage-behind")
	})
}

func TestSecondStageWritesSoonAfterTheFirst(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := newTwoStages(t)
		w.parts = testkit.Parsed(t, strings.Replace(partsSpec, "10s", "1m", 1))
		w.whole = testkit.Parsed(t, strings.Replace(wholeSpec, "10s", "1m", 1))
		both := program.Launch(w.World, w.live, w.parts, w.whole)
		defer both.Stop()

		time.Sleep(time.Until(time.Now().Truncate(time.Minute).Add(time.Minute)))
		for range 125 {
			w.PutTexts("clicks", 0, time.Now(), `{"ms":1}`)
			w.PutTexts("clicks", 1, time.Now(), `{"ms":1}`)
			time.Sleep(time.Second)
		}
		w.wantTotal(2, 240)
		w.WantNoLog(both.Log.String(), "stage-")
	})
}

func TestSecondStageEstimatesWithoutCommits(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := newTwoStages(t)
		w.putClicks(0, 0, 10)
		w.runToEnd(true, w.parts)
		if _, err := kadm.NewClient(w.Client).DeleteGroup(t.Context(), groupname.Of(program.Config(w.World, "").Group, w.parts.Spec.Identity())); err != nil {
			t.Fatal(err)
		}
		second := program.Launch(w.World, w.live, w.whole)
		defer second.Stop()
		time.Sleep(3 * time.Minute) // A stage that follows no commits has the default wait.
		w.wantTotal(10, 10)
		w.wantActive(second, finding.StageNotFollowed, true)
	})
}

func TestReloadRemovesTheFirstStage(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := newTwoStages(t)
		w.putClicks(0, 0, 100)
		w.putClicks(1, 0, 10)
		w.runToEnd(false, w.parts)
		reloads := make(chan supervisor.Reload)
		second := program.Launch(w.World, func(c *kafka.Config) {
			w.live(c)
			c.Reloads = reloads
		}, w.whole)
		defer second.Stop()
		time.Sleep(90 * time.Second)
		w.wantTotal(9, 18)

		outcome := make(chan error, 1)
		reloads <- supervisor.Reload{Plans: []*planner.Plan{w.whole}, Done: func(err error) { outcome <- err }}
		if err := <-outcome; err != nil {
			t.Fatal(err)
		}
		time.Sleep(3 * time.Minute) // Without the first stage, it has the default wait.
		w.wantTotal(99, 108)
		w.wantActive(second, finding.StageBehind, false)
	})
}

// A second stage that is added later reads the timestamps of its backlog first. A history that a backfill has written
// counts like any other, although the live results come after it.
func TestSecondStageStreamsThroughABackfilledHistory(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := newTwoStages(t)
		// Only a single shard can resume from its sink.
		w.parts = testkit.Parsed(t, strings.Replace(partsSpec, "shard: partition,", "", 1))
		w.putClicks(0, 0, 6000)
		w.putClicks(1, 0, 100)
		cfg := program.Config(w.World, "backfill")
		w.live(&cfg)
		history := backfill.Request{From: w.yesterday, To: w.yesterday.Add(50_000 * time.Second), Mode: backfill.OnlyMissing}
		if _, err := supervisor.Backfill(t.Context(), cfg, []*planner.Plan{w.parts}, history); err != nil {
			t.Fatal(err)
		}
		first := program.Launch(w.World, func(c *kafka.Config) {
			w.live(c)
			c.FromSink = true
		}, w.parts)
		defer first.Stop()
		time.Sleep(time.Minute)

		var marks atomic.Int64
		second := program.Launch(w.World, func(c *kafka.Config) {
			w.live(c)
			c.Between = func(client engine.Client) engine.Client { return firstMarkCounter{client, &marks} }
		}, w.whole)
		defer second.Stop()
		time.Sleep(time.Minute)
		w.wantTotal(6000, 6100)
		if marks.Load() < 500 {
			t.Errorf("the watermark rises in only %d steps over 6,000 windows", marks.Load())
		}
	})
}

// firstMarkCounter counts the marks that come with assignments.
type firstMarkCounter struct {
	engine.Client
	count *atomic.Int64
}

func (c firstMarkCounter) Poll(r engine.Request) (engine.Fetch, error) {
	fetch, err := c.Client.Poll(r)
	for _, event := range fetch.Events {
		if assigned, ok := event.(engine.Assigned); ok {
			c.count.Add(int64(len(assigned.Marks)))
		}
	}
	return fetch, err
}
