package supervisor_test

import (
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/groupname"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// These tests give a second stage a first stage with awkward shards, which must neither stall it nor make it miscount.

func (w *twoStages) setWindows(first, second string) {
	w.parts = testkit.Parsed(w.T, strings.Replace(partsSpec, "10s", first, 1))
	w.whole = testkit.Parsed(w.T, strings.Replace(wholeSpec, "10s", second, 1))
}

// click writes a click that is some time ahead of the clock.
func (w *twoStages) click(partition int32, ahead time.Duration) {
	w.PutTexts("clicks", partition, time.Now().Add(ahead), `{"ms":1}`)
}

func TestSilentShardHoldsBackOnlyOneRun(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := newTwoStages(t)
		w.putClicks(1, 0, 3)
		w.putClicks(0, 0, 100)
		w.runToEnd(false, w.parts, w.whole)
		w.wantTotal(2, 4)
		w.putClicks(0, 100, 200)
		w.runToEnd(false, w.parts, w.whole)
		w.wantTotal(199, 202)
	})
}

func TestShardWithoutUsableRecordsIsLeftOut(t *testing.T) {
	for name, send := range map[string]func(*twoStages){
		"unset clock": func(w *twoStages) { w.click(2, -26*365*24*time.Hour) },
		"future":      func(w *twoStages) { w.click(2, 48*time.Hour) },
		"tombstones": func(w *twoStages) {
			w.Client.Produce(w.T.Context(), &kgo.Record{Topic: "clicks", Partition: 2, Key: []byte("k")}, nil)
		},
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := newTwoStages(t)
			both := program.Launch(w.World, w.live, w.parts, w.whole)
			defer both.Stop()
			time.Sleep(10 * time.Second)
			for tick := range 4 * 68 {
				if tick%4 == 0 {
					w.click(0, 0)
				}
				if tick > 4*15 {
					send(w)
				}
				time.Sleep(250 * time.Millisecond)
			}
			w.wantTotal(6, 60)
		}))
	}
}

func TestCloseOpenWaitsForTheFirstStage(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := newTwoStages(t)
		w.setWindows("5m", "5m")
		w.click(0, 0)
		w.click(1, 30*time.Second) // This clock is ahead, so the first stage leaves the window of its shard open.
		if log := w.runToEnd(true, w.parts, w.whole); !strings.Contains(log, "the first stage still has open windows") {
			t.Errorf("the log does not explain the open window:\n%s", log)
		}
		time.Sleep(10 * time.Minute)
		w.runToEnd(true, w.parts, w.whole)
		w.wantTotal(1, 2)
	})
}

func TestGraceOfASecondStageCoversAnIdleShard(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := newTwoStages(t)
		w.setWindows("1m", "{size: 1m, grace: 25s}")
		both := program.Launch(w.World, w.live, w.parts, w.whole)
		defer both.Stop()
		for range 70 {
			w.click(0, 0)
			time.Sleep(time.Second)
		}
		w.click(1, -15*time.Second)
		time.Sleep(2 * time.Minute)
		w.wantTotal(2, 71)

		w.click(2, -3*time.Minute) // No grace covers this one.
		time.Sleep(2 * time.Minute)
		if both.Log.Count("which was backfilled or had an idle shard") == 0 {
			t.Error("the log does not explain the late result")
		}
		w.WantNoLog(both.Log.String(), "idle: off")
	})
}

func TestSteadyDelayIsNoStall(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := newTwoStages(t)
		w.setWindows("2m", "2m")
		both := program.Launch(w.World, w.live, w.parts, w.whole)
		defer both.Stop()
		for range 150 {
			w.click(0, -4*time.Minute)
			time.Sleep(2 * time.Second)
		}
		w.wantTotal(2, 120)
		w.WantNoLog(both.Log.String(), "stage-behind")
	})
}

func TestRewrittenSinkIsReported(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := newTwoStages(t)
		w.putClicks(0, 0, 8000)
		w.runToEnd(true, w.parts)
		if _, err := kadm.NewClient(w.Client).DeleteGroup(t.Context(), groupname.Of(program.Config(w.World, "").Group, w.parts.Spec.Identity())); err != nil {
			t.Fatal(err)
		}
		again := program.Launch(w.World, func(c *kafka.Config) {
			w.live(c)
			c.Start = &spec.Start{Kind: spec.StartEarliest}
		}, w.parts)
		defer again.Stop()
		time.Sleep(time.Minute)

		log := w.runToEnd(true, w.whole)
		if !strings.Contains(log, "code=stage-rewritten") {
			t.Errorf("the log lacks the problem:\n%s", log)
		}
		w.wantTotal(8000, 8000)
	})
}

// Releases up to 0.5.0 did not label the results that they wrote again.
func TestRewrittenSinkWithoutLabelsIsReported(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := newTwoStages(t)
		w.putClicks(0, 0, 8000)
		w.runToEnd(true, w.parts)
		var copies []*kgo.Record
		for _, r := range w.InOrder("parts") {
			copies = append(copies, &kgo.Record{
				Topic: r.Topic, Partition: r.Partition, Timestamp: r.Timestamp, Key: r.Key, Value: r.Value, Headers: r.Headers,
			})
		}
		if err := w.Client.ProduceSync(t.Context(), copies...).FirstErr(); err != nil {
			t.Fatal(err)
		}

		log := w.runToEnd(true, w.whole)
		for _, want := range []string{"7,999 results", "code=stage-rewritten", "code=late-records"} {
			if !strings.Contains(log, want) {
				t.Errorf("the log lacks %q:\n%s", want, log)
			}
		}
	})
}

// Runs are too short to recognize noise, so the shard that gets only tombstones has to keep up with the others.
func TestRunsAreNotStoppedByTombstones(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := newTwoStages(t)
		putTombstone := func() {
			if err := w.Client.ProduceSync(t.Context(), &kgo.Record{Topic: "clicks", Partition: 2, Key: []byte("k")}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		w.putClicks(0, 0, 100)
		putTombstone()
		w.runToEnd(false, w.parts)
		putTombstone()
		w.runToEnd(false, w.whole)
		w.wantTotal(99, 99)
	})
}
