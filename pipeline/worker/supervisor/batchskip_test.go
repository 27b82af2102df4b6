package supervisor_test

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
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

// compareAfterSkip checks that the results are those of the undisturbed run, and that only those near the time of the
// batch have gained these warnings.
func compareAfterSkip(t *testing.T, w, undisturbed *world.World, batchTime time.Time, warnings stream.Warnings) {
	t.Helper()
	got := resultsByRow(t, w)
	want := resultsByRow(t, undisturbed)
	if len(got) != len(want) {
		t.Errorf("there are %d results, want %d", len(got), len(want))
	}
	warned := 0
	for row, r := range got {
		if want[row] == nil || !bytes.Equal(r.Value, want[row].Value) {
			t.Fatalf("the result %s differs", r.Value)
		}
		added := world.WarningsIn(r) &^ world.WarningsIn(want[row])
		if added == 0 {
			continue
		}
		warned++
		if added != warnings || row.Start.After(batchTime) {
			t.Errorf("the result %s has the warnings %v", r.Value, added)
		}
	}
	if warned == 0 {
		t.Error("no result has a warning")
	}
}

// runInTurn runs a subtest in virtual time, and waits for it. Such tests otherwise run side by side, which takes too
// much memory if each decompresses 32 MiB several times.
func runInTurn(t *testing.T, name string, test func(*testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { t.Run("alone", world.Virtually(test)) })
}

// A run fails at a batch that is too large, at offset 130. The operator does what the error advises, and the pipeline
// has to continue with the results that it gives for the same records without that batch.
func TestAdviceSkipsALargeBatch(t *testing.T) {
	const (
		before, after = 130, 900 // records
		sessions      = "window: {session: 5s, max: 10m}, group_by: id, aggregates: {n: count()}"
		often         = 10 * time.Second
	)
	tooLarge := zeroBatch(cluster.MaxBatch + 1)
	for name, c := range map[string]struct {
		source, settings string
		step             time.Duration // between two records
	}{
		"timestamps": {"", minuteCounts, often},
		"time field": {"time: t", minuteCounts, often},
		"rollups":    {"", minuteCounts + ", rollups: [1h]", often},
		"hopping":    {"", "window: {size: 10m, advance: 1m}, aggregates: {n: count()}", often},
		"sessions":   {"", sessions, often},
		"counter":    {"", "window: 1m, aggregates: {n: increase(t)}", often},

		"unique":                {"unique: event", minuteCounts, often},
		"unique and time field": {"unique: event, time: t", minuteCounts, often},
		"unique and sessions":   {"unique: event", sessions, often},
		"unique, slow topic":    {"unique: {by: event, within: 1d}", minuteCounts, time.Minute},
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
			w.WantLog(fmt.Sprint(err), "add a/0/130 to source.dismiss")

			text = batchSpec("dismiss: a/0/130, "+c.source, c.settings)
			program.MustRun(w, text, program.KeepOpen)
			program.MustRun(w, text)
			warnings := stream.WindowsPartial
			if name == "counter" {
				warnings |= stream.BadRecords
			}
			compareAfterSkip(t, w, undisturbed, first.Add(before*c.step), warnings)
		})
	}
}

// The backfill's range begins an hour after the batch, which only its deduplication reads.
func TestBackfillStepsOverABatchBeforeItsRange(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 14, map[string]int32{"a": 1})
		first := time.Now().Truncate(time.Hour).Add(-6 * time.Hour)
		w.PutEvery("a", first, 10*time.Second, 180)
		appendBatch(w, stream.Partition{Topic: "a"}, zeroBatch(cluster.MaxBatch+1))
		w.PutEvery("a", first.Add(30*time.Minute), 10*time.Second, 900)

		request := backfill.Request{From: first.Add(90 * time.Minute), To: first.Add(100 * time.Minute), Mode: backfill.Overwrite}
		_, _, err := program.Backfill(w, batchSpec("unique: {by: t, within: 2d}", minuteCounts), request)
		w.WantLog(fmt.Sprint(err), "add a/0/180 to source.dismiss")

		program.WantBackfill(w, batchSpec("dismiss: a/0/180, unique: {by: t, within: 2d}", minuteCounts), request, 10, 0)
		if warnings := w.WarningsIn("p"); len(warnings) > 0 {
			t.Errorf("the results have the warnings %v", warnings)
		}
	})
}
