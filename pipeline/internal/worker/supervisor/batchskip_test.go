package supervisor_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/verify/program"
	"github.com/aggrun/aggrun/pipeline/internal/verify/world"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// batchSpec returns the pipeline p, which reads the topic a and writes JSON to the topic p.
func batchSpec(source, settings string) string {
	return "pipelines: {p: {source: {topics: a, format: json, " + source + "}, sink: {topic: p, format: json}, " + settings + "}}"
}

const minuteCounts = "window: 1m, aggregates: {n: count()}"

// putWithRetries writes a range of numbered records, which are a step apart. Each odd record repeats the event from
// nine records earlier.
func putWithRetries(w *world.World, first time.Time, step time.Duration, from, to int) {
	for i := from; i < to; i++ {
		at := first.Add(time.Duration(i) * step)
		w.PutTexts("a", 0, at, fmt.Sprintf(`{"id":"a","event":%d,"t":%d}`, i-i%2*9, at.Unix()))
	}
}

// resultsByRow returns the results of all sizes of the pipeline p. It fails the test if a window was written twice.
func resultsByRow(t *testing.T, w *world.World) map[world.Row]*kgo.Record {
	t.Helper()
	results := map[world.Row]*kgo.Record{}
	for _, sink := range []string{"p", "p-1h"} {
		if w.Fake.TopicInfo(sink) == nil {
			continue
		}
		records := w.InOrder(sink) // Each is an upsert, since these pipelines write no partial results.
		for i, u := range w.Upserts(sink) {
			if results[u.Row] != nil {
				t.Fatalf("the result %s is repeated", records[i].Value)
			}
			results[u.Row] = records[i]
		}
	}
	return results
}

// compareAfterSkip returns how many results differ from the undisturbed ones. Each of those needs a warning, and no
// window may be missing that begins after resumed.
func compareAfterSkip(t *testing.T, w, undisturbed *world.World, resumed time.Time) (inexact int) {
	t.Helper()
	got := resultsByRow(t, w)
	want := resultsByRow(t, undisturbed)
	for row, r := range want {
		if got[row] == nil && row.Start.After(resumed) {
			t.Errorf("the result %s is missing", r.Value)
		}
	}
	for row, r := range got {
		if want[row] != nil && bytes.Equal(r.Value, want[row].Value) {
			continue
		}
		inexact++
		if !world.WarningsIn(r).Has(stream.WindowsUncertain) {
			t.Errorf("the result %s differs, and has no warning", r.Value)
		}
	}
	return inexact
}

// runInTurn runs a subtest in virtual time, and waits for it. Such tests otherwise run side by side, which takes too
// much memory if each decompresses 32 MiB several times.
func runInTurn(t *testing.T, name string, test func(*testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { t.Run("alone", world.Virtually(test)) })
}

// A pipeline stops at a batch that is too large, at offset 130. The operator does what the error advises, and the
// pipeline has to continue with the results that it gives for the same records without that batch, or warn.
func TestAdviceSkipsALargeBatch(t *testing.T) {
	const (
		before, after  = 130, 900 // records
		sessions       = "window: {session: 5s, max: 10m}, group_by: id, aggregates: {n: count()}"
		toNextOffset   = "set the offset of the group to 131,"
		further        = "If this error returns, move the offset further"
		timed          = "time: t"
		uniqueAndTimed = "unique: event, time: t"
		often          = 10 * time.Second
	)
	tooLarge := zeroBatch(cluster.MaxBatch + 1)
	for name, c := range map[string]struct {
		source, settings string
		step             time.Duration // between two records
		advice           string
		offsets          []int64 // The operator tries these in turn, and only the last one is far enough.
		inexact          int     // results that differ, each with a warning
	}{
		"timestamps": {"", minuteCounts, often, toNextOffset, []int64{131}, 0},
		"time field": {timed, minuteCounts, often, toNextOffset, []int64{131}, 0},
		"rollups":    {"", minuteCounts + ", rollups: [1h]", often, toNextOffset, []int64{131}, 0},
		"hopping":    {"", "window: {size: 10m, advance: 1m}, aggregates: {n: count()}", often, toNextOffset, []int64{131}, 0},
		"sessions":   {"", sessions, often, toNextOffset, []int64{131}, 0},
		"counter":    {"", "window: 1m, aggregates: {n: increase(t)}", often, toNextOffset, []int64{131}, 1}, // Its first window lacks the sample before it.

		"unique":                {"unique: event", minuteCounts, often, further, []int64{131, 310}, 0},
		"unique and time field": {uniqueAndTimed, minuteCounts, often, further, []int64{310}, 0},
		"unique and sessions":   {"unique: event", sessions, often, further, []int64{310, 490}, 0},
		"unique, slow topic":    {"unique: event", minuteCounts, time.Minute, further, []int64{190, 220}, 0},
	} {
		runInTurn(t, name, func(t *testing.T) {
			text := batchSpec(c.source, c.settings)
			first := time.Now().Truncate(time.Hour).Add(-24 * time.Hour)
			undisturbed := world.New(t, 14, map[string]int32{"a": 1})
			putWithRetries(undisturbed, first, c.step, 0, before+after)
			program.MustRun(undisturbed, text)

			w := world.New(t, 14, map[string]int32{"a": 1})
			putWithRetries(w, first, c.step, 0, before)
			program.MustRun(w, text, program.KeepOpen)
			appendBatch(w, stream.Partition{Topic: "a"}, tooLarge)
			putWithRetries(w, first, c.step, before, before+after)
			_, err := program.RunWith(w, text, program.KeepOpen)

			for _, offset := range c.offsets {
				if err == nil || !strings.Contains(err.Error(), c.advice) {
					t.Fatalf("before the move to %d: got %v, want ...%s...", offset, err, c.advice)
				}
				var moved kadm.Offsets
				moved.Add(kadm.Offset{Topic: "a", At: offset, LeaderEpoch: -1})
				if err := kadm.NewClient(w.Client).CommitAllOffsets(t.Context(), "g.p", moved); err != nil {
					t.Fatal(err)
				}
				_, err = program.RunWith(w, text, func(config *kafka.Config) { config.Accept, config.CloseOpen = true, false })
			}
			if err != nil {
				t.Fatal(err)
			}
			program.MustRun(w, text) // The next start needs no flag.

			firstRead := c.offsets[len(c.offsets)-1] - 1 // The batch has taken one offset.
			resumed := first.Add(time.Duration(firstRead) * c.step)
			if c.source == timed || c.source == uniqueAndTimed {
				resumed = resumed.Add(5 * time.Minute) // A skipped record may have been ahead by max_future.
			}
			if inexact := compareAfterSkip(t, w, undisturbed, resumed); inexact != c.inexact {
				t.Errorf("%d results differ from the undisturbed run, want %d", inexact, c.inexact)
			}
		})
	}
}

// The backfill's range begins an hour after the batch, which only its deduplication reads. Moving the offsets of the
// live pipeline would not help it, and would cost that pipeline its open windows.
func TestBackfillAdvisesNoMoveOfOffsets(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 14, map[string]int32{"a": 1})
		first := time.Now().Truncate(time.Hour).Add(-6 * time.Hour)
		w.PutEvery("a", first, 10*time.Second, 180)
		appendBatch(w, stream.Partition{Topic: "a"}, zeroBatch(cluster.MaxBatch+1))
		w.PutEvery("a", first.Add(30*time.Minute), 10*time.Second, 900)

		request := kafka.BackfillRequest{From: first.Add(90 * time.Minute), To: first.Add(100 * time.Minute), Mode: kafka.BackfillOverwrite}
		_, _, err := program.Backfill(w, batchSpec("unique: {by: t, within: 2d}", minuteCounts), request)
		if err == nil || !strings.Contains(err.Error(), "A backfill cannot skip the batch") || strings.Contains(err.Error(), "--accept-offsets") {
			t.Errorf("got %v", err)
		}
	})
}
