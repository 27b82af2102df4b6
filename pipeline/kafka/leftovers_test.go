package kafka

import (
	"fmt"
	"regexp"
	"testing"
	"time"
)

// The tests of this file check for which existing results backfill --overwrite advises that they be removed.

// perPartition is a spec with a shard for each partition. It takes a where, a window, an aggregate and further fields.
const perPartition = `pipelines: {p: {source: {topics: t1, format: json, where: %q}, window: %s, shard: partition,
  group_by: "$partition", min_sample_size: 1, aggregates: {v: %q}, sink: {topic: out, partitions: 1}%s}}`

// twoPartitions has a record in each of two partitions at each of some times. Their x counts from 1.
func twoPartitions(t *testing.T, times ...time.Time) *world {
	w := newWorld(t, 1, map[string]int32{"t1": 2})
	for partition := range int32(2) {
		for i, at := range times {
			w.putTexts("t1", partition, at, fmt.Sprintf(`{"x":%d}`, i+1))
		}
	}
	return w
}

// afterApril returns the times that are some multiples of a step after april.
func afterApril(step time.Duration, multiples ...int) []time.Time {
	var times []time.Time
	for _, n := range multiples {
		times = append(times, april.Add(time.Duration(n)*step))
	}
	return times
}

var removalAdvice = regexp.MustCompile(`remove them from downstream systems yourself.* results=(\d+)`)

// wantRemovals runs a backfill with --overwrite, and checks how many results it advises to remove. It returns
// the log.
func (w *world) wantRemovals(text string, request BackfillRequest, want int, options ...func(*Config)) string {
	w.t.Helper()
	request.Mode = BackfillOverwrite
	_, log, err := w.backfill(text, request, options...)
	if err != nil {
		w.t.Fatal(err)
	}
	got := "0"
	if match := removalAdvice.FindStringSubmatch(log); match != nil {
		got = match[1]
	}
	if got != fmt.Sprint(want) {
		w.t.Errorf("the backfill advises removing %s results, want %d:\n%s", got, want, log)
	}
	return log
}

func TestBackfillAdvisesRemovingOnlyWhatItRecomputed(t *testing.T) {
	days := afterApril(day, 0, 1, 2, 3, 4, 5, 6, 7)
	t.Run("one partition is truncated", virtually(func(t *testing.T) {
		w := twoPartitions(t, days...)
		text := fmt.Sprintf(perPartition, "x > 0", "1d", "sum(x)", "")
		w.mustRun(text)
		w.deleteBefore("t1", 3)
		w.wantRemovals(text, BackfillRequest{}, 0)

		// The new where leaves out the second and the sixth day. Only partition 1 still has records of the second.
		// Partition 0 may have lost those of the sixth, unless the user knows better.
		filtered := fmt.Sprintf(perPartition, "x != 2 && x != 6", "1d", "sum(x)", "")
		w.wantLog(w.wantRemovals(filtered, BackfillRequest{}, 2), "and may be right", "--complete-from")
		w.wantRemovals(filtered, BackfillRequest{}, 3, completeFrom(april.Add(3*day)))
	}))
	t.Run("the truncated partition has a later lead-in than the other", virtually(func(t *testing.T) {
		w := twoPartitions(t, days...)
		text := fmt.Sprintf(perPartition, "x > 0", "1d", "increase(x)", ", max_gap: 2d")
		w.mustRun(text)
		w.deleteBefore("t1", 3)
		w.wantRemovals(text, BackfillRequest{}, 0)
	}))
	t.Run("a session has lost its first records", virtually(func(t *testing.T) {
		w := twoPartitions(t, afterApril(time.Minute, 0, 5, 10, 15, 20, 25, 300)...)
		text := fmt.Sprintf(perPartition, "x > 0", "{session: 10m, max: 1h}", "sum(x)", "")
		w.mustRun(text)
		w.deleteBefore("t1", 2)
		w.wantRemovals(text, BackfillRequest{}, 0)
	}))
	t.Run("a span begins before the request", virtually(func(t *testing.T) {
		w := newSpanWorld(t, time.Hour)
		w.declare("a", 0, 50, 60)
		w.declare("b", 60, 80, 90)
		text := fmt.Sprintf(spansSpec, "1m")
		w.mustRun(text)
		w.want(`["a"] 31`, `["b"] 192`)
		w.wantRemovals(text, BackfillRequest{From: w.at(20)}, 0)
	}))
	t.Run("all records of a window came after --max-lateness", virtually(func(t *testing.T) {
		w := twoPartitions(t, afterApril(day, 0, 5, 1)...)
		text := fmt.Sprintf(perPartition, "x > 0", "1d", "sum(x)", "")
		w.wantRemovals(text, BackfillRequest{}, 0)
		w.wantRemovals(text, BackfillRequest{To: april.Add(3 * day), Lateness: time.Hour}, 0)
	}))
}

// A result that is not computed again may still be right, if what it was computed from has been removed unnoticed.
func TestBackfillDoesNotAdviseRemovingWhatRetentionMayHaveCut(t *testing.T) {
	t.Run("a group had its records at the beginning of the first window", virtually(func(t *testing.T) {
		const text = `pipelines: {p: {source: {topics: t1, format: json}, window: 1d, group_by: id,
  min_sample_size: 1, aggregates: {v: "sum(x)"}, sink: {topic: out, partitions: 1}}}`
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		w.putTexts("t1", 0, april.Add(2*day), `{"id":"early","x":1}`)
		w.putTexts("t1", 0, april, `{"id":"straggler","x":1}`)
		w.putTexts("t1", 0, april.Add(2*day+time.Hour), `{"id":"a","x":1}`)
		w.putTexts("t1", 0, april.Add(3*day), `{"id":"a","x":1}`)
		w.wantRemovals(text, BackfillRequest{}, 0)

		w.deleteBefore("t1", 1)
		log := w.wantRemovals(text, BackfillRequest{}, 0)
		w.wantLog(log, "and may be right", "--complete-from")
	}))
	t.Run("the declaration of a span is gone", virtually(func(t *testing.T) {
		w := newSpanWorld(t, time.Hour)
		w.declare("a", 0, 50, 60)
		w.declare("b", 60, 80, 90)
		text := fmt.Sprintf(spansSpec, "1m")
		w.mustRun(text)
		w.deleteBefore("reports", 1)
		log := w.wantRemovals(text, BackfillRequest{}, 0)
		w.wantLog(log, "and may be right", "window.from")
	}))
}
