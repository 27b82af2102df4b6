package backfill_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The tests of this file check that a revision never replaces a result with a worse one.

// revisedHours counts the records of two topics in one sink.
const revisedHours = `pipelines: {p: {source: {topics: "t*", format: json, where: "x > 0"}, group_by: id, window: 1h, operations: sum,
  late: dead_letter, sink: {topic: hours, partitions: 1}, updates: {revise: 5d}}}`

// threeHours has a worker write three hours of 11 records, of which t1 has one and t2 has ten. It returns the start
// of the first hour.
func threeHours(t *testing.T) (*world.World, time.Time) {
	w := world.New(t, 1, map[string]int32{"t1": 1, "t2": 1})
	start := time.Now().Add(-5 * time.Hour)
	w.PutEvery("t1", start, time.Hour, 3)
	w.PutEvery("t2", start, 6*time.Minute, 30)
	program.MustRun(w, revisedHours)
	w.WantCounts("hours-updates", 11, 11, 11)
	return w, start
}

func wantLetters(w *world.World, n int) {
	w.T.Helper()
	if got := len(w.InOrder("p-dead-letter")); got != n {
		w.T.Errorf("%d dead letters, want %d", got, n)
	}
}

func TestHoursOfALostTopicAreNotRevised(t *testing.T) {
	for name, c := range map[string]struct {
		lose    func(*world.World) (text string)
		letters int
	}{
		"it leaves the spec": {func(*world.World) string { return strings.Replace(revisedHours, `"t*"`, "t1", 1) }, 2},
		"it is deleted":      {func(w *world.World) string { deleteTopic(w, "t2"); return revisedHours }, 2},
		"it is recreated":    {func(w *world.World) string { w.MakeAnew("t2"); return revisedHours }, 2},
		"another replaces it": {func(w *world.World) string {
			w.Create("t3", nil)
			return strings.Replace(revisedHours, `"t*"`, "[t1, t3]", 1)
		}, 2},
		"it is purged": {func(w *world.World) string { purge(w, "t2"); return revisedHours }, 0},
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w, start := threeHours(t)
			text := c.lose(w)
			w.PutEvery("t1", start, 2*time.Hour, 2)
			log := program.MustRun(w, text)
			w.WantCounts("hours-updates", 11, 11, 11)
			w.WantLog(log, "not revised", "2026-05-31T19:00:00Z", "2026-05-31T22:00:00Z")
			wantLetters(w, c.letters)
		}))
	}
}

// A deploy replaces t2 by t3, and is rolled back. The group still has the commits of t2, so the shard has as many
// topics with commits as before, although t3 has left.
func TestRollbackToAnEarlierTopicIsNoticed(t *testing.T) {
	reading := func(topics string) string { return strings.Replace(revisedHours, `"t*"`, topics, 1) }
	for name, c := range map[string]struct {
		topics  string
		last    int64
		letters int
	}{
		"it replaces the other": {"[t1, t2]", 6, 10},
		"it joins the other":    {"[t1, t2, t3]", 16, 0},
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w, start := threeHours(t)
			w.Create("t3", nil)
			program.MustRun(w, reading("[t1, t3]"))
			w.PutOne("t1", start.Add(3*time.Hour))
			w.PutEvery("t2", start.Add(3*time.Hour), time.Minute, 10)
			w.PutEvery("t3", start.Add(3*time.Hour), time.Minute, 5)
			program.MustRun(w, reading("[t1, t3]"))
			program.MustRun(w, reading(c.topics))
			w.WantCounts("hours-updates", 11, 11, 11, c.last)
			wantLetters(w, c.letters)
		}))
	}
}

// A topic that joins only adds rows, so its late records are revised like any others.
func TestNewTopicIsRevised(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w, start := threeHours(t)
		w.Create("t3", nil)
		w.PutOne("t3", start)
		program.MustRun(w, revisedHours)
		w.WantCounts("hours-updates", 12, 11, 11)
	})
}

func TestWindowsOfOtherSettingsAreNotRevised(t *testing.T) {
	for name, change := range map[string][2]string{
		"groups":      {"group_by: id", "group_by: site"},
		"window size": {"window: 1h", "window: 30m"},
		"where":       {"x > 0", "x > -1"},
		"time":        {"format: json", "format: json, time: t"},
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w, start := threeHours(t)
			text := strings.Replace(revisedHours, change[0], change[1], 1)
			w.PutOne("t1", start.Add(3*time.Hour))
			program.MustRun(w, text)
			w.PutEvery("t1", start, 3*time.Hour, 2)
			log := program.MustRun(w, text)
			w.WantCounts("hours-updates", 11, 11, 11, 2)
			w.WantLog(log, "not revised", "2026-05-31T19:00:00Z", "aggrun backfill")
			wantLetters(w, 1)
		}))
	}
}

// The settings are remembered while revise is off, since it may be turned on later.
func TestChangeBeforeReviseIsRemembered(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"t1": 1})
		start := time.Now().Add(-5 * time.Hour)
		bySite := strings.NewReplacer("group_by: id", "group_by: site")
		plain := strings.Replace(revisedHours, ", updates: {revise: 5d}", "", 1)
		w.PutOne("t1", start)
		program.MustRun(w, plain)
		program.MustRun(w, bySite.Replace(plain))
		w.PutOne("t1", start)
		program.MustRun(w, bySite.Replace(revisedHours))
		w.WantCounts("hours-updates")
		wantLetters(w, 1)
	})
}

func TestRespelledSpecIsRevised(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w, start := threeHours(t)
		respell := strings.NewReplacer(`"t*"`, "[t2, t1]", `where: "x > 0"`, `derive: {y: x}, where: "(y)>0"`, "1h", "60m", "operations: sum", "operations: [sum, max]")
		w.PutOne("t1", start)
		program.MustRun(w, respell.Replace(revisedHours))
		w.WantCounts("hours-updates", 12, 11, 11)
	})
}

// The late record is read under the old settings, and its revision is due under the new ones.
func TestChangeOvertakesRevision(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w, start := threeHours(t)
		accept := refuseRevisions(w, kerr.TopicAuthorizationFailed, func(time.Time) bool { return true })
		w.PutOne("t1", start)
		if _, err := program.RunPlain(w, revisedHours, true); err == nil {
			t.Fatal("the revision was not refused")
		}
		accept()
		log := program.MustRun(w, strings.Replace(revisedHours, "group_by: id", "group_by: site", 1))
		w.WantCounts("hours-updates", 11, 11, 11)
		w.WantLog(log, "not revised", "2026-05-31T19:00:00Z")
	})
}

// refuseRevisions makes the brokers refuse batches of revision runs by their oldest timestamp, until accept is called.
func refuseRevisions(w *world.World, code *kerr.Error, refuses func(oldest time.Time) bool) (accept func()) {
	var accepted atomic.Bool
	w.Fake.ControlKey(int16(kmsg.Produce), func(kreq kmsg.Request) (kmsg.Response, error, bool) {
		w.Fake.KeepControl()
		req := kreq.(*kmsg.ProduceRequest)
		if accepted.Load() || req.TransactionID == nil || !strings.Contains(*req.TransactionID, ".revise.") {
			return nil, nil, false
		}
		topic := req.Topics[0]
		var batch kmsg.RecordBatch
		if err := batch.ReadFrom(topic.Partitions[0].Records); err != nil {
			return nil, err, true
		}
		if !refuses(time.UnixMilli(batch.FirstTimestamp)) {
			return nil, nil, false
		}
		resp := req.ResponseKind().(*kmsg.ProduceResponse)
		resp.Topics = []kmsg.ProduceResponseTopic{{Topic: topic.Topic, TopicID: topic.TopicID,
			Partitions: []kmsg.ProduceResponseTopicPartition{{ErrorCode: code.Code}}}}
		return resp, nil, true
	})
	return func() { accepted.Store(true) }
}

func TestRefusedWindowHoldsUpNoOtherRevision(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w, start := threeHours(t)
		refuseRevisions(w, kerr.InvalidTimestamp, func(oldest time.Time) bool { return oldest.Before(start.Add(time.Hour)) })
		w.PutEvery("t1", start, time.Hour, 3)
		log := program.MustRun(w, revisedHours)
		w.WantCounts("hours-updates", 11, 12, 12)
		w.WantLog(log, "not revised", "2026-05-31T19:00:00Z", "message.timestamp.before.max.ms")
		if again := program.MustRun(w, revisedHours); strings.Contains(again, "not revised") {
			t.Errorf("the next run tries again:\n%s", again)
		}
	})
}

// Nothing in the log shows that records were removed, since the first ones that are left are a batch of old records.
// The window has fewer records than its last version, which is in the updates topic or else in the sink.
func TestRevisionNeverLowersACount(t *testing.T) {
	for name, first := range map[string]string{
		"with updates from the start": revisedHours,
		"with updates added later":    strings.Replace(revisedHours, ", updates: {revise: 5d}", "", 1),
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, map[string]int32{"t1": 1})
			createLastingHours(w)
			start := time.Now().Add(-5 * time.Hour)
			w.PutEvery("t1", start, time.Minute, 10)
			w.PutEvery("t1", start.Add(-40*24*time.Hour), time.Second, 100)
			w.PutTexts("t1", 0, start, `{"id":"b","x":1}`)
			w.PutEvery("t1", start.Add(30*time.Minute), 30*time.Minute, 2)
			program.MustRun(w, first)
			w.DeleteBefore("t1", 10)
			before := len(w.Upserts("hours-updates"))
			w.PutTexts("t1", 0, start, `{"id":"b","x":1}`)
			w.PutOne("t1", start.Add(time.Hour))
			log := program.MustRun(w, revisedHours)
			if written := w.Upserts("hours-updates")[before:]; len(written) != 1 || written[0].Count != 2 || !written[0].Start.Equal(start.Add(time.Hour)) {
				t.Errorf("the revisions are %v, want the second hour alone", written)
			}
			w.WantLog(log, "not revised", "fewer records", "2026-05-31T19:00:00Z")
		}))
	}
}

// All records of the group b are gone, so it has no result whose count could be compared.
func TestRevisionMissesNoGroup(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"t1": 1})
		createLastingHours(w)
		start := time.Now().Add(-5 * time.Hour)
		w.PutTexts("t1", 0, start, `{"id":"b","x":1}`)
		w.PutEvery("t1", start.Add(-40*24*time.Hour), time.Second, 100)
		w.PutOne("t1", start)
		program.MustRun(w, revisedHours)
		w.DeleteBefore("t1", 1)
		w.PutOne("t1", start)
		log := program.MustRun(w, revisedHours)
		w.WantCounts("hours-updates", 100, 1, 1)
		w.WantLog(log, "not revised", "fewer records")
	})
}

// Turning revise on raises the default of unique.within, so a revision finds duplicates that the final result has
// counted. The source is intact, and the warning must not claim otherwise.
func TestWarningOfFewerRecordsNamesUnique(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"t1": 1})
		start := time.Now().Add(-5 * time.Hour)
		text := strings.Replace(revisedHours, `where: "x > 0"`, "unique: x", 1)
		for i := range 3 {
			w.PutTexts("t1", 0, start.Add(time.Duration(i)*20*time.Minute), `{"id":"a","x":1}`)
		}
		program.MustRun(w, strings.Replace(text, "revise: 5d", "every: 1m", 1))
		w.PutTexts("t1", 0, start, `{"id":"a","x":2}`)
		log := program.MustRun(w, text)
		w.WantCounts("hours-updates", 3)
		w.WantLog(log, "fewer records", "unique.within", "aggrun backfill", "--overwrite")
	})
}

// A backfill of the first stage replaces a result, which the where of the second stage then leaves out.
func TestRevisionOfASecondStageMayLowerACount(t *testing.T) {
	const first = `pipelines: {first: {source: {topics: raw, format: json}, window: 10m, aggregates: {n: sum(x)}, sink: {topic: t1, partitions: 1}}}`
	const second = `pipelines: {p: {source: {topics: t1, format: json, where: "n < 2"}, window: 1h, aggregates: {total: sum(n)}, sink: hours, updates: {revise: 5d}}}`
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"raw": 1})
		start := time.Now().Add(-5 * time.Hour)
		w.PutEvery("raw", start, 10*time.Minute, 3)
		program.MustRun(w, first)
		program.MustRun(w, second)
		w.PutOne("raw", start)
		if _, _, err := program.Backfill(w, first, backfill.Request{Mode: backfill.Overwrite}); err != nil {
			t.Fatal(err)
		}
		program.MustRun(w, second)
		w.WantCounts("hours-updates", 2)
	})
}

// The worker revises an hour while a backfill is under way that has scanned the source before.
func TestSlowBackfillLeavesTheNewerRevision(t *testing.T) {
	overtake := func(w *world.World, start time.Time) {
		w.PutEvery("t1", start, 0, 100)
		if _, err := program.RunPlain(w, revisedHours, true); err != nil {
			w.T.Error(err)
		}
	}
	t.Run("while it computes", world.Virtually(func(t *testing.T) {
		w, start := threeHours(t)
		w.PutOne("t1", start)
		var once atomic.Bool
		_, _, err := program.Backfill(w, revisedHours, backfill.Request{Mode: backfill.Overwrite, Progress: func(p backfill.Progress) {
			if strings.HasPrefix(p.Step, "3/3") && !once.Swap(true) {
				overtake(w, start)
			}
		}})
		if all := w.Upserts("hours-updates"); err != nil || len(all) != 4 {
			t.Errorf("%v, and the versions %v; want the three final results and one revision", err, all)
		}
		w.WantCounts("hours-updates", 112, 11, 11)
	}))
	t.Run("while it writes", world.Virtually(func(t *testing.T) {
		w, start := threeHours(t)
		w.PutOne("t1", start)
		var once atomic.Bool
		_, _, err := program.Backfill(w, revisedHours, backfill.Request{Mode: backfill.Overwrite}, func(c *kafka.Config) {
			c.Between = beforeUpdates(func() {
				if !once.Swap(true) {
					overtake(w, start)
				}
			})
		})
		if err != nil || !once.Load() {
			t.Errorf("%v; the backfill was overtaken: %v", err, once.Load())
		}
		w.WantCounts("hours-updates", 112, 11, 11)
	}))
}

func TestLateRecordAfterAResumeIsLate(t *testing.T) {
	for name, c := range map[string]struct{ text, says string }{
		"with revise":    {revisedHours, "not revised"},
		"without revise": {strings.Replace(revisedHours, ", updates: {revise: 5d}", "", 1), "code=late-records"},
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w, start := threeHours(t)
			loseOffsets(w)
			w.PutOne("t1", start.Add(3*time.Hour))
			program.MustRun(w, c.text, resumeFromSink)
			wantLetters(w, 0)
			w.PutOne("t1", start)
			w.WantLog(program.MustRun(w, c.text), c.says)
			wantLetters(w, 1)
			w.WantCounts("hours", 11, 11, 11, 1)
		}))
	}
}

func TestTooOldRecordIsNamedWithItsWindow(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w, start := threeHours(t)
		w.PutOne("t1", start)
		log := program.MustRun(w, strings.Replace(revisedHours, "revise: 5d", "revise: 1h", 1))
		w.WantLog(log, "updates.revise", fmt.Sprintf("from %s to %s", "2026-05-31T19:00:00Z", "2026-05-31T20:00:00Z"))
	})
}

// createLastingHours creates the outputs of revisedHours for results that are much older than the source's first record.
func createLastingHours(w *world.World) {
	for _, topic := range []string{"hours", "hours-updates"} {
		w.Create(topic, map[string]string{"retention.ms": "-1"})
	}
}
