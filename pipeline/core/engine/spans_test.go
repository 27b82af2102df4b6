package engine

import (
	"reflect"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/spans"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// A row that max_groups refuses does not move event time, whether it is a record or one of several rows.
func TestRefusedRowsOfSpansDoNotMoveTime(t *testing.T) {
	plan := testkit.Parsed(t, `pipelines: {p: {source: {topics: mount-az, fields: x}, operations: sum, group_by: dev, max_groups: 1,
  window: {from: exposures, start: began, end: ended}}}`)
	for name, offsets := range map[string][]int64{ // of the rows: a at 1 s, a at 2 s, b at 3 s, b at 4 s
		"a row each":             {0, 1, 2, 3},
		"a record of both":       {0, 1, 1, 1},
		"a whole record refused": {0, 0, 1, 1},
	} {
		var rows []testkit.Event
		for i, dev := range []string{"a", "a", "b", "b"} {
			rows = append(rows, testkit.Event{At: int64(i+1) * second, Numbers: map[string]float64{"x": 1}, Texts: map[string]string{"dev": dev}})
		}
		b := testkit.BatchOf(plan, testkit.P0, 0, rows, "x")
		b.Offsets, b.Next, b.Several = offsets, offsets[3]+1, offsets[3] < 3
		pos := checkpoint.Position{
			Partition: testkit.P0, Committed: true, Stop: stream.None,
			Checkpoint: checkpoint.Checkpoint{Largest: stream.None, CommittedThrough: stream.None, Skipped: stream.None, Forgotten: stream.None},
		}
		w := NewWorker(plan, &told{fetches: []Fetch{
			{
				Now: clockNow, Spans: spans.News{Ledger: spans.Of(&stream.Span{End: 10 * second})},
				Events: []Event{Synced{Owned: []stream.Partition{testkit.P0}, Counts: map[string]int32{"mount-az": 1}}, Assigned{Positions: []checkpoint.Position{pos}}},
			},
			{Now: clockNow, Batches: []stream.Batch{*b}},
			{Now: clockNow + 20*second},
		}}, false)
		for range 3 {
			if err := w.Step(); err != nil {
				t.Fatal(err)
			}
		}
		largest, counts := w.Status().Shards[0].Partitions[0].Largest, w.Totals()[testkit.P0]
		if largest != 2*second || counts.Aggregated != 2 || counts.Bad != 2 {
			t.Errorf("%s: event time is %d s, want 2 s; %+v", name, largest/second, counts)
		}
	}
}

// As with windows on the clock, the dead letter of a record that max_groups refuses has its late rows too.
func TestDeadLetterOfSpansHasRefusedAndLateRows(t *testing.T) {
	for name, window := range map[string]string{"clock": "10s", "spans": "{from: exposures, start: began, end: ended}"} {
		plan := testkit.Parsed(t, `pipelines: {p: {source: {topics: mount-az, fields: x}, operations: sum, group_by: dev,
  max_groups: 1, late: dead_letter, window: `+window+`}}`)
		// The first record fills the window from 10 s. The second has a row that is late, one that is refused, and one
		// after that window, which is neither.
		var rows []testkit.Event
		for _, o := range []object{{11 * second, "a", 1}, {5 * second, "a", 1}, {12 * second, "b", 1}, {25 * second, "a", 1}} {
			rows = append(rows, testkit.Event{At: o.at, Numbers: map[string]float64{"x": o.x}, Texts: map[string]string{"dev": o.dev}})
		}
		b := testkit.BatchOf(plan, testkit.P0, 0, rows, "x")
		b.Offsets = []int64{0, 1, 1, 1}
		b.Next = 2
		b.Several = true
		b.Part = func(some []int) any { return some }

		pos := checkpoint.Position{
			Partition: testkit.P0, Committed: true, Stop: stream.None,
			Checkpoint: checkpoint.Checkpoint{Largest: stream.None, CommittedThrough: 10 * second, Skipped: stream.None, Forgotten: stream.None},
		}
		first := Fetch{
			Now:    clockNow,
			Events: []Event{Synced{Owned: []stream.Partition{testkit.P0}, Counts: map[string]int32{"mount-az": 1}}, Assigned{Positions: []checkpoint.Position{pos}}},
		}
		if name == "spans" {
			first.Spans.Ledger = spans.Of(&stream.Span{Start: 10 * second, End: 20 * second})
		}
		client := &told{fetches: []Fetch{first, {Now: clockNow, Batches: []stream.Batch{*b}}, {Now: clockNow + 20*second}}}
		w := NewWorker(plan, client, false)
		for range 3 {
			if err := w.Step(); err != nil {
				t.Fatal(err)
			}
		}

		var held []any
		for _, commit := range client.commits {
			for _, d := range commit.DeadLetters {
				held = append(held, d.Record)
			}
		}
		counts := w.Totals()[testkit.P0]
		if !reflect.DeepEqual(held, []any{[]int{1, 2}}) || counts.Rows().Bad != 2 {
			t.Errorf("%s: the dead letters hold the rows %v, want [[1 2]]; %+v", name, held, counts.Rows())
		}
	}
}
