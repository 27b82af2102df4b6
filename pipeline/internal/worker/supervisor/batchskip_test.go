package supervisor_test

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/verify/world"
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
