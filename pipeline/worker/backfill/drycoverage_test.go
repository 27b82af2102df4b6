package backfill_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
)

func (r *testedRun) covers(stored *stream.Result) string { return fmt.Sprint(r.Covers(stored)) }

func (r *testedRun) coversInAll(stored *stream.Result) bool { return r.covers(stored) == "true true" }

func (r *testedRun) unclosed() string {
	inAny, withRecords := r.Unclosed("out")
	return periodText(inAny) + "/" + periodText(withRecords)
}

func inShard(partition int32, r *stream.Result) *stream.Result {
	r.Shard = stream.Partition{Topic: "t1", ID: partition}.ShardName()
	return r
}

func TestDryRunCoverage(t *testing.T) {
	dryCase(t, "closed and open windows", 1, func(w dryWorld) {
		w.put(0, "a", 0.5, 1.5, 2.5, 3.5)
		w.runLive(hourlySums())
		run := w.dry(hourlySums(), 1, 5)
		w.want("Periods", periodText(run.Periods()["out"]), "1-3")
		w.wantHours("Covers", run.coversInAll, 1, 2)
		w.wantHours("IsOpen", run.IsOpen)
		w.want("a longer window that begins earlier", run.covers(storedResult("a", 0, 2)), "false false")
		w.want("Offsets", run.Offsets(), cluster.Ranges{{Topic: "t1"}: {From: 1, To: 4}})
		w.want("Lost", periodText(run.Lost("out")), "")
		w.want("FirstCompleteSession", hourText(run.FirstCompleteSession("out")), "none")
		w.want("HasLeftOutResults", run.HasLeftOutResults(), false)
		w.want("ChangedSettings", run.ChangedSettings(), "[]")
		w.want("ChangedSettings", w.locate(hourlySums(sourceWith("where: x > 0")), hoursBetween(1, 5)).ChangedSettings(), "[where]")

		for to, unclosed := range map[float64]string{3: "/", 5: "3-5/3-5"} {
			run = w.locate(hourlySums(), backfill.DryRequest{From: atHour(1), To: atHour(to), WithOpen: true}).compute()
			w.want("Unclosed", run.unclosed(), unclosed)
			w.wantHours("Covers", run.coversInAll, 1, 2)
		}
		run = w.locate(hourlySums(), backfill.DryRequest{From: atHour(4), To: atHour(5), WithOpen: true}).compute()
		w.want("Unclosed without records", run.unclosed(), "4-5/")
		w.put(0, "a", 4)
		run = w.locate(hourlySums(), backfill.DryRequest{From: atHour(4), To: atHour(5), WithOpen: true}).compute()
		w.want("Unclosed with a record at its start", run.unclosed(), "4-5/4-5")
		run = w.locate(hourlySums(), backfill.DryRequest{From: atHour(1), To: atHour(5), WithOpen: true}).compute()
		w.wantHours("IsOpen", run.IsOpen, 3, 4)
	})
	dryCase(t, "shards that have closed different windows", 2, func(w dryWorld) {
		text := hourlySums("source: {topics: t1, format: json}", "shard: partition", "group_by: [id, $partition]")
		w.put(0, "a", 0.5, 1.5)
		w.put(1, "b", 0.5, 1.5, 2.5)
		w.runLive(text)
		run := w.dry(text, 0, 5)
		w.want("Periods", periodText(run.Periods()["out"]), "0-2")
		w.want("closed in both", run.covers(storedResult("a", 0, 1)), "true true")
		w.want("closed in one", run.covers(storedResult("a", 1, 2)), "true false")
		w.want("closed in none", run.covers(storedResult("a", 2, 3)), "false false")
		w.want("open in its shard", run.covers(inShard(0, storedResult("a", 1, 2))), "false false")
		w.want("closed in its shard", run.covers(inShard(1, storedResult("b", 1, 2))), "true true")
		w.want("of an unknown shard", run.covers(inShard(7, storedResult("b", 1, 2))), "true false")
	})
	dryCase(t, "the source has lost records", 1, func(w dryWorld) {
		w.put(0, "a", 0.5, 1.2, 1.5, 2.5, 3.5, 4.5)
		w.runLive(hourlySums())
		w.DeleteBefore("t1", 2)
		run := w.dry(hourlySums(), 1, 5)
		run.wantResults("a 2-3 n=1", "a 3-4 n=1")
		w.wantHours("Covers", run.coversInAll, 2, 3)
		period, reason := run.Expired("out")
		w.want("Expired", periodText(period)+" "+reason, "1-2 retention has removed some of their records")
		w.want("FirstCompleteSession", hourText(run.FirstCompleteSession("out")), "none")
		w.want("HasLostRecords", run.HasLostRecords(), true)
		w.want("Lost", periodText(w.locate(hourlySums(), hoursBetween(2, 5)).Lost("out")), "")

		period, reason = w.locate(hourlySums(), backfill.DryRequest{To: atHour(5)}).Expired("out")
		w.want("Expired from the beginning of the logs", periodText(period)+reason, "")

		_, err := backfill.Locate(w.T.Context(), w.drySource(hourlySums()), hoursBetween(0, 2))
		w.WantLog(noWindowText(w.T, err), "retention has removed records of all windows", "2026-04-01T02:00:00Z")
	})
	dryCase(t, "sessions", 1, func(w dryWorld) {
		text := hourlySums(halfHourSessions)
		w.put(0, "a", 0, 1, 2, 2.25, 4, 9)
		w.runLive(text)
		run := w.dry(text, 2.25, 4)
		run.wantResults("a 2-2.25 n=2")
		w.want("a session that ends at --from", run.covers(storedSession("a", 2, 2.25)), "true true")
		w.want("a session that ends before --from", run.covers(storedSession("a", 2, 2.24)), "false false")
		w.want("a session that begins at --to", run.covers(storedSession("a", 4, 4)), "false false")
		w.want("Lost", periodText(run.Lost("out")), "")
		w.want("FirstCompleteSession", hourText(run.FirstCompleteSession("out")), "none")

		// The lost records may be as recent as the first that remains, and a session can continue for a gap after that.
		w.DeleteBefore("t1", 1)
		run = w.dry(text, 0, 5)
		run.wantResults("a 2-2.25 n=2", "a 4-4 n=1")
		w.want("FirstCompleteSession", hourText(run.FirstCompleteSession("out")), "1.5")
		w.want("Lost", periodText(run.Lost("out")), "0-1.5")
		w.want("a session that may have begun earlier", run.covers(storedSession("a", 1.49, 1.6)), "false false")
		w.want("a complete session", run.covers(storedSession("a", 1.51, 1.6)), "true true")
		w.want("Lost in a short request", periodText(w.locate(text, hoursBetween(0, 1.25)).Lost("out")), "0-1.25")
	})
}

func TestDryRunKnowsWhichResultsMayHaveExpired(t *testing.T) {
	// wantExpired takes the hours whose results may have expired, and those of them for which that is to be expected.
	wantExpired := func(w dryWorld, text string, isInSink bool, may, old []int) {
		w.T.Helper()
		run := w.dry(text, 0, 6)
		w.wantHours("may have expired", func(r *stream.Result) bool { may, _ := run.MayHaveExpired(r, isInSink); return may }, may...)
		w.wantHours("is old", func(r *stream.Result) bool { _, isOld := run.MayHaveExpired(r, isInSink); return isOld }, old...)
	}
	for name, config := range map[string]string{"a sink is cut": "", "a sink with a size limit is cut": ", retention.bytes: 1000000"} {
		dryCase(t, name, 1, func(w dryWorld) {
			text := hourlySums("sink: {topic: out, partitions: 1, config: {retention.ms: -1" + config + "}}")
			w.put(0, "a", 0.5, 1.5, 2.5, 3.5, 4.5, 6.5)
			w.runLive(text)
			wantExpired(w, text, false, nil, nil)
			// The first window that remains may have had further results.
			w.DeleteBefore("out", 2)
			wantExpired(w, text, false, []int{0, 1, 2}, []int{0, 1, 2})
			wantExpired(w, text, true, nil, nil)
		})
	}
	dryCase(t, "an updates topic is cut", 1, func(w dryWorld) {
		text := hourlySums(revisingLong)
		w.put(0, "a", 0.5, 1.5, 2.5, 6.5)
		w.runLive(text)
		w.DeleteBefore(revisionsTopic, 1)
		wantExpired(w, text, true, []int{0, 1}, []int{0, 1})
		wantExpired(w, text, false, []int{0, 1}, []int{0, 1})
	})
}

func noWindowText(t *testing.T, err error) string {
	t.Helper()
	if _, is := errors.AsType[backfill.NoWindow](err); !is {
		t.Fatalf("got %v, want a NoWindow", err)
	}
	return err.Error()
}

func TestNotWritten(t *testing.T) {
	for want, missing := range map[string][]string{"a does": {"a"}, "a, b do": {"a", "b"}} {
		if got := noWindowText(t, backfill.NotWritten(missing)); got != "there is nothing to compare with, because "+want+" not exist" {
			t.Error(got)
		}
	}
}
