package engine

import (
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/pipeline/core/windows/spans"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// These tests check what a shard concludes from the commits with which it starts.

// The open windows up to 30 s have values of an old table, so they must never be revised.
func TestTopicThatLeavesMakesNoWindowRevisable(t *testing.T) {
	s := &shard{committedThrough: 10 * second, basis: basis{since: 30 * second, topics: 2}}
	s.checkTopics(0)
	if s.basis.since != 30*second {
		t.Errorf("the basis holds since %d s, want 30 s", s.basis.since/second)
	}
}

// emptiedLog has lost all its records, and ends at this offset.
type emptiedLog int64

func (l emptiedLog) Bounds([]stream.Partition) (map[stream.Partition]checkpoint.Bounds, error) {
	b := checkpoint.Bounds{Start: int64(l)}
	b.End.High = int64(l)
	b.End.Stable = int64(l)
	return map[stream.Partition]checkpoint.Bounds{testkit.P0: b}, nil
}

func (l emptiedLog) AtTime([]stream.Partition, int64) (map[stream.Partition]checkpoint.TimedOffset, error) {
	return map[stream.Partition]checkpoint.TimedOffset{testkit.P0: {Offset: int64(l), Time: stream.None}}, nil
}

func (emptiedLog) Newest([]stream.Partition) (map[stream.Partition]int64, error) {
	return map[stream.Partition]int64{testkit.P0: stream.None}, nil
}

// A further loss changes nothing in the checkpoint, but a run under --until-end cannot end until the offset has moved.
func TestOffsetBeforeTheLogIsCommittedAgain(t *testing.T) {
	plan := testkit.Compiled(t, nil)
	owned := []stream.Partition{testkit.P0}
	committed := map[stream.Partition]checkpoint.Committed{}
	for end := range int64(4) {
		positions, err := plan.Locate(owned, committed, checkpoint.Origin{Now: clockNow, AcceptOffsets: true}, emptiedLog(end))
		if err != nil {
			t.Fatal(err)
		}
		client := &told{fetches: []Fetch{
			{Now: clockNow, Events: []Event{Synced{Owned: owned, Counts: map[string]int32{"mount-az": 1}}, Assigned{Positions: positions}}},
			{Now: clockNow + 20*second},
		}}
		w := NewWorker(plan, client, false)
		for range 2 {
			if err := w.Step(); err != nil {
				t.Fatal(err)
			}
		}
		for _, commit := range client.commits {
			for _, o := range commit.Offsets {
				committed[o.Partition] = checkpoint.Committed{Offset: o.At, Metadata: o.Metadata}
			}
		}
		if got := committed[testkit.P0].Offset; got != end {
			t.Fatalf("the committed offset is %d, want %d", got, end)
		}
	}
}

func shardOfSpans(t *testing.T) *shard {
	const text = "pipelines: {p: {source: mount-az, operations: sum, window: {from: exposures, start: began, end: ended}}}"
	return &shard{common: &common{plan: testkit.Parsed(t, text)}}
}

func TestNoSpanClosesBeforeEarlyRecordsAreReadAgain(t *testing.T) {
	s := shardOfSpans(t)
	s.declared.horizon = 30 * second
	pos := checkpoint.Position{Stop: stream.None}
	pos.Checkpoint.Sections[checkpoint.SectionSpans] = spans.State{Early: spans.Early{{Offset: 3, Time: 30 * second}}}.Encode()
	g := gate{shard: s, holds: map[*partition]*hold{}}
	p := &partition{}
	g.restore(p, pos)
	for offset, want := range map[int64]int64{2: stream.None, 3: 30 * second} {
		p.offsets.lookedAhead = offset
		if got := g.maxClosedThrough(); got != want {
			t.Errorf("at offset %d, spans may close through %d, want %d", offset, got, want)
		}
	}
}

// A record without a usable time is placed by the record before it. The one at 50 s comes after the committed offset.
func TestRecordThatTheGateHasOnlySeenIsNoEarlierNeighbour(t *testing.T) {
	for name, c := range map[string]struct {
		unsettled warned.Range
		want      int64
	}{
		"no such record waits": {want: 30*second - 1},
		"one waits":            {warned.Range{Warning: stream.FutureRecords, From: 20 * second, To: 25 * second}, 25*second - 1},
	} {
		pos := checkpoint.Position{Checkpoint: checkpoint.Checkpoint{Largest: 50 * second}}
		pos.Checkpoint.Sections[checkpoint.SectionSpans] = spans.State{Settled: 30 * second}.Encode()
		pos.Checkpoint.Sections[checkpoint.SectionWarnings] = warned.Section{Unsettled: c.unsettled}.Encode()
		if got := shardOfSpans(t).restoreWarnings(&pos).undated.Largest; got != c.want {
			t.Errorf("%s: the earlier neighbour is at %d, want %d", name, got, c.want)
		}
	}
}

// One of four producers is a minute ahead. So the replay begins a minute back, where only its records have open windows.
func TestFastClockDoesNotLeadTheWatermarkOfAReplay(t *testing.T) {
	const (
		records = 6000
		closed  = 60 * second
	)
	plan := testkit.Parsed(t, "pipelines: {p: {source: {topics: mount-az, fields: x}, operations: sum, window: 1s}}")
	var rows []testkit.Event
	for i := range int64(records) {
		at := i * closed / records
		if i%4 == 0 {
			at += closed
		}
		rows = append(rows, testkit.Event{At: at, Numbers: map[string]float64{"x": 1}})
	}
	for _, severalRows := range []bool{false, true} {
		end := stream.End{Stable: 2 * records, High: 2 * records, Asked: clockNow}
		b := testkit.BatchOf(plan, testkit.P0, 0, rows, "x")
		b.End = end
		b.Several = severalRows
		pos := checkpoint.Position{
			Partition: testkit.P0, Committed: true, Offset: records, End: end, Stop: stream.None,
			Checkpoint: checkpoint.Checkpoint{
				Largest: 2 * closed, CommittedThrough: closed, Skipped: stream.None, Forgotten: stream.None,
				Ticks: []checkpoint.Tick{{Minute: clockNow / checkpoint.Minute}},
			},
		}
		synced := Synced{Owned: []stream.Partition{testkit.P0}, Counts: map[string]int32{"mount-az": 1}}
		client := &told{fetches: []Fetch{
			{Now: clockNow, Events: []Event{synced, Assigned{Positions: []checkpoint.Position{pos}}}},
			{Now: clockNow, Batches: []stream.Batch{*b}},
			{Now: clockNow + 2*second},
		}}
		w := NewWorker(plan, client, false)
		for range 3 {
			if err := w.Step(); err != nil {
				t.Fatal(err)
			}
		}
		if got := w.firstSize().shards[0].partitions[0].watermark(); got == stream.None || got > closed {
			t.Errorf("several rows: %t; the watermark is %d s, and the other producers have come to 60 s", severalRows, got/second)
		}
	}
}
