package backfill_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestPartialResults(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"meter": 1})
		defer program.RunsLive(w, w.MetersWith("updates: 10s"))()
		w.PutTexts("meter", 0, time.Now(), `{"id":"a","x":1}`, `{"id":"b","x":2}`)
		time.Sleep(15 * time.Second)
		w.PutTexts("meter", 0, time.Now(), `{"id":"a","x":4}`)
		time.Sleep(30 * time.Second)
		w.WantVersions("meter-hours-updates", "partial a 1", "partial b 2", "partial a 5")
		w.WantVersions("meter-hours")
		if is := w.Monitor.Pipelines()[0]; is.Updates.Partial != 3 || is.Results != 0 || len(is.Counts) != 1 {
			t.Errorf("%+v, %d results, records of %v", is.Updates, is.Results, is.Counts)
		}
	})
}

// Each run from cron leaves the values so far, and updates can be turned on in the middle of a window.
func TestUpdatesOfBoundedRuns(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"meter": 1})
		for _, fields := range []string{"", "updates: 1m", "updates: 1m"} {
			w.PutTexts("meter", 0, time.Now(), `{"id":"a","x":1}`)
			time.Sleep(31 * time.Minute)
			if _, err := program.RunPlain(w, fmt.Sprintf(world.Meters, fields), false); err != nil {
				t.Fatal(err)
			}
		}
		w.WantVersions("meter-hours-updates", "partial a 2", "final a 2", "partial a 1")
		w.WantVersions("meter-hours", "a 2")
	})
}

// A record that where leaves out still shows how far time has come, so its window gets partial results if it is empty.
// Whether the same run or an earlier one has written them, --close-open has to make them final.
func TestCloseOpenLeavesNoPartialResult(t *testing.T) {
	spec := strings.Replace(fmt.Sprintf(world.Meters, "updates: 1m"), "window: 1h", "window: {size: 1h, empty: true}", 1)
	spec = strings.Replace(spec, "format: json", "format: json, where: x > 0", 1)
	for _, closes := range [][]bool{{true}, {false, true}} {
		world.InVirtualTime(t, func(t *testing.T) {
			w := world.New(t, 1, map[string]int32{"meter": 1})
			time.Sleep(30 * time.Minute)
			w.PutTexts("meter", 0, time.Now(), `{"id":"a","x":1}`)
			time.Sleep(time.Hour)
			w.PutTexts("meter", 0, time.Now(), `{"id":"a","x":0}`)
			for _, closeOpen := range closes {
				if _, err := program.RunPlain(w, spec, closeOpen); err != nil {
					t.Fatal(err)
				}
			}
			w.WantVersions("meter-hours", "a 1", "a 0")
		})
	}
}

func TestBackfillRevisesWhatDiffers(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w, start := world.New(t, 1, map[string]int32{"meter": 1}), time.Now().Add(-time.Hour)
		w.PutTexts("meter", 0, start, `{"id":"a","x":1}`, `{"id":"b","x":2}`)
		if _, err := program.RunPlain(w, fmt.Sprintf(world.Meters, "updates: 1m"), true); err != nil {
			t.Fatal(err)
		}
		w.PutTexts("meter", 0, start, `{"id":"b","x":4}`, `{"id":"c","x":8}`)
		if _, err := supervisor.Backfill(t.Context(), program.Config(w, ""), w.MetersWith("updates: 1m"),
			backfill.Request{From: start, To: time.Now(), Mode: backfill.Overwrite}); !strings.Contains(fmt.Sprint(err), "still wait") {
			t.Errorf("a backfill within the grace period: %v", err)
		}
		time.Sleep(3 * time.Minute)
		for _, revised := range []int64{2, 0} {
			reports, err := supervisor.Backfill(t.Context(), program.Config(w, ""), w.MetersWith("updates: 1m"), backfill.Request{To: time.Now(), Mode: backfill.Overwrite})
			if err != nil || reports[0].Revised != revised {
				t.Fatalf("%+v, %v; want %d revised", reports, err, revised)
			}
		}
		w.WantVersions("meter-hours-updates", "final a 1", "final b 2", "revised b 6", "revised c 8")
		w.WantVersions("meter-hours", "a 1", "b 2", "b 6", "c 8")
	})
}

func TestLateRecordsRevise(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"meter": 2})
		start := program.ClosedHour(w)
		defer program.RunsLive(w, w.MetersWith("late: dead_letter, updates: {revise: 3h}"))()
		w.PutTexts("meter", 1, start, `{"id":"b","x":4}`)
		time.Sleep(20 * time.Second)
		w.PutTexts("meter", 0, start, `{"id":"b","x":8}`, `{"id":"c","x":16}`)
		time.Sleep(20 * time.Second)
		w.WantVersions("meter-hours-updates", "final a 1", "final b 2", "revised b 6")
		if is := w.Monitor.Pipelines()[0]; is.RevisionLag(time.Now()) < 15*time.Second || !is.Losses[0].Revised || is.Losses[0].Records != 3 {
			t.Errorf("revisions are %v behind, and the losses are %+v", is.RevisionLag(time.Now()), is.Losses)
		}
		time.Sleep(40 * time.Second)
		w.WantVersions("meter-hours-updates", "final a 1", "final b 2", "revised b 6", "revised b 14", "revised c 16")
		w.WantVersions("meter-hours", "a 1", "b 2")
		if is := w.Monitor.Pipelines()[0]; is.RevisionLag(time.Now()) != 0 || is.Updates.Revised != 3 || is.Letters != 0 {
			t.Errorf("revisions are %v behind: %+v, and %d dead letters", is.RevisionLag(time.Now()), is.Updates, is.Letters)
		}
	})
}

// Rows of one record may be too old, or not.
func TestOldRowsAreDeadLetters(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"meter": 1})
		text := strings.Replace(fmt.Sprintf(world.Meters, "late: dead_letter, updates: {revise: 3h}"), "format: json", "format: json, time: t", 1)
		row := func(ago time.Duration, x int) string {
			return fmt.Sprintf(`{"id":"a","t":%d,"x":%d}`, time.Now().Add(-ago).Unix(), x)
		}
		old := row(5*time.Hour, 4)
		for _, rows := range []string{row(5*time.Hour, 1) + "," + row(2*time.Hour, 2), old + "," + row(2*time.Hour, 8)} {
			w.PutTexts("meter", 0, time.Now(), "["+rows+"]")
			if _, err := program.RunPlain(w, text, true); err != nil {
				t.Fatal(err)
			}
		}
		w.WantVersions("meter-hours-updates", "final a 1", "final a 2", "revised a 10")
		if letters := w.InOrder("p-dead-letter"); len(letters) != 1 || string(letters[0].Value) != "["+old+"]" {
			t.Errorf("the dead letters are %v, want one with %s", letters, old)
		}
	})
}

// A window that has lost its first records keeps its last version.
func TestRetentionCutsRevision(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"meter": 1})
		start := program.ClosedHour(w)
		var first kadm.Offsets
		first.AddOffset("meter", 0, 1, -1)
		if _, err := kadm.NewClient(w.Client).DeleteRecords(t.Context(), first); err != nil {
			t.Fatal(err)
		}
		w.PutTexts("meter", 0, start.Add(time.Minute), `{"id":"a","x":4}`)
		log, err := program.RunLogged(w, fmt.Sprintf(world.Meters, "updates: {revise: 30d}"))
		if err != nil || !strings.Contains(log, "are not revised, because retention") || !strings.Contains(log, "less than updates.revise plus the window") || strings.Contains(log, "grace") {
			t.Errorf("%v, and the log:\n%s", err, log)
		}
		w.WantVersions("meter-hours-updates", "final a 1", "final b 2")
	})
}

// A backfill, or a former owner of the shard, has scanned the source, and gets to write only after a later pass.
func TestOlderScanReplacesNoRevision(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"meter": 1})
		start, text := program.ClosedHour(w), fmt.Sprintf(world.Meters, "updates: {revise: 3h}")
		w.PutTexts("meter", 0, start, `{"id":"b","x":4}`)
		cfg, once := program.Config(w, ""), false
		request := backfill.Request{To: start.Add(time.Hour), Mode: backfill.Overwrite, Progress: func(p backfill.Progress) {
			if strings.HasPrefix(p.Step, "2/3") && !once {
				once = true
				w.PutTexts("meter", 0, start, `{"id":"b","x":8}`)
				if _, err := program.RunPlain(w, text, true); err != nil {
					t.Error(err)
				}
			}
		}}
		if _, err := supervisor.Backfill(t.Context(), cfg, []*planner.Plan{testkit.Parsed(t, text)}, request); err != nil {
			t.Fatal(err)
		}
		w.WantVersions("meter-hours-updates", "final a 1", "final b 2", "revised b 14")
	})
}

func TestUpdatesAreNoSource(t *testing.T) {
	plan := testkit.Parsed(t, fmt.Sprintf(world.Meters, "rollups: 1d, updates: 1m"))
	for _, topic := range plan.Outputs("meter") {
		if plan.Matches(topic, []*planner.Plan{plan}) {
			t.Errorf("%s is a source", topic)
		}
	}
	each := testkit.Parsed(t, `pipelines: {p: {source: "a*", window: 1h, operations: sum, sink: "out-{topic}", updates: 1m}}`)
	if err := each.CheckTopic("a-updates"); err == nil || each.CheckTopic("a") != nil {
		t.Errorf("the results of a-updates and the updates of a would share a topic: %v", err)
	}
}

// A buffer that is sent again is not revised into its windows, even if its records had their first time in an earlier one.
func TestRepeatsAreNotRevised(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w, start := world.New(t, 1, map[string]int32{"meter": 1}), time.Now().Add(-2*time.Hour)
		text := strings.Replace(fmt.Sprintf(world.Meters, "updates: {revise: 3h}"), "format: json", "format: json, unique: x", 1)
		w.PutTexts("meter", 0, start.Add(-time.Minute), `{"id":"a","x":1}`)
		for _, texts := range [][]string{{`{"id":"a","x":2}`}, {`{"id":"a","x":1}`, `{"id":"a","x":2}`, `{"id":"a","x":4}`}} {
			w.PutTexts("meter", 0, start, texts...)
			if _, err := program.RunPlain(w, text, true); err != nil {
				t.Fatal(err)
			}
		}
		w.WantVersions("meter-hours-updates", "final a 1", "final a 2", "revised a 6")
	})
}

// A revision counts a repeat whose first record is gone.
func TestRetentionCutsFilterOfRevision(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w, start := world.New(t, 1, map[string]int32{"meter": 1}), time.Now().Add(-2*time.Hour)
		text := strings.Replace(fmt.Sprintf(world.Meters, "updates: {revise: 4d}"), "format: json", "format: json, unique: x", 1)
		w.PutTexts("meter", 0, start.Add(-2*time.Hour), `{"id":"a","x":1}`)
		w.PutTexts("meter", 0, start.Add(-time.Hour), `{"id":"a","x":2}`)
		w.PutTexts("meter", 0, start, `{"id":"a","x":4}`)
		if _, err := program.RunPlain(w, text, true); err != nil {
			t.Fatal(err)
		}
		var first kadm.Offsets
		first.AddOffset("meter", 0, 1, -1)
		if _, err := kadm.NewClient(w.Client).DeleteRecords(t.Context(), first); err != nil {
			t.Fatal(err)
		}
		w.PutTexts("meter", 0, start, `{"id":"a","x":8}`)
		log, err := program.RunLogged(w, text)
		if err != nil || !strings.Contains(log, "may count duplicates in their revised results") || !strings.Contains(log, "less than updates.revise plus the window and unique.within") {
			t.Errorf("%v, and the log:\n%s", err, log)
		}
		w.WantVersions("meter-hours-updates", "final a 1", "final a 2", "final a 4", "revised a 12")
	})
}

// kgo gives up no record that a broker may have stored, whatever its context says.
func TestWorkerStopsWhilePassCannotWrite(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"meter": 1})
		w.PutTexts("meter", 0, program.ClosedHour(w), `{"id":"b","x":4}`)
		var tried, healed atomic.Bool
		w.Fake.ControlKey(int16(kmsg.Produce), func(kreq kmsg.Request) (kmsg.Response, error, bool) {
			w.Fake.KeepControl()
			req := kreq.(*kmsg.ProduceRequest)
			if healed.Load() || req.TransactionID == nil || !strings.Contains(*req.TransactionID, ".revise.") {
				return nil, nil, false
			}
			tried.Store(true)
			resp, topic := req.ResponseKind().(*kmsg.ProduceResponse), req.Topics[0]
			resp.Topics = []kmsg.ProduceResponseTopic{{Topic: topic.Topic, TopicID: topic.TopicID,
				Partitions: []kmsg.ProduceResponseTopicPartition{{ErrorCode: kerr.NotEnoughReplicasAfterAppend.Code}}}}
			return resp, nil, true
		})
		stop := program.RunsLive(w, w.MetersWith("updates: {revise: 3h}"))
		time.Sleep(20 * time.Second)
		defer time.AfterFunc(time.Minute, func() { healed.Store(true) }).Stop()
		if stop(); !tried.Load() || healed.Load() {
			t.Errorf("a pass has tried to write: %v; the worker has waited for the broker: %v", tried.Load(), healed.Load())
		}
	})
}

// Partitions that are shards share their updates topic, and the rollups have their own.
func TestShardsAreRevisedApart(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w, start := world.New(t, 1, map[string]int32{"meter": 2}), time.Now().Add(-2*time.Hour)
		text := strings.Replace(fmt.Sprintf(world.Meters, "shard: partition, rollups: 2h, updates: {revise: 3h}"), "group_by: id", "group_by: [id, $topic, $partition]", 1)
		w.PutTexts("meter", 0, start, `{"id":"a","x":1}`)
		for range 2 {
			w.PutTexts("meter", 1, start, `{"id":"b","x":2}`)
			if _, err := program.RunPlain(w, text, true); err != nil {
				t.Fatal(err)
			}
		}
		w.WantVersions("meter-hours-updates", "final a 1", "final b 2", "revised b 4")
		w.WantVersions("meter-hours-2h-updates", "final a 1", "final b 2", "revised b 4")
	})
}
