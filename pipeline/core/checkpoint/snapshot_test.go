package checkpoint_test

import (
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// logWithSnapshot has the same links behind every pointer.
type logWithSnapshot struct {
	FakeLog
	links [][]byte
}

func (l logWithSnapshot) Load(pointers []state.Pointer) (map[state.Pointer][][]byte, error) {
	return map[state.Pointer][][]byte{pointers[0]: l.links}, nil
}

// By time zone data of 2025, Vancouver has the rules of Los Angeles, and November 2026 ends there at 08:00 UTC.
// By later data it ends at 07:00. The source no longer has the first records of that month.
func TestOpenMonthWhoseEndMoves(t *testing.T) {
	in := func(zone string) *planner.Plan {
		return testkit.Parsed(t, "pipelines: {p: {source: "+testkit.P0.Topic+", window: {size: 1mo, timezone: America/"+zone+"}, operations: sum}}")
	}
	plan, former := in("Vancouver"), in("Los_Angeles").Windows
	start, end := time.Date(2026, 11, 1, 7, 0, 0, 0, time.UTC).UnixNano(), time.Date(2026, 12, 1, 7, 0, 0, 0, time.UTC).UnixNano()
	if plan.FirstEnd(start) != end || former.FirstEnd(start) != end+int64(time.Hour) {
		t.Fatalf("November ends at %d, and formerly at %d; want %d, and an hour later", plan.FirstEnd(start), former.FirstEnd(start), end)
	}
	var header state.Writer
	checkpoint.AppendSnapshotHeader(&header, stream.None, []int64{start}, former)
	for largest, continues := range map[int64]bool{start + 1: true, end - 1: true, end: false} {
		k := checkpoint.Checkpoint{Fingerprint: plan.Fingerprint, Largest: largest, CommittedThrough: start, Skipped: stream.None, Forgotten: stream.None}
		k.Sections[checkpoint.SectionCalendar] = checkpoint.CalendarMark(former, start)
		k.Sections[checkpoint.SectionSnapshot] = checkpoint.SnapshotRef{Pointer: state.Pointer{Base: 1, Head: 2}, Label: plan.SnapshotLabel(testkit.P0.Topic), Offset: 3}.Section()
		log := FakeLog{Start: map[stream.Partition]int64{testkit.P0: 2}, Times: map[stream.Partition][]int64{testkit.P0: {start, start, largest}}}
		ps, err := plan.Locate([]stream.Partition{testkit.P0}, map[stream.Partition]checkpoint.Committed{testkit.P0: {Offset: 3, Metadata: k.Encode(3)}},
			checkpoint.Origin{Now: largest}, logWithSnapshot{log, [][]byte{nil, header.Bytes}})
		if continues && (err != nil || ps[0].Snapshot == nil || ps[0].Checkpoint.Skipped != stream.None) {
			t.Errorf("the last record is %v before the new end: got %+v, %v; want the snapshot", time.Duration(end-largest), ps, err)
		}
		if !continues && (err == nil || !strings.Contains(err.Error(), "different time zone data")) {
			t.Errorf("a record of December is in the snapshot of November: got %v, want a stop", err)
		}
	}
}

// A snapshot keeps the first value of a group only while it has fewer values than min_sample_size. So a larger
// size needs the records, also if the commit is of a release that stored no Identity.
func TestMinSampleSizeChangesAfterACommitWithoutIdentity(t *testing.T) {
	withSize := func(size string) *planner.Plan {
		return testkit.Parsed(t, "pipelines: {p: {source: "+testkit.P0.Topic+", window: 1h, operations: mean, small_sample: first_value, min_sample_size: "+size+"}}")
	}
	k := checkpoint.Checkpoint{Fingerprint: withSize("1").Fingerprint, Largest: 30e9, CommittedThrough: 0, Skipped: stream.None, Forgotten: stream.None}
	committed := map[stream.Partition]checkpoint.Committed{testkit.P0: {Offset: 3, Metadata: k.Encode(3)}}
	log := FakeLog{Times: map[stream.Partition][]int64{testkit.P0: {10, 20, 30}}}
	positions, err := withSize("5").Locate([]stream.Partition{testkit.P0}, committed, checkpoint.Origin{Now: 100e9}, log)
	if err != nil {
		t.Fatal(err)
	}
	if fate := positions[0].Takeover.Outcome; fate != checkpoint.Recomputed {
		t.Errorf("the open window has the fate %d, and should be computed again", fate)
	}
}
