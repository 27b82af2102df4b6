package checkpoint_test

import (
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/spans"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// These tests are about what a truncated log or a recreated topic costs spans and sessions.

func spansPlan(t *testing.T, operation string) *planner.Plan {
	t.Helper()
	return testkit.Parsed(t, "pipelines: {p: {source: [a, b], window: {from: spans, start: start, end: end}, operations: "+operation+"}}")
}

// locateSpans locates some partitions as a worker does, when one span from 20 s to 30 s is open.
func locateSpans(t *testing.T, plan *planner.Plan, committed map[stream.Partition]checkpoint.Committed, log FakeLog, ids ...stream.Partition) []checkpoint.Position {
	t.Helper()
	origin := checkpoint.Origin{Now: 100e9}
	positions, err := plan.Locate(ids, committed, origin, log)
	if err != nil {
		t.Fatal(err)
	}
	ledger := spans.NewLedger(plan.Spans.Rules, 1, 20e9)
	open := spans.Declared{Stamp: 30e9, Span: &stream.Span{Start: 20e9, End: 30e9}}
	ledger.Take(spans.News{Declared: []spans.Declared{open}}, origin.Now, stream.None)
	if err := plan.LookBack(positions, ledger, origin, log); err != nil {
		t.Fatal(err)
	}
	return positions
}

// Each topic has a sink of its own, and only b has lost records.
func TestTruncatedLogCostsNoSpanOfAnotherSink(t *testing.T) {
	a, b := stream.Partition{Topic: "a"}, stream.Partition{Topic: "b"}
	k := checkpoint.Checkpoint{Fingerprint: spansPlan(t, "min").Fingerprint, Replay: 4, Largest: 25e9, CommittedThrough: 20e9, Skipped: stream.None, Forgotten: stream.None}
	commit := checkpoint.Committed{Offset: 4, Metadata: k.Encode(4)}
	log := FakeLog{Start: map[stream.Partition]int64{b: 3}, Times: map[stream.Partition][]int64{a: {5, 15, 21, 25}, b: {25}}}
	positions := locateSpans(t, spansPlan(t, "max"), map[stream.Partition]checkpoint.Committed{a: commit, b: commit}, log, a, b)
	for _, pos := range positions {
		if skips := pos.Checkpoint.Spans().CompleteFrom > 20e9; skips != (pos.Partition == b) {
			t.Errorf("%v skips the open span: %t", pos.Partition, skips)
		}
	}
}

// After --resume-from-sink, the spans that end by skipped-through are in the sink, but one that begins before it is
// still open. Other topics of the sink may have counted records in it already.
func TestRecreatedTopicSkipsNoOpenSpan(t *testing.T) {
	a, plan := stream.Partition{Topic: "a"}, spansPlan(t, "min")
	k := checkpoint.Checkpoint{Fingerprint: plan.Fingerprint, Topic: 1, Replay: 4, Largest: 25e9, CommittedThrough: 22e9, Skipped: 22e9, Forgotten: stream.None}
	k.Sections[checkpoint.SectionSpans] = spans.State{Settled: stream.None, CompleteFrom: stream.None}.Encode()
	committed := map[stream.Partition]checkpoint.Committed{a: {Offset: 4, Metadata: k.Encode(4), Topic: 2}}
	pos := locateSpans(t, plan, committed, FakeLog{}, a)[0]
	if whole := pos.Checkpoint.Spans().CompleteFrom; whole > 20e9 {
		t.Errorf("spans that begin before %d s are skipped", whole/1e9)
	}
}

// The same holds for sessions: until the first one is written, records before committed-through are not late.
func TestRecreatedTopicGoesOnCatchingUpOnSessions(t *testing.T) {
	a := stream.Partition{Topic: "a"}
	plan := testkit.Parsed(t, "pipelines: {p: {source: a, window: {session: 5s, max: 1m}, operations: min}}")
	k := checkpoint.Checkpoint{Fingerprint: plan.Fingerprint, Topic: 1, Replay: 4, Largest: stream.None, CommittedThrough: 200e9, Skipped: 200e9, Forgotten: stream.None}
	k.Sections[checkpoint.SectionSessions] = checkpoint.CatchingUp(plan.Windows, k.CommittedThrough).Encode()
	committed := map[stream.Partition]checkpoint.Committed{a: {Offset: 4, Metadata: k.Encode(4), Topic: 2}}
	positions, err := plan.Locate([]stream.Partition{a}, committed, checkpoint.Origin{Now: 300e9}, FakeLog{})
	if err != nil {
		t.Fatal(err)
	}
	if got := positions[0].Checkpoint.Sessions().CatchUp; got != 200e9 {
		t.Errorf("it catches up to %d, want 200 s", got)
	}
}

// The pipeline has resumed after the windows up to 20 s in its sink, and has written more since. A record for one of
// these in the new topic is late, and must not pass for one that is read again.
func TestRecreatedTopicKnowsTheWindowsFromBeforeAResume(t *testing.T) {
	a := stream.Partition{Topic: "a"}
	plan := testkit.Parsed(t, "pipelines: {p: {source: a, window: 10s, operations: min}}")
	k := checkpoint.Checkpoint{Fingerprint: plan.Fingerprint, Topic: 1, Replay: 4, Largest: 45e9, CommittedThrough: 40e9, Skipped: 20e9, Forgotten: stream.None}
	k.Sections[checkpoint.SectionWritten] = checkpoint.Written{Through: 20e9, From: 3}.Section()
	committed := map[stream.Partition]checkpoint.Committed{a: {Offset: 4, Metadata: k.Encode(4), Topic: 2}}
	positions, err := plan.Locate([]stream.Partition{a}, committed, checkpoint.Origin{Now: 100e9}, FakeLog{})
	if err != nil {
		t.Fatal(err)
	}
	if written := positions[0].Checkpoint.Written(); !written.IsLate(0, 20e9) {
		t.Errorf("by %+v, the first record is not late for the window that ends at 20 s", written)
	}
}
