package backfill_test

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
)

// The tests of this file check for which existing results backfill --overwrite advises that they be removed.

// perPartition is a spec with a shard for each partition. It takes a where, a window, an aggregate and further fields.
const perPartition = `pipelines: {p: {source: {topics: t1, format: json, where: %q}, window: %s, shard: partition,
  group_by: "$partition", min_sample_size: 1, aggregates: {v: %q}, sink: {topic: out, partitions: 1}%s}}`

// twoPartitions has a record in each of two partitions at each of some times. Their x counts from 1.
func twoPartitions(t *testing.T, times ...time.Time) *world.World {
	w := world.New(t, 1, map[string]int32{"t1": 2})
	for partition := range int32(2) {
		for i, at := range times {
			w.PutTexts("t1", partition, at, fmt.Sprintf(`{"x":%d}`, i+1))
		}
	}
	return w
}

// afterApril returns the times that are some multiples of a step after april.
func afterApril(step time.Duration, multiples ...int) []time.Time {
	var times []time.Time
	for _, n := range multiples {
		times = append(times, world.April.Add(time.Duration(n)*step))
	}
	return times
}

var removalAdvice = regexp.MustCompile(`remove them from downstream systems yourself.* results=(\d+)`)

// wantRemovals runs a backfill with --overwrite, and checks how many results it advises to remove. It returns
// the log.
func wantRemovals(w *world.World, text string, request backfill.Request, want int, options ...func(*kafka.Config)) string {
	w.T.Helper()
	request.Mode = backfill.Overwrite
	_, log, err := program.Backfill(w, text, request, options...)
	if err != nil {
		w.T.Fatal(err)
	}
	got := "0"
	if match := removalAdvice.FindStringSubmatch(log); match != nil {
		got = match[1]
	}
	if got != fmt.Sprint(want) {
		w.T.Errorf("the backfill advises removing %s results, want %d:\n%s", got, want, log)
	}
	return log
}

func TestBackfillAdvisesRemovingOnlyWhatItRecomputed(t *testing.T) {
	days := afterApril(world.Day, 0, 1, 2, 3, 4, 5, 6, 7)
	t.Run("one partition is truncated", world.Virtually(func(t *testing.T) {
		w := twoPartitions(t, days...)
		text := fmt.Sprintf(perPartition, "x > 0", "1d", "sum(x)", "")
		program.MustRun(w, text)
		w.DeleteBefore("t1", 3)
		wantRemovals(w, text, backfill.Request{}, 0)

		// The new where leaves out the second and the sixth day. Only partition 1 still has records of the second.
		// Partition 0 may have lost those of the sixth, unless the user knows better.
		filtered := fmt.Sprintf(perPartition, "x != 2 && x != 6", "1d", "sum(x)", "")
		w.WantLog(wantRemovals(w, filtered, backfill.Request{}, 2), "and may be right", "--complete-from")
		wantRemovals(w, filtered, backfill.Request{}, 3, completeFrom(world.April.Add(3*world.Day)))
	}))
	t.Run("the truncated partition has a later lead-in than the other", world.Virtually(func(t *testing.T) {
		w := twoPartitions(t, days...)
		text := fmt.Sprintf(perPartition, "x > 0", "1d", "increase(x)", ", max_gap: 2d")
		program.MustRun(w, text)
		w.DeleteBefore("t1", 3)
		wantRemovals(w, text, backfill.Request{}, 0)
	}))
	t.Run("a session has lost its first records", world.Virtually(func(t *testing.T) {
		w := twoPartitions(t, afterApril(time.Minute, 0, 5, 10, 15, 20, 25, 300)...)
		text := fmt.Sprintf(perPartition, "x > 0", "{session: 10m, max: 1h}", "sum(x)", "")
		program.MustRun(w, text)
		w.DeleteBefore("t1", 2)
		wantRemovals(w, text, backfill.Request{}, 0)
	}))
	t.Run("a span begins before the request", world.Virtually(func(t *testing.T) {
		w := world.NewSpanWorld(t, time.Hour)
		w.Declare("a", 0, 50, 60)
		w.Declare("b", 60, 80, 90)
		text := fmt.Sprintf(world.SpansSpec, "1m")
		program.MustRun(w.World, text)
		w.Want(`["a"] 31`, `["b"] 192`)
		wantRemovals(w.World, text, backfill.Request{From: w.At(20)}, 0)
	}))
	t.Run("all records of a window came after --max-lateness", world.Virtually(func(t *testing.T) {
		w := twoPartitions(t, afterApril(world.Day, 0, 5, 1)...)
		text := fmt.Sprintf(perPartition, "x > 0", "1d", "sum(x)", "")
		wantRemovals(w, text, backfill.Request{}, 0)
		wantRemovals(w, text, backfill.Request{To: world.April.Add(3 * world.Day), Lateness: time.Hour}, 0)
	}))
}

// A result that is not computed again may still be right, if what it was computed from has been removed unnoticed.
func TestBackfillDoesNotAdviseRemovingWhatRetentionMayHaveCut(t *testing.T) {
	t.Run("a group had its records at the beginning of the first window", world.Virtually(func(t *testing.T) {
		const text = `pipelines: {p: {source: {topics: t1, format: json}, window: 1d, group_by: id,
  min_sample_size: 1, aggregates: {v: "sum(x)"}, sink: {topic: out, partitions: 1}}}`
		w := world.New(t, 1, map[string]int32{"t1": 1})
		w.PutTexts("t1", 0, world.April.Add(2*world.Day), `{"id":"early","x":1}`)
		w.PutTexts("t1", 0, world.April, `{"id":"straggler","x":1}`)
		w.PutTexts("t1", 0, world.April.Add(2*world.Day+time.Hour), `{"id":"a","x":1}`)
		w.PutTexts("t1", 0, world.April.Add(3*world.Day), `{"id":"a","x":1}`)
		wantRemovals(w, text, backfill.Request{}, 0)

		w.DeleteBefore("t1", 1)
		log := wantRemovals(w, text, backfill.Request{}, 0)
		w.WantLog(log, "and may be right", "--complete-from")
	}))
	t.Run("the declaration of a span is gone", world.Virtually(func(t *testing.T) {
		w := world.NewSpanWorld(t, time.Hour)
		w.Declare("a", 0, 50, 60)
		w.Declare("b", 60, 80, 90)
		text := fmt.Sprintf(world.SpansSpec, "1m")
		program.MustRun(w.World, text)
		w.DeleteBefore("reports", 1)
		log := wantRemovals(w.World, text, backfill.Request{}, 0)
		w.WantLog(log, "and may be right", "window.from")
	}))
}
