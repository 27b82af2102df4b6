package kafka

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// These tests check the labels of a backfill's results, and which results --withdraw takes back.

var (
	overwriting = BackfillRequest{Mode: BackfillOverwrite}
	withdrawing = BackfillRequest{Mode: BackfillOverwrite, Withdraw: true}
)

// grouped returns a spec with a group_by, a window and further fields.
func grouped(groupBy, window, more string) string {
	return fmt.Sprintf(`pipelines: {p: {source: {topics: t1, format: json}, group_by: %s, window: %s,
  aggregates: {v: "sum(x)"}, sink: {topic: out, partitions: 1}%s}}`, groupBy, window, more)
}

// hourlyWorld has a record of the meter a at the site s in each of the first hours of April.
func hourlyWorld(t *testing.T, hours int) *world {
	w := newWorld(t, 1, map[string]int32{"t1": 1})
	w.putEvery("t1", onApril(1, 0), time.Hour, hours)
	return w
}

// nameOf describes a result or a tombstone by its key and its window in hours since April began, as in "a 0-6".
func nameOf(r *kgo.Record) string {
	start, end := cluster.BoundsOf(r)
	hours := func(ns int64) float64 { return time.Unix(0, ns).Sub(onApril(1, 0)).Hours() }
	return fmt.Sprintf("%s %.4g-%.4g", strings.Trim(string(r.Key), `["]`), hours(start), hours(end))
}

// standing returns the last version of each result of a topic that is not withdrawn, by its name.
func (w *world) standing(topic string) map[string]*kgo.Record {
	last := map[string]*kgo.Record{}
	for _, r := range w.inOrder(topic) {
		if r.Value == nil {
			delete(last, nameOf(r))
		} else {
			last[nameOf(r)] = r
		}
	}
	return last
}

func (w *world) wantStanding(topic string, want ...string) {
	w.t.Helper()
	if got := slices.Sorted(maps.Keys(w.standing(topic))); !slices.Equal(got, want) {
		w.t.Errorf("%s has %q, want %q", topic, got, want)
	}
}

// wantSum compares the sum of v over the standing results of a topic.
func (w *world) wantSum(topic string, want float64) {
	w.t.Helper()
	var got float64
	for _, r := range w.standing(topic) {
		var value struct{ V float64 }
		if err := json.Unmarshal(r.Value, &value); err != nil {
			w.t.Fatal(err)
		}
		got += value.V
	}
	if got != want {
		w.t.Errorf("the results in %s add up to %v, want %v", topic, got, want)
	}
}

// wantBackfill runs a backfill, compares how many results it has written and withdrawn, and returns its log.
func (w *world) wantBackfill(text string, request BackfillRequest, written, withdrawn int64, flags ...func(*Config)) string {
	w.t.Helper()
	report, log, err := w.backfill(text, request, flags...)
	if err != nil || report.Written != written || report.Withdrawn != withdrawn {
		w.t.Errorf("got %+v and %v, want %d written and %d withdrawn:\n%s", report, err, written, withdrawn, log)
	}
	return log
}

// wantLabels runs a backfill, and compares the names and labels of the records that it adds to the sink.
func (w *world) wantLabels(text string, request BackfillRequest, want ...string) {
	w.t.Helper()
	before := len(w.inOrder("out"))
	w.mustBackfill(text, request)
	var got []string
	for _, r := range w.inOrder("out")[before:] {
		got = append(got, nameOf(r)+" "+records.RewriteOf(r).String())
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("the backfill wrote %q, want %q", got, want)
	}
}

func TestBackfillLabelsItsResults(t *testing.T) {
	missing := BackfillRequest{Mode: BackfillOnlyMissing}
	t.Run("windows with and without results", virtually(func(t *testing.T) {
		w := hourlyWorld(t, 2)
		text := grouped("id", "1h", ", updates: {every: 1m}")
		w.wantLabels(text, BackfillRequest{Mode: BackfillOverwrite, To: onApril(1, 1)}, "a 0-1 none")
		w.putTexts("t1", 0, onApril(1, 0), `{"id":"b","x":1}`)
		w.wantLabels(text, missing, "b 0-1 addition", "a 1-2 none")
		w.putTexts("t1", 0, onApril(1, 1), `{"id":"c","x":1}`)
		w.wantLabels(text, overwriting, "c 1-2 window")
		for _, r := range w.inOrder("out-updates") {
			if slices.ContainsFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == records.HeaderRewrite }) {
				t.Errorf("%s has a label in the updates topic", nameOf(r))
			}
		}
	}))
	t.Run("a longer window reaches into the range", virtually(func(t *testing.T) {
		w := hourlyWorld(t, 7)
		w.wantLabels(grouped("id", "6h", ""), BackfillRequest{Mode: BackfillOverwrite, To: onApril(1, 6)}, "a 0-6 none")
		w.wantLabels(grouped("id", "1h", ""), BackfillRequest{Mode: BackfillOverwrite, From: onApril(1, 5)},
			"a 5-6 window", "a 6-7 none")
	}))
	t.Run("hopping windows are no versions of each other", virtually(func(t *testing.T) {
		w := hourlyWorld(t, 1)
		text := grouped("id", "{size: 2h, advance: 1h}", "")
		w.wantLabels(text, BackfillRequest{Mode: BackfillOnlyMissing, To: onApril(1, 1)}, "a -1-1 none")
		w.wantLabels(text, missing, "a 0-2 none")
	}))
	t.Run("the sink has lost records", virtually(func(t *testing.T) {
		w := hourlyWorld(t, 2)
		w.putOne("t1", onApril(1, 3))
		text := grouped("id", "1h", "")
		w.mustRun(text)
		w.deleteBefore("out", 1)
		w.putOne("t1", onApril(1, 2))
		w.wantLabels(text, missing, "a 0-1 addition", "a 2-3 none")
	}))
}

func TestWithdrawAfterAChangeOfGroups(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		const more = ", updates: {revise: 90d}, rollups: [1d]"
		byID, bySite := grouped("id", "1h", more), grouped("site", "1h", more)
		w := hourlyWorld(t, 2)
		w.putOne("t1", onApril(2, 0))
		w.mustRun(byID)
		original := w.inOrder("out")[0]
		// The topic grows, so that the key of a result no longer says where it is.
		if _, err := kadm.NewClient(w.client).UpdatePartitions(t.Context(), 5, "out"); err != nil {
			t.Fatal(err)
		}

		w.wantLog(w.wantBackfill(bySite, overwriting, 3, 0), "again with --withdraw")
		w.wantNoLog(w.wantBackfill(bySite, withdrawing, 0, 3), "again with --withdraw")
		for _, topic := range []string{"out", "out-updates"} {
			w.wantStanding(topic, "s 0-1", "s 1-2", "s 24-25")
		}
		for _, topic := range []string{"out-1d", "out-1d-updates"} {
			w.wantStanding(topic, "s 0-24", "s 24-48")
		}
		all := w.inOrder("out")
		// The result has a tombstone in its own partition and in the present one of its key. Partitions are read in any order.
		var partitions []int32
		for _, tombstone := range all {
			if tombstone.Value != nil || nameOf(tombstone) != nameOf(original) {
				continue
			}
			partitions = append(partitions, tombstone.Partition)
			start, end, _ := records.Withdrawn(tombstone)
			_, isOurs := records.WindowEnd(tombstone, "p")
			if string(tombstone.Key) != string(original.Key) || !tombstone.Timestamp.Equal(original.Timestamp) || !isOurs ||
				records.BackfillMark(tombstone) == nil || start != onApril(1, 0).UnixNano() || end != onApril(1, 1).UnixNano() {
				t.Errorf("the tombstone of %+v is %+v", original, tombstone)
			}
		}
		slices.Sort(partitions)
		if want := []int32{original.Partition, cluster.HomeOf(original, 5)}; !slices.Equal(partitions, want) {
			t.Errorf("the tombstones of %s are in the partitions %v, want %v", nameOf(original), partitions, want)
		}

		updates := len(w.inOrder("out-updates"))
		w.wantBackfill(bySite, withdrawing, 0, 0)
		if len(w.inOrder("out")) != len(all) || len(w.inOrder("out-updates")) != updates {
			t.Error("a second backfill has written something")
		}

		// A withdrawn result is missing, so it is written again, and stays so.
		w.wantBackfill(byID, withdrawing, 3, 3)
		w.wantStanding("out-updates", "a 0-1", "a 1-2", "a 24-25")
		w.wantBackfill(byID, withdrawing, 0, 0)
		w.wantBackfill(byID, BackfillRequest{Mode: BackfillOnlyMissing}, 0, 0)
	})
}

// stopsAfterResults ends a backfill as soon as it has committed some results.
type stopsAfterResults struct{ engine.Client }

func (c stopsAfterResults) Commit(commit *engine.Commit) (bool, error) {
	committed, err := c.Client.Commit(commit)
	if committed && len(commit.Results) > 0 {
		return true, stream.Stopf("interrupted")
	}
	return committed, err
}

func TestWithdraw(t *testing.T) {
	for _, format := range []string{"json", "influx", "json, time: start", "influx, time: end"} {
		t.Run("hours after the window became 6h, as "+format, virtually(func(t *testing.T) {
			inFormat := strings.NewReplacer("partitions: 1", "partitions: 1, format: "+format)
			w := hourlyWorld(t, 12)
			w.mustRun(inFormat.Replace(grouped("id", "1h", ", updates: {every: 1m}")))
			text := inFormat.Replace(grouped("id", "6h", ", updates: {every: 1m}"))
			w.wantBackfill(text, withdrawing, 2, 12)
			w.wantStanding("out", "a 0-6", "a 6-12")
			w.wantStanding("out-updates", "a 0-6", "a 6-12")
			if report, _, _ := w.backfill(text, withdrawing); report.Written+report.Revised+report.Withdrawn > 0 {
				t.Errorf("a second backfill reports %+v", report)
			}
		}))
	}
	t.Run("a longer window that begins before the range stays", virtually(func(t *testing.T) {
		w := hourlyWorld(t, 12)
		w.mustRun(grouped("id", "6h", ""))
		request := withdrawing
		request.From = onApril(1, 3)
		w.wantBackfill(grouped("id", "3h", ""), request, 3, 1)
		w.wantStanding("out", "a 0-6", "a 3-6", "a 6-9", "a 9-12")
	}))
	t.Run("a result from before the updates topic is withdrawn there too", virtually(func(t *testing.T) {
		w := hourlyWorld(t, 1)
		w.mustRun(grouped("id", "1h", ""))
		w.wantBackfill(grouped("site", "1h", ", updates: {every: 1m}"), withdrawing, 1, 1)
		isTombstone := func(r *kgo.Record) bool { return r.Value == nil && nameOf(r) == "a 0-1" }
		if !slices.ContainsFunc(w.inOrder("out-updates"), isTombstone) {
			t.Error("the updates topic has no tombstone")
		}
	}))
	t.Run("a result that follows its own tombstone in a partition stands", virtually(func(t *testing.T) {
		w := hourlyWorld(t, 1)
		w.mustRun(grouped("id", "1h", ""))
		w.wantBackfill(grouped("site", "1h", ""), withdrawing, 1, 1)
		w.wantBackfill(grouped("id", "1h", ""), withdrawing, 1, 1)
		w.wantBackfill(grouped("id", "1h", ""), withdrawing, 0, 0)
		w.wantStanding("out", "a 0-1")
	}))
	t.Run("group_by is removed", virtually(func(t *testing.T) {
		w := hourlyWorld(t, 1)
		w.mustRun(grouped("id", "1h", ""))
		w.wantBackfill(strings.Replace(grouped("id", "1h", ""), "group_by: id, ", "", 1), withdrawing, 1, 1)
		w.wantStanding("out", "p 0-1")
	}))
	t.Run("a late record joins two sessions", virtually(func(t *testing.T) {
		text := grouped("id", "{session: 90m, max: 12h}", "")
		w := hourlyWorld(t, 2)
		w.putEvery("t1", onApril(1, 3), time.Hour, 2)
		w.putOne("t1", onApril(1, 9))
		w.mustRun(text)
		w.putOne("t1", onApril(1, 2))
		w.wantBackfill(text, withdrawing, 2, 2)
		w.wantStanding("out", "a 0-4", "a 9-9")
		w.wantBackfill(text, withdrawing, 0, 0)
	}))
	t.Run("a session whose first pieces are not requested stays", virtually(func(t *testing.T) {
		w := hourlyWorld(t, 3)
		w.putOne("t1", onApril(3, 0))
		w.mustRun(grouped("id", "{session: 90m, max: 12h}", ""))
		request := withdrawing
		request.From = onApril(1, 2)
		request.To = onApril(2, 0)
		w.wantLog(w.wantBackfill(grouped("id", "{session: 10m, max: 12h}", ""), request, 1, 0), "near the ends of the range")
	}))
	t.Run("a window with start-estimated keeps its leftovers", virtually(func(t *testing.T) {
		w := newWorld(t, 1, nil)
		w.create("t1", map[string]string{"retention.ms": "-1"})
		w.putEvery("t1", onApril(1, 0), time.Hour, 5)
		w.mustRun(grouped("id", "1h", ""))
		w.deleteBefore("t1", 1)
		w.wantLog(w.wantBackfill(grouped("site", "1h", ""), withdrawing, 3, 0), "and may be right")
		w.wantBackfill(grouped("site", "1h", ""), withdrawing, 3, 3, completeFrom(onApril(1, 2)))
		w.wantStanding("out", "a 0-1", "a 1-2", "s 2-3", "s 3-4", "s 4-5")
	}))
	t.Run("such a window keeps them even if it has no result now", virtually(func(t *testing.T) {
		w := newWorld(t, 1, nil)
		w.create("t1", map[string]string{"retention.ms": "-1"})
		w.putEvery("t1", onApril(1, 0), time.Hour, 5)
		text := grouped("id", "1h", "")
		w.mustRun(text)
		w.deleteBefore("t1", 1)
		filtered := strings.Replace(text, "format: json", `format: json, where: 'id != "a"'`, 1)
		w.wantLog(w.wantBackfill(filtered, withdrawing, 0, 0), "perhaps because of retention")
	}))
	t.Run("a window in which a result is kept keeps its leftovers", virtually(func(t *testing.T) {
		text := grouped("id", "1h", "")
		w := hourlyWorld(t, 1)
		w.putTexts("t1", 0, onApril(1, 0), `{"id":"a","x":1}`, `{"id":"b","x":1}`)
		w.wantBackfill(text, overwriting, 2, 0)
		w.makeAnew("t1")
		w.putOne("t1", onApril(1, 0))
		w.wantLog(w.wantBackfill(text, withdrawing, 0, 0, completeFrom(onApril(1, 0))), "has counted more records")
	}))
	t.Run("the source has no record of the range", virtually(func(t *testing.T) {
		text := grouped("id", "1h", "")
		w := hourlyWorld(t, 2)
		w.mustRun(text)
		w.makeAnew("t1")
		w.putOne("t1", onApril(1, 1))
		request := withdrawing
		request.To = onApril(1, 1)
		w.wantBackfill(text, request, 0, 1, completeFrom(onApril(1, 0)))
		w.wantStanding("out", "a 1-2")
	}))
	t.Run("the backfill is interrupted after its results", virtually(func(t *testing.T) {
		w := hourlyWorld(t, 2)
		w.mustRun(grouped("id", "1h", ""))
		interrupt := func(c *Config) {
			c.Between = func(inner engine.Client) engine.Client { return stopsAfterResults{inner} }
		}
		if _, _, err := w.backfill(grouped("site", "1h", ""), withdrawing, interrupt); err == nil {
			t.Error("the backfill was not interrupted")
		}
		w.wantStanding("out", "a 0-1", "a 1-2", "s 0-1", "s 1-2")
		w.wantBackfill(grouped("site", "1h", ""), withdrawing, 0, 2)
		w.wantStanding("out", "s 0-1", "s 1-2")
	}))
	t.Run("the results of another pipeline stay", virtually(func(t *testing.T) {
		w := hourlyWorld(t, 2)
		w.mustRun(strings.Replace(grouped("id", "1h", ""), "{p:", "{other:", 1))
		log := w.wantBackfill(grouped("id", "1h", ", having: v > 1"), withdrawing, 0, 0)
		w.wantLog(log, "only the results of its own pipeline")
	}))
}

func TestWithdrawIsRefused(t *testing.T) {
	wantRefusal := func(w *world, text string, request BackfillRequest, want string) {
		w.t.Helper()
		if _, _, err := w.backfill(text, request); !strings.Contains(fmt.Sprint(err), want) {
			w.t.Errorf("got %v, want %q", err, want)
		}
	}
	for _, topic := range []string{"out", "out-updates"} {
		t.Run("if "+topic+" is compacted", virtually(func(t *testing.T) {
			w := hourlyWorld(t, 1)
			w.create(topic, map[string]string{"cleanup.policy": "compact"})
			wantRefusal(w, grouped("id", "1h", ", updates: {every: 1m}"), withdrawing, "topic "+topic+" is compacted")
			w.wantStanding("out")
		}))
	}
	t.Run("with spans and in other requests", virtually(func(t *testing.T) {
		w := newSpanWorld(t, time.Hour).world
		text := fmt.Sprintf(spansSpec, "1m")
		wantRefusal(w, text, withdrawing, "window.from")
		wantRefusal(w, text, BackfillRequest{Mode: BackfillOnlyMissing, Withdraw: true}, "needs --overwrite")
		wantRefusal(w, text, BackfillRequest{Mode: BackfillOverwrite, Withdraw: true, Lateness: time.Hour}, "--max-lateness")
	}))
}

func TestWithdrawnResultsAreMissing(t *testing.T) {
	text := grouped("id", "1h", ", updates: {revise: 90d}")
	// In this world, the group b has had a result in the first hour and in the second, and a has one in the first.
	withoutB := func(t *testing.T) *world {
		w := hourlyWorld(t, 1)
		w.putTexts("t1", 0, onApril(1, 0), `{"id":"b","x":1}`)
		w.putTexts("t1", 0, onApril(1, 1), `{"id":"b","x":1}`)
		w.mustRun(text)
		w.wantBackfill(strings.Replace(text, "format: json", `format: json, where: 'id != "b"'`, 1), withdrawing, 1, 2)
		return w
	}
	t.Run("for --only-missing", virtually(func(t *testing.T) {
		withoutB(t).wantLabels(text, BackfillRequest{Mode: BackfillOnlyMissing}, "b 0-1 addition", "b 1-2 addition")
	}))
	t.Run("for --resume-from-sink", virtually(func(t *testing.T) {
		w := withoutB(t)
		w.loseOffsets()
		w.mustRun(text, resumeFromSink)
		w.wantStanding("out", "a 0-1", "b 1-2")
	}))
	t.Run("for a revision", virtually(func(t *testing.T) {
		// A revision run leaves a window alone if it no longer finds one of its groups, unless that was withdrawn.
		w := hourlyWorld(t, 2)
		w.mustRun(text)
		w.wantBackfill(grouped("site", "1h", ", updates: {revise: 90d}"), withdrawing, 2, 2)
		w.wantBackfill(text, withdrawing, 2, 2)
		w.putOne("t1", onApril(1, 0))
		w.wantNoLog(w.mustRun(text), "not revised")
		w.wantSum("out-updates", 3)
	}))
}

// An export applies a tombstone to the row of its window and group, whichever key and partition brought that row.
func TestTombstonesSayWhatAnExportNeeds(t *testing.T) {
	// superseded returns the value of the header for each tombstone of a topic, sorted.
	superseded := func(w *world, topic string) (reasons []string) {
		for _, r := range w.inOrder(topic) {
			i := slices.IndexFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == records.HeaderSuperseded })
			if r.Value == nil && i < 0 {
				reasons = append(reasons, "no")
			} else if r.Value == nil {
				reasons = append(reasons, string(r.Headers[i].Value))
			}
		}
		slices.Sort(reasons)
		return reasons
	}
	t.Run("a result without groups has another key", virtually(func(t *testing.T) {
		const text = `pipelines: {p: {source: {topics: t1, format: json, where: "%s"}, window: 1h, aggregates: {v: "sum(x)"}, sink: "%s"}}`
		w := hourlyWorld(t, 1)
		w.putTexts("t1", 0, onApril(1, 1), `{"x":5}`)
		w.mustRun(fmt.Sprintf(text, "x > 0", "{topic}-out"))
		w.wantBackfill(fmt.Sprintf(text, "x < 5", "t1-out"), withdrawing, 1, 2)
		if got := superseded(w, "t1-out"); !slices.Equal(got, []string{records.SupersededKey, "no"}) {
			t.Errorf("got %q, want only the tombstone of the replaced hour to be superseded", got)
		}
	}))
	t.Run("only the former partition has the result", virtually(func(t *testing.T) {
		w := hourlyWorld(t, 1)
		w.mustRun(grouped("id", "1h", ""))
		w.growTo("out", 7)
		w.wantBackfill(grouped("site", "1h", ""), withdrawing, 1, 1)
		if got := superseded(w, "out"); !slices.Equal(got, []string{"no", records.SupersededPartition}) {
			t.Errorf("got %q, want a tombstone in the present partition too", got)
		}
	}))
	t.Run("a key has moved to another partition", virtually(func(t *testing.T) {
		const more = ", updates: {revise: 90d}"
		w := hourlyWorld(t, 1)
		w.mustRun(grouped("id", "1h", more))
		if _, err := kadm.NewClient(w.client).UpdatePartitions(t.Context(), 7, "out"); err != nil {
			t.Fatal(err)
		}
		w.wantBackfill(grouped("id", "1h", more), overwriting, 1, 0)
		w.wantBackfill(grouped("site", "1h", more), withdrawing, 1, 1)
		if got := superseded(w, "out"); !slices.Equal(got, []string{"no", records.SupersededPartition}) {
			t.Errorf("got %q, want only the tombstone in the former partition to be superseded", got)
		}
		for _, r := range slices.Concat(w.inOrder("out"), w.inOrder("out-updates")) {
			hasTwin := r.Topic == "out" && records.BackfillMark(r) != nil
			if namesTopic := records.UpdatesTopicOf(r) == "out-updates"; namesTopic != hasTwin {
				t.Errorf("a record of %s has the headers %q", r.Topic, r.Headers)
			}
		}
	}))
}
