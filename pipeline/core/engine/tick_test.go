package engine

import (
	"math"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/spans"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// In a long window, max_future stays exact to the minute, and a replay refuses the same records.
func TestTicksAreRaisedInPlace(t *testing.T) {
	const start, hour, days = 1_700_000_040e9, 60 * checkpoint.Minute, 31
	p := &partition{replay: replayState{leastRefusedTime: math.MaxInt64}}
	refused := map[int64]int64{} // event times, by offset
	for m := range int64(days * 24 * 60) {
		now := start + m*checkpoint.Minute
		p.updateTick(m, now, hour, true)
		limit, _ := p.timeLimit(m, hour)
		if limit != now+hour {
			t.Fatalf("minute %d: the limit is %d ns too late", m, limit-now-hour)
		}
		if m%(7*24*60) == 9 {
			refused[m] = now + 2*hour
			p.noteRefusedTimes(m, []int64{now, refused[m], now + 1000*hour}, limit)
		}
	}
	for offset, at := range refused {
		if limit, _ := p.timeLimit(offset, hour); at <= limit {
			t.Errorf("a replay takes the record at %d", offset)
		}
	}
	if len(p.replay.ticks) != len(refused)+1 {
		t.Errorf("%d ticks for %d refusals", len(p.replay.ticks), len(refused))
	}
}

// If a partition has to be replayed from a week ago, the ticks of all its minutes still fit into
// the metadata.
func TestTicksFitTheMetadata(t *testing.T) {
	p := &partition{offsets: offsets{applied: 1 << 40}}
	for m := range int64(7 * 24 * 60) {
		p.updateTick(m*1_000_000, 1_700_000_000e9+m*checkpoint.Minute, 0, false)
	}
	c := checkpoint.Checkpoint{Largest: 1_700_000_000e9, CommittedThrough: 1_700_000_000e9, Skipped: stream.None, Forgotten: stream.None, Ticks: p.replay.ticks}
	if n := len(c.Encode(p.offsets.applied)); n > checkpoint.MaxMetadata {
		t.Errorf("%d ticks take %d bytes, more than %d", len(p.replay.ticks), n, checkpoint.MaxMetadata)
	}
}

// With spans, deduplication can leave a tick beyond the committed offset. If the next version of the spec has no unique,
// a replay still has to accept the records that this version has counted.
func TestReplayAfterATickBeyondTheCommit(t *testing.T) {
	const committed = 1
	ticks := []checkpoint.Tick{{From: 0, Minute: 10}, {From: 3, Minute: 11}}
	worker, commit := readSpan(t, committed, ticks, spanRecords[:4], 13*checkpoint.Minute)
	counted := committed + worker.Totals()[testkit.P0].Aggregated
	offset := commit.Offsets[0]
	stored, err := checkpoint.DecodeCheckpoint(offset.Metadata, offset.At)
	if err != nil {
		t.Fatal(err)
	}
	if !stream.AllNeighbors(stored.Ticks, func(a, b checkpoint.Tick) bool { return a.From <= b.From }) {
		t.Errorf("the ticks are out of order: %+v", stored.Ticks)
	}

	_, commit = readSpan(t, offset.At, stored.Ticks, spanRecords, 20*checkpoint.Minute)
	if got := recordsInResults(commit); got != counted {
		t.Errorf("%d records were counted, but the result has %d after a replay with the ticks %+v", counted, got, stored.Ticks)
	}
}

// Earlier releases have stored such ticks out of order. The last tick has then accepted the records from its offset on.
func TestReplayWithTicksOutOfOrder(t *testing.T) {
	ticks := []checkpoint.Tick{{From: 0, Minute: 10}, {From: 3, Minute: 11}, {From: 1, Minute: 13}}
	_, commit := readSpan(t, 4, ticks, spanRecords, 20*checkpoint.Minute)
	if got := recordsInResults(commit); got != 4 {
		t.Errorf("the result has %d records, want 4", got)
	}
}

// spanRecords has event times in seconds, by offset. A tick of 10 minutes refuses the record at offset 1, and later
// ticks accept it. The last record closes the span.
var spanRecords = []int64{600, 690, 610, 620, 1100}

// readSpan starts a worker from a commit, and gives it the records from offset 0 on in one batch. The only span ends at
// 15 minutes, and max_future is one minute. It returns the worker and its last commit.
func readSpan(t *testing.T, committed int64, ticks []checkpoint.Tick, seconds []int64, now int64) (*Worker, *Commit) {
	t.Helper()
	plan := testkit.Parsed(t, `pipelines: {p: {source: {topics: mount-az, fields: x}, operations: sum, max_future: 1m,
  window: {from: exposures, start: began, end: ended}}}`)
	var rows []testkit.Event
	for _, at := range seconds {
		rows = append(rows, testkit.Event{At: at * second, Numbers: map[string]float64{"x": 1}})
	}
	position := checkpoint.Position{
		Partition: testkit.P0, Offset: committed, Committed: true, Stop: stream.None,
		Checkpoint: checkpoint.Checkpoint{
			Ticks: ticks, Largest: seconds[0] * second, CommittedThrough: stream.None, Skipped: stream.None, Forgotten: stream.None,
		},
	}
	synced := Synced{Owned: []stream.Partition{testkit.P0}, Counts: map[string]int32{"mount-az": 1}}
	client := &told{fetches: []Fetch{
		{
			Now:    now,
			Spans:  spans.News{Ledger: spans.Of(&stream.Span{End: 15 * checkpoint.Minute})},
			Events: []Event{synced, Assigned{Positions: []checkpoint.Position{position}}},
		},
		{Now: now, Batches: []stream.Batch{*testkit.BatchOf(plan, testkit.P0, 0, rows, "x")}},
		{Now: now + checkpoint.Minute},
	}}
	worker := NewWorker(plan, client, false)
	for len(client.fetches) > 0 {
		if err := worker.Step(); err != nil {
			t.Fatal(err)
		}
	}
	if len(client.commits) == 0 {
		t.Fatal("the worker has not committed")
	}
	return worker, client.commits[len(client.commits)-1]
}

func recordsInResults(commit *Commit) int64 {
	var records int64
	for _, result := range commit.Results {
		records += result.Count
	}
	return records
}
