package kafka

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The tests of this file check that a revision never replaces a result with a worse one.

// revisedHours counts the records of two topics in one sink.
const revisedHours = `pipelines: {p: {source: {topics: "t*", format: json, where: "x > 0"}, group_by: id, window: 1h, operations: sum,
  late: dead_letter, sink: {topic: hours, partitions: 1}, updates: {revise: 5d}}}`

// threeHours has a worker write three hours of 11 records, of which t1 has one and t2 has ten. It returns the start
// of the first hour.
func threeHours(t *testing.T) (*world, time.Time) {
	w := newWorld(t, 1, map[string]int32{"t1": 1, "t2": 1})
	start := time.Now().Add(-5 * time.Hour)
	w.putEvery("t1", start, time.Hour, 3)
	w.putEvery("t2", start, 6*time.Minute, 30)
	w.mustRun(revisedHours)
	w.wantCounts("hours-updates", 11, 11, 11)
	return w, start
}

func (w *world) wantLetters(n int) {
	w.t.Helper()
	if got := len(w.inOrder("p-dead-letter")); got != n {
		w.t.Errorf("%d dead letters, want %d", got, n)
	}
}

func TestHoursOfALostTopicAreNotRevised(t *testing.T) {
	for name, c := range map[string]struct {
		lose    func(*world) (text string)
		letters int
	}{
		"it leaves the spec": {func(*world) string { return strings.Replace(revisedHours, `"t*"`, "t1", 1) }, 2},
		"it is deleted":      {func(w *world) string { w.deleteTopic("t2"); return revisedHours }, 2},
		"it is recreated":    {func(w *world) string { w.makeAnew("t2"); return revisedHours }, 2},
		"another replaces it": {func(w *world) string {
			w.create("t3", nil)
			return strings.Replace(revisedHours, `"t*"`, "[t1, t3]", 1)
		}, 2},
		"it is purged": {func(w *world) string { w.purge("t2"); return revisedHours }, 0},
	} {
		t.Run(name, virtually(func(t *testing.T) {
			w, start := threeHours(t)
			text := c.lose(w)
			w.putEvery("t1", start, 2*time.Hour, 2)
			log := w.mustRun(text)
			w.wantCounts("hours-updates", 11, 11, 11)
			w.wantLog(log, "not revised", "2026-05-31T19:00:00Z", "2026-05-31T22:00:00Z")
			w.wantLetters(c.letters)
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
		t.Run(name, virtually(func(t *testing.T) {
			w, start := threeHours(t)
			w.create("t3", nil)
			w.mustRun(reading("[t1, t3]"))
			w.putOne("t1", start.Add(3*time.Hour))
			w.putEvery("t2", start.Add(3*time.Hour), time.Minute, 10)
			w.putEvery("t3", start.Add(3*time.Hour), time.Minute, 5)
			w.mustRun(reading("[t1, t3]"))
			w.mustRun(reading(c.topics))
			w.wantCounts("hours-updates", 11, 11, 11, c.last)
			w.wantLetters(c.letters)
		}))
	}
}

// A topic that joins only adds rows, so its late records are revised like any others.
func TestNewTopicIsRevised(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w, start := threeHours(t)
		w.create("t3", nil)
		w.putOne("t3", start)
		w.mustRun(revisedHours)
		w.wantCounts("hours-updates", 12, 11, 11)
	})
}

func TestWindowsOfOtherSettingsAreNotRevised(t *testing.T) {
	for name, change := range map[string][2]string{
		"groups":      {"group_by: id", "group_by: site"},
		"window size": {"window: 1h", "window: 30m"},
		"where":       {"x > 0", "x > -1"},
		"time":        {"format: json", "format: json, time: t"},
	} {
		t.Run(name, virtually(func(t *testing.T) {
			w, start := threeHours(t)
			text := strings.Replace(revisedHours, change[0], change[1], 1)
			w.putOne("t1", start.Add(3*time.Hour))
			w.mustRun(text)
			w.putEvery("t1", start, 3*time.Hour, 2)
			log := w.mustRun(text)
			w.wantCounts("hours-updates", 11, 11, 11, 2)
			w.wantLog(log, "not revised", "2026-05-31T19:00:00Z", "aggrun backfill")
			w.wantLetters(1)
		}))
	}
}

// The settings are remembered while revise is off, since it may be turned on later.
func TestChangeBeforeReviseIsRemembered(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		start := time.Now().Add(-5 * time.Hour)
		bySite := strings.NewReplacer("group_by: id", "group_by: site")
		plain := strings.Replace(revisedHours, ", updates: {revise: 5d}", "", 1)
		w.putOne("t1", start)
		w.mustRun(plain)
		w.mustRun(bySite.Replace(plain))
		w.putOne("t1", start)
		w.mustRun(bySite.Replace(revisedHours))
		w.wantCounts("hours-updates")
		w.wantLetters(1)
	})
}

func TestRespelledSpecIsRevised(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w, start := threeHours(t)
		respell := strings.NewReplacer(`"t*"`, "[t2, t1]", `where: "x > 0"`, `derive: {y: x}, where: "(y)>0"`, "1h", "60m", "operations: sum", "operations: [sum, max]")
		w.putOne("t1", start)
		w.mustRun(respell.Replace(revisedHours))
		w.wantCounts("hours-updates", 12, 11, 11)
	})
}

// The late record is read under the old settings, and its revision is due under the new ones.
func TestChangeOvertakesRevision(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w, start := threeHours(t)
		accept := w.refuseRevisions(kerr.TopicAuthorizationFailed, func(time.Time) bool { return true })
		w.putOne("t1", start)
		if _, err := w.runPlain(revisedHours, true); err == nil {
			t.Fatal("the revision was not refused")
		}
		accept()
		log := w.mustRun(strings.Replace(revisedHours, "group_by: id", "group_by: site", 1))
		w.wantCounts("hours-updates", 11, 11, 11)
		w.wantLog(log, "not revised", "2026-05-31T19:00:00Z")
	})
}

// refuseRevisions makes the brokers refuse batches of revision runs by their oldest timestamp, until accept is called.
func (w *world) refuseRevisions(code *kerr.Error, refuses func(oldest time.Time) bool) (accept func()) {
	var accepted atomic.Bool
	w.fake.ControlKey(int16(kmsg.Produce), func(kreq kmsg.Request) (kmsg.Response, error, bool) {
		w.fake.KeepControl()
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
	inVirtualTime(t, func(t *testing.T) {
		w, start := threeHours(t)
		w.refuseRevisions(kerr.InvalidTimestamp, func(oldest time.Time) bool { return oldest.Before(start.Add(time.Hour)) })
		w.putEvery("t1", start, time.Hour, 3)
		log := w.mustRun(revisedHours)
		w.wantCounts("hours-updates", 11, 12, 12)
		w.wantLog(log, "not revised", "2026-05-31T19:00:00Z", "message.timestamp.before.max.ms")
		if again := w.mustRun(revisedHours); strings.Contains(again, "not revised") {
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
		t.Run(name, virtually(func(t *testing.T) {
			w := newWorld(t, 1, map[string]int32{"t1": 1})
			start := time.Now().Add(-5 * time.Hour)
			w.putEvery("t1", start, time.Minute, 10)
			w.putEvery("t1", start.Add(-40*24*time.Hour), time.Second, 100)
			w.putTexts("t1", 0, start, `{"id":"b","x":1}`)
			w.putEvery("t1", start.Add(30*time.Minute), 30*time.Minute, 2)
			w.mustRun(first)
			w.deleteBefore("t1", 10)
			before := len(w.upserts("hours-updates"))
			w.putTexts("t1", 0, start, `{"id":"b","x":1}`)
			w.putOne("t1", start.Add(time.Hour))
			log := w.mustRun(revisedHours)
			if written := w.upserts("hours-updates")[before:]; len(written) != 1 || written[0].count != 2 || !written[0].start.Equal(start.Add(time.Hour)) {
				t.Errorf("the revisions are %v, want the second hour alone", written)
			}
			w.wantLog(log, "not revised", "fewer records", "2026-05-31T19:00:00Z")
		}))
	}
}

// All records of the group b are gone, so it has no result whose count could be compared.
func TestRevisionMissesNoGroup(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		start := time.Now().Add(-5 * time.Hour)
		w.putTexts("t1", 0, start, `{"id":"b","x":1}`)
		w.putEvery("t1", start.Add(-40*24*time.Hour), time.Second, 100)
		w.putOne("t1", start)
		w.mustRun(revisedHours)
		w.deleteBefore("t1", 1)
		w.putOne("t1", start)
		log := w.mustRun(revisedHours)
		w.wantCounts("hours-updates", 100, 1, 1)
		w.wantLog(log, "not revised", "fewer records")
	})
}

// Turning revise on raises the default of unique.within, so a revision finds duplicates that the final result has
// counted. The source is intact, and the warning must not claim otherwise.
func TestWarningOfFewerRecordsNamesUnique(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		start := time.Now().Add(-5 * time.Hour)
		text := strings.Replace(revisedHours, `where: "x > 0"`, "unique: x", 1)
		for i := range 3 {
			w.putTexts("t1", 0, start.Add(time.Duration(i)*20*time.Minute), `{"id":"a","x":1}`)
		}
		w.mustRun(strings.Replace(text, "revise: 5d", "every: 1m", 1))
		w.putTexts("t1", 0, start, `{"id":"a","x":2}`)
		log := w.mustRun(text)
		w.wantCounts("hours-updates", 3)
		w.wantLog(log, "fewer records", "unique.within", "aggrun backfill", "--overwrite")
	})
}

// A backfill of the first stage replaces a result, which the where of the second stage then leaves out.
func TestRevisionOfASecondStageMayLowerACount(t *testing.T) {
	const first = `pipelines: {first: {source: {topics: raw, format: json}, window: 10m, aggregates: {n: sum(x)}, sink: {topic: t1, partitions: 1}}}`
	const second = `pipelines: {p: {source: {topics: t1, format: json, where: "n < 2"}, window: 1h, aggregates: {total: sum(n)}, sink: hours, updates: {revise: 5d}}}`
	inVirtualTime(t, func(t *testing.T) {
		w := newWorld(t, 1, map[string]int32{"raw": 1})
		start := time.Now().Add(-5 * time.Hour)
		w.putEvery("raw", start, 10*time.Minute, 3)
		w.mustRun(first)
		w.mustRun(second)
		w.putOne("raw", start)
		if _, _, err := w.backfill(first, BackfillRequest{Mode: BackfillOverwrite}); err != nil {
			t.Fatal(err)
		}
		w.mustRun(second)
		w.wantCounts("hours-updates", 2)
	})
}

// The worker revises an hour while a backfill is under way that has scanned the source before.
func TestSlowBackfillLeavesTheNewerRevision(t *testing.T) {
	overtake := func(w *world, start time.Time) {
		w.putEvery("t1", start, 0, 100)
		if _, err := w.runPlain(revisedHours, true); err != nil {
			w.t.Error(err)
		}
	}
	t.Run("while it computes", virtually(func(t *testing.T) {
		w, start := threeHours(t)
		w.putOne("t1", start)
		var once atomic.Bool
		_, _, err := w.backfill(revisedHours, BackfillRequest{Mode: BackfillOverwrite, Progress: func(p BackfillProgress) {
			if strings.HasPrefix(p.Step, "3/3") && !once.Swap(true) {
				overtake(w, start)
			}
		}})
		if all := w.upserts("hours-updates"); err != nil || len(all) != 4 {
			t.Errorf("%v, and the versions %v; want the three final results and one revision", err, all)
		}
		w.wantCounts("hours-updates", 112, 11, 11)
	}))
	t.Run("while it writes", virtually(func(t *testing.T) {
		w, start := threeHours(t)
		w.putOne("t1", start)
		var once atomic.Bool
		_, _, err := w.backfill(revisedHours, BackfillRequest{Mode: BackfillOverwrite}, func(c *Config) {
			c.Between = beforeUpdates(func() {
				if !once.Swap(true) {
					overtake(w, start)
				}
			})
		})
		if err != nil || !once.Load() {
			t.Errorf("%v; the backfill was overtaken: %v", err, once.Load())
		}
		w.wantCounts("hours-updates", 112, 11, 11)
	}))
}

func TestLateRecordAfterAResumeIsLate(t *testing.T) {
	for name, c := range map[string]struct{ text, says string }{
		"with revise":    {revisedHours, "not revised"},
		"without revise": {strings.Replace(revisedHours, ", updates: {revise: 5d}", "", 1), "code=late-records"},
	} {
		t.Run(name, virtually(func(t *testing.T) {
			w, start := threeHours(t)
			w.loseOffsets()
			w.putOne("t1", start.Add(3*time.Hour))
			w.mustRun(c.text, resumeFromSink)
			w.wantLetters(0)
			w.putOne("t1", start)
			w.wantLog(w.mustRun(c.text), c.says)
			w.wantLetters(1)
			w.wantCounts("hours", 11, 11, 11, 1)
		}))
	}
}

func TestTooOldRecordIsNamedWithItsWindow(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w, start := threeHours(t)
		w.putOne("t1", start)
		log := w.mustRun(strings.Replace(revisedHours, "revise: 5d", "revise: 1h", 1))
		w.wantLog(log, "updates.revise", fmt.Sprintf("from %s to %s", "2026-05-31T19:00:00Z", "2026-05-31T20:00:00Z"))
	})
}
