package backfill_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// These tests check the labels of a backfill's results, and which results --withdraw takes back.

var (
	overwriting = backfill.Request{Mode: backfill.Overwrite}
	withdrawing = backfill.Request{Mode: backfill.Overwrite, Withdraw: true}
)

// hourlyWorld has a record of the meter a at the site s in each of the first hours of April.
func hourlyWorld(t *testing.T, hours int) *world.World {
	w := world.New(t, 1, map[string]int32{"t1": 1})
	w.PutEvery("t1", world.OnApril(1, 0), time.Hour, hours)
	return w
}

// nameOf describes a result or a tombstone by its key and its window in hours since April began, as in "a 0-6".
func nameOf(r *kgo.Record) string {
	start, end := cluster.BoundsOf(r)
	hours := func(ns int64) float64 { return time.Unix(0, ns).Sub(world.OnApril(1, 0)).Hours() }
	return fmt.Sprintf("%s %.4g-%.4g", strings.Trim(string(r.Key), `["]`), hours(start), hours(end))
}

// standing returns the last version of each result of a topic that is not withdrawn, by its name.
func standing(w *world.World, topic string) map[string]*kgo.Record {
	last := map[string]*kgo.Record{}
	for _, r := range w.InOrder(topic) {
		if r.Value == nil {
			delete(last, nameOf(r))
		} else {
			last[nameOf(r)] = r
		}
	}
	return last
}

func wantStanding(w *world.World, topic string, want ...string) {
	w.T.Helper()
	if got := slices.Sorted(maps.Keys(standing(w, topic))); !slices.Equal(got, want) {
		w.T.Errorf("%s has %q, want %q", topic, got, want)
	}
}

// wantSum compares the sum of v over the standing results of a topic.
func wantSum(w *world.World, topic string, want float64) {
	w.T.Helper()
	var got float64
	for _, r := range standing(w, topic) {
		var value struct{ V float64 }
		if err := json.Unmarshal(r.Value, &value); err != nil {
			w.T.Fatal(err)
		}
		got += value.V
	}
	if got != want {
		w.T.Errorf("the results in %s add up to %v, want %v", topic, got, want)
	}
}

// wantLabels runs a backfill, and compares the names and labels of the records that it adds to the sink.
func wantLabels(w *world.World, text string, request backfill.Request, want ...string) {
	w.T.Helper()
	before := len(w.InOrder("out"))
	program.MustBackfill(w, text, request)
	var got []string
	for _, r := range w.InOrder("out")[before:] {
		got = append(got, nameOf(r)+" "+records.RewriteOf(r).String())
	}
	if !slices.Equal(got, want) {
		w.T.Errorf("the backfill wrote %q, want %q", got, want)
	}
}

func TestBackfillLabelsItsResults(t *testing.T) {
	missing := backfill.Request{Mode: backfill.OnlyMissing}
	t.Run("windows with and without results", world.Virtually(func(t *testing.T) {
		w := hourlyWorld(t, 2)
		text := world.Grouped("id", "1h", ", updates: {every: 1m}")
		wantLabels(w, text, backfill.Request{Mode: backfill.Overwrite, To: world.OnApril(1, 1)}, "a 0-1 none")
		w.PutTexts("t1", 0, world.OnApril(1, 0), `{"id":"b","x":1}`)
		wantLabels(w, text, missing, "b 0-1 addition", "a 1-2 none")
		w.PutTexts("t1", 0, world.OnApril(1, 1), `{"id":"c","x":1}`)
		wantLabels(w, text, overwriting, "c 1-2 window")
		for _, r := range w.InOrder("out-updates") {
			if slices.ContainsFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == records.HeaderRewrite }) {
				t.Errorf("%s has a label in the updates topic", nameOf(r))
			}
		}
	}))
	t.Run("a longer window reaches into the range", world.Virtually(func(t *testing.T) {
		w := hourlyWorld(t, 7)
		wantLabels(w, world.Grouped("id", "6h", ""), backfill.Request{Mode: backfill.Overwrite, To: world.OnApril(1, 6)}, "a 0-6 none")
		wantLabels(w, world.Grouped("id", "1h", ""), backfill.Request{Mode: backfill.Overwrite, From: world.OnApril(1, 5)},
			"a 5-6 window", "a 6-7 none")
	}))
	t.Run("hopping windows are no versions of each other", world.Virtually(func(t *testing.T) {
		w := hourlyWorld(t, 1)
		text := world.Grouped("id", "{size: 2h, advance: 1h}", "")
		wantLabels(w, text, backfill.Request{Mode: backfill.OnlyMissing, To: world.OnApril(1, 1)}, "a -1-1 none")
		wantLabels(w, text, missing, "a 0-2 none")
	}))
	t.Run("the sink has lost records", world.Virtually(func(t *testing.T) {
		w := hourlyWorld(t, 2)
		w.PutOne("t1", world.OnApril(1, 3))
		text := world.Grouped("id", "1h", "")
		program.MustRun(w, text)
		w.DeleteBefore("out", 1)
		w.PutOne("t1", world.OnApril(1, 2))
		wantLabels(w, text, missing, "a 0-1 addition", "a 2-3 none")
	}))
}

func TestWithdrawAfterAChangeOfGroups(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		const more = ", updates: {revise: 90d}, rollups: [1d]"
		byID, bySite := world.Grouped("id", "1h", more), world.Grouped("site", "1h", more)
		w := hourlyWorld(t, 2)
		w.PutOne("t1", world.OnApril(2, 0))
		program.MustRun(w, byID)
		original := w.InOrder("out")[0]
		// The topic grows, so that the key of a result no longer says where it is.
		if _, err := kadm.NewClient(w.Client).UpdatePartitions(t.Context(), 5, "out"); err != nil {
			t.Fatal(err)
		}

		w.WantLog(program.WantBackfill(w, bySite, overwriting, 3, 0), "again with --withdraw")
		w.WantNoLog(program.WantBackfill(w, bySite, withdrawing, 0, 3), "again with --withdraw")
		for _, topic := range []string{"out", "out-updates"} {
			wantStanding(w, topic, "s 0-1", "s 1-2", "s 24-25")
		}
		for _, topic := range []string{"out-1d", "out-1d-updates"} {
			wantStanding(w, topic, "s 0-24", "s 24-48")
		}
		all := w.InOrder("out")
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
				records.BackfillMark(tombstone) == nil || start != world.OnApril(1, 0).UnixNano() || end != world.OnApril(1, 1).UnixNano() {
				t.Errorf("the tombstone of %+v is %+v", original, tombstone)
			}
		}
		slices.Sort(partitions)
		if want := []int32{original.Partition, cluster.HomeOf(original, 5)}; !slices.Equal(partitions, want) {
			t.Errorf("the tombstones of %s are in the partitions %v, want %v", nameOf(original), partitions, want)
		}

		updates := len(w.InOrder("out-updates"))
		program.WantBackfill(w, bySite, withdrawing, 0, 0)
		if len(w.InOrder("out")) != len(all) || len(w.InOrder("out-updates")) != updates {
			t.Error("a second backfill has written something")
		}

		// A withdrawn result is missing, so it is written again, and stays so.
		program.WantBackfill(w, byID, withdrawing, 3, 3)
		wantStanding(w, "out-updates", "a 0-1", "a 1-2", "a 24-25")
		program.WantBackfill(w, byID, withdrawing, 0, 0)
		program.WantBackfill(w, byID, backfill.Request{Mode: backfill.OnlyMissing}, 0, 0)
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
		t.Run("hours after the window became 6h, as "+format, world.Virtually(func(t *testing.T) {
			inFormat := strings.NewReplacer("partitions: 1", "partitions: 1, format: "+format)
			w := hourlyWorld(t, 12)
			program.MustRun(w, inFormat.Replace(world.Grouped("id", "1h", ", updates: {every: 1m}")))
			text := inFormat.Replace(world.Grouped("id", "6h", ", updates: {every: 1m}"))
			program.WantBackfill(w, text, withdrawing, 2, 12)
			wantStanding(w, "out", "a 0-6", "a 6-12")
			wantStanding(w, "out-updates", "a 0-6", "a 6-12")
			if report, _, _ := program.Backfill(w, text, withdrawing); report.Written+report.Revised+report.Withdrawn > 0 {
				t.Errorf("a second backfill reports %+v", report)
			}
		}))
	}
	t.Run("a longer window that begins before the range stays", world.Virtually(func(t *testing.T) {
		w := hourlyWorld(t, 12)
		program.MustRun(w, world.Grouped("id", "6h", ""))
		request := withdrawing
		request.From = world.OnApril(1, 3)
		program.WantBackfill(w, world.Grouped("id", "3h", ""), request, 3, 1)
		wantStanding(w, "out", "a 0-6", "a 3-6", "a 6-9", "a 9-12")
	}))
	t.Run("a result from before the updates topic is withdrawn there too", world.Virtually(func(t *testing.T) {
		w := hourlyWorld(t, 1)
		program.MustRun(w, world.Grouped("id", "1h", ""))
		program.WantBackfill(w, world.Grouped("site", "1h", ", updates: {every: 1m}"), withdrawing, 1, 1)
		isTombstone := func(r *kgo.Record) bool { return r.Value == nil && nameOf(r) == "a 0-1" }
		if !slices.ContainsFunc(w.InOrder("out-updates"), isTombstone) {
			t.Error("the updates topic has no tombstone")
		}
	}))
	t.Run("a result that follows its own tombstone in a partition stands", world.Virtually(func(t *testing.T) {
		w := hourlyWorld(t, 1)
		program.MustRun(w, world.Grouped("id", "1h", ""))
		program.WantBackfill(w, world.Grouped("site", "1h", ""), withdrawing, 1, 1)
		program.WantBackfill(w, world.Grouped("id", "1h", ""), withdrawing, 1, 1)
		program.WantBackfill(w, world.Grouped("id", "1h", ""), withdrawing, 0, 0)
		wantStanding(w, "out", "a 0-1")
	}))
	t.Run("group_by is removed", world.Virtually(func(t *testing.T) {
		w := hourlyWorld(t, 1)
		program.MustRun(w, world.Grouped("id", "1h", ""))
		program.WantBackfill(w, strings.Replace(world.Grouped("id", "1h", ""), "group_by: id, ", "", 1), withdrawing, 1, 1)
		wantStanding(w, "out", "p 0-1")
	}))
	t.Run("a late record joins two sessions", world.Virtually(func(t *testing.T) {
		text := world.Grouped("id", "{session: 90m, max: 12h}", "")
		w := hourlyWorld(t, 2)
		w.PutEvery("t1", world.OnApril(1, 3), time.Hour, 2)
		w.PutOne("t1", world.OnApril(1, 9))
		program.MustRun(w, text)
		w.PutOne("t1", world.OnApril(1, 2))
		program.WantBackfill(w, text, withdrawing, 2, 2)
		wantStanding(w, "out", "a 0-4", "a 9-9")
		program.WantBackfill(w, text, withdrawing, 0, 0)
	}))
	t.Run("a session whose first pieces are not requested stays", world.Virtually(func(t *testing.T) {
		w := hourlyWorld(t, 3)
		w.PutOne("t1", world.OnApril(3, 0))
		program.MustRun(w, world.Grouped("id", "{session: 90m, max: 12h}", ""))
		request := withdrawing
		request.From = world.OnApril(1, 2)
		request.To = world.OnApril(2, 0)
		w.WantLog(program.WantBackfill(w, world.Grouped("id", "{session: 10m, max: 12h}", ""), request, 1, 0), "near the ends of the range")
	}))
	t.Run("a window with start-estimated keeps its leftovers", world.Virtually(func(t *testing.T) {
		w := world.New(t, 1, nil)
		w.Create("t1", map[string]string{"retention.ms": "-1"})
		w.PutEvery("t1", world.OnApril(1, 0), time.Hour, 5)
		program.MustRun(w, world.Grouped("id", "1h", ""))
		w.DeleteBefore("t1", 1)
		w.WantLog(program.WantBackfill(w, world.Grouped("site", "1h", ""), withdrawing, 3, 0), "and may be right")
		program.WantBackfill(w, world.Grouped("site", "1h", ""), withdrawing, 3, 3, completeFrom(world.OnApril(1, 2)))
		wantStanding(w, "out", "a 0-1", "a 1-2", "s 2-3", "s 3-4", "s 4-5")
	}))
	t.Run("such a window keeps them even if it has no result now", world.Virtually(func(t *testing.T) {
		w := world.New(t, 1, nil)
		w.Create("t1", map[string]string{"retention.ms": "-1"})
		w.PutEvery("t1", world.OnApril(1, 0), time.Hour, 5)
		text := world.Grouped("id", "1h", "")
		program.MustRun(w, text)
		w.DeleteBefore("t1", 1)
		filtered := strings.Replace(text, "format: json", `format: json, where: 'id != "a"'`, 1)
		w.WantLog(program.WantBackfill(w, filtered, withdrawing, 0, 0), "perhaps because of retention")
	}))
	t.Run("a window in which a result is kept keeps its leftovers", world.Virtually(func(t *testing.T) {
		text := world.Grouped("id", "1h", "")
		w := hourlyWorld(t, 1)
		w.PutTexts("t1", 0, world.OnApril(1, 0), `{"id":"a","x":1}`, `{"id":"b","x":1}`)
		program.WantBackfill(w, text, overwriting, 2, 0)
		w.MakeAnew("t1")
		w.PutOne("t1", world.OnApril(1, 0))
		w.WantLog(program.WantBackfill(w, text, withdrawing, 0, 0, completeFrom(world.OnApril(1, 0))), "has counted more records")
	}))
	t.Run("the source has no record of the range", world.Virtually(func(t *testing.T) {
		text := world.Grouped("id", "1h", "")
		w := hourlyWorld(t, 2)
		program.MustRun(w, text)
		w.MakeAnew("t1")
		w.PutOne("t1", world.OnApril(1, 1))
		request := withdrawing
		request.To = world.OnApril(1, 1)
		program.WantBackfill(w, text, request, 0, 1, completeFrom(world.OnApril(1, 0)))
		wantStanding(w, "out", "a 1-2")
	}))
	t.Run("the backfill is interrupted after its results", world.Virtually(func(t *testing.T) {
		w := hourlyWorld(t, 2)
		program.MustRun(w, world.Grouped("id", "1h", ""))
		interrupt := func(c *kafka.Config) {
			c.Between = func(inner engine.Client) engine.Client { return stopsAfterResults{inner} }
		}
		if _, _, err := program.Backfill(w, world.Grouped("site", "1h", ""), withdrawing, interrupt); err == nil {
			t.Error("the backfill was not interrupted")
		}
		wantStanding(w, "out", "a 0-1", "a 1-2", "s 0-1", "s 1-2")
		program.WantBackfill(w, world.Grouped("site", "1h", ""), withdrawing, 0, 2)
		wantStanding(w, "out", "s 0-1", "s 1-2")
	}))
	t.Run("the results of another pipeline stay", world.Virtually(func(t *testing.T) {
		w := hourlyWorld(t, 2)
		program.MustRun(w, strings.Replace(world.Grouped("id", "1h", ""), "{p:", "{other:", 1))
		log := program.WantBackfill(w, world.Grouped("id", "1h", ", having: v > 1"), withdrawing, 0, 0)
		w.WantLog(log, "only the results of its own pipeline")
	}))
}

func TestWithdrawIsRefused(t *testing.T) {
	wantRefusal := func(w *world.World, text string, request backfill.Request, want string) {
		w.T.Helper()
		if _, _, err := program.Backfill(w, text, request); !strings.Contains(fmt.Sprint(err), want) {
			w.T.Errorf("got %v, want %q", err, want)
		}
	}
	for _, topic := range []string{"out", "out-updates"} {
		t.Run("if "+topic+" is compacted", world.Virtually(func(t *testing.T) {
			w := hourlyWorld(t, 1)
			w.Create(topic, map[string]string{"cleanup.policy": "compact"})
			wantRefusal(w, world.Grouped("id", "1h", ", updates: {every: 1m}"), withdrawing, "topic "+topic+" is compacted")
			wantStanding(w, "out")
		}))
	}
	t.Run("with spans and in other requests", world.Virtually(func(t *testing.T) {
		w := world.NewSpanWorld(t, time.Hour).World
		text := fmt.Sprintf(world.SpansSpec, "1m")
		wantRefusal(w, text, withdrawing, "window.from")
		wantRefusal(w, text, backfill.Request{Mode: backfill.OnlyMissing, Withdraw: true}, "needs --overwrite")
		wantRefusal(w, text, backfill.Request{Mode: backfill.Overwrite, Withdraw: true, Lateness: time.Hour}, "--max-lateness")
	}))
}

func TestWithdrawnResultsAreMissing(t *testing.T) {
	text := world.Grouped("id", "1h", ", updates: {revise: 90d}")
	// In this world, the group b has had a result in the first hour and in the second, and a has one in the first.
	withoutB := func(t *testing.T) *world.World {
		w := hourlyWorld(t, 1)
		w.PutTexts("t1", 0, world.OnApril(1, 0), `{"id":"b","x":1}`)
		w.PutTexts("t1", 0, world.OnApril(1, 1), `{"id":"b","x":1}`)
		program.MustRun(w, text)
		program.WantBackfill(w, strings.Replace(text, "format: json", `format: json, where: 'id != "b"'`, 1), withdrawing, 1, 2)
		return w
	}
	t.Run("for --only-missing", world.Virtually(func(t *testing.T) {
		wantLabels(withoutB(t), text, backfill.Request{Mode: backfill.OnlyMissing}, "b 0-1 addition", "b 1-2 addition")
	}))
	t.Run("for --resume-from-sink", world.Virtually(func(t *testing.T) {
		w := withoutB(t)
		loseOffsets(w)
		program.MustRun(w, text, resumeFromSink)
		wantStanding(w, "out", "a 0-1", "b 1-2")
	}))
	t.Run("for a revision", world.Virtually(func(t *testing.T) {
		// A revision run leaves a window alone if it no longer finds one of its groups, unless that was withdrawn.
		w := hourlyWorld(t, 2)
		program.MustRun(w, text)
		program.WantBackfill(w, world.Grouped("site", "1h", ", updates: {revise: 90d}"), withdrawing, 2, 2)
		program.WantBackfill(w, text, withdrawing, 2, 2)
		w.PutOne("t1", world.OnApril(1, 0))
		w.WantNoLog(program.MustRun(w, text), "not revised")
		wantSum(w, "out-updates", 3)
	}))
}

// An export applies a tombstone to the row of its window and group, whichever key and partition brought that row.
func TestTombstonesSayWhatAnExportNeeds(t *testing.T) {
	// superseded returns the value of the header for each tombstone of a topic, sorted.
	superseded := func(w *world.World, topic string) (reasons []string) {
		for _, r := range w.InOrder(topic) {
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
	t.Run("a result without groups has another key", world.Virtually(func(t *testing.T) {
		const text = `pipelines: {p: {source: {topics: t1, format: json, where: "%s"}, window: 1h, aggregates: {v: "sum(x)"}, sink: "%s"}}`
		w := hourlyWorld(t, 1)
		w.PutTexts("t1", 0, world.OnApril(1, 1), `{"x":5}`)
		program.MustRun(w, fmt.Sprintf(text, "x > 0", "{topic}-out"))
		program.WantBackfill(w, fmt.Sprintf(text, "x < 5", "t1-out"), withdrawing, 1, 2)
		if got := superseded(w, "t1-out"); !slices.Equal(got, []string{records.SupersededKey, "no"}) {
			t.Errorf("got %q, want only the tombstone of the replaced hour to be superseded", got)
		}
	}))
	t.Run("only the former partition has the result", world.Virtually(func(t *testing.T) {
		w := hourlyWorld(t, 1)
		program.MustRun(w, world.Grouped("id", "1h", ""))
		growTo(w, "out", 7)
		program.WantBackfill(w, world.Grouped("site", "1h", ""), withdrawing, 1, 1)
		if got := superseded(w, "out"); !slices.Equal(got, []string{"no", records.SupersededPartition}) {
			t.Errorf("got %q, want a tombstone in the present partition too", got)
		}
	}))
	t.Run("a key has moved to another partition", world.Virtually(func(t *testing.T) {
		const more = ", updates: {revise: 90d}"
		w := hourlyWorld(t, 1)
		program.MustRun(w, world.Grouped("id", "1h", more))
		if _, err := kadm.NewClient(w.Client).UpdatePartitions(t.Context(), 7, "out"); err != nil {
			t.Fatal(err)
		}
		w.PutOne("t1", world.OnApril(1, 0))
		program.WantBackfill(w, world.Grouped("id", "1h", more), overwriting, 1, 0)
		program.WantBackfill(w, world.Grouped("site", "1h", more), withdrawing, 1, 1)
		if got := superseded(w, "out"); !slices.Equal(got, []string{"no", records.SupersededPartition}) {
			t.Errorf("got %q, want only the tombstone in the former partition to be superseded", got)
		}
		for _, r := range slices.Concat(w.InOrder("out"), w.InOrder("out-updates")) {
			hasTwin := r.Topic == "out" && records.BackfillMark(r) != nil
			if namesTopic := records.UpdatesTopicOf(r) == "out-updates"; namesTopic != hasTwin {
				t.Errorf("a record of %s has the headers %q", r.Topic, r.Headers)
			}
		}
	}))
}
