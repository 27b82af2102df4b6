package backfill

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// warned.Ranges.Add closes the gaps of a long list. Here that would make missing windows look written.
func TestPeriodsKeepEveryGap(t *testing.T) {
	const end = 40_000
	p := periods{}
	r := &stream.Result{Sink: "out"}
	for from := int64(end); from >= 0; from -= 2 {
		p.add(r, engine.Gap{From: from, To: from + 1})
	}
	for from := range int64(end) {
		if got := p.overlap(r, engine.Gap{From: from, To: from + 1}); got != (from%2 == 0) {
			t.Fatalf("overlap at %d is %t", from, got)
		}
	}
}

// A session closes one gap after its last record, so its start does not follow from the header and its length.
func TestWindowsConflictWithAnEarlierSession(t *testing.T) {
	plan := testkit.Parsed(t, "pipelines: {p: {source: t, window: 1m, operations: sum}}")
	session := &kgo.Record{Topic: "out", Value: []byte(`{"time":90,"window_size":20,"count":2}`), Headers: []kgo.RecordHeader{
		{Key: records.HeaderPipeline, Value: []byte("p")},
		{Key: records.HeaderWindowEnd, Value: []byte("400000")},
	}}
	c := newConflicts(newIdentifier(newTask(Source{Plan: plan}, Request{Mode: OnlyMissing})))
	c.noteRecord(session, &windowRange{endTime: 600e9})
	for start, want := range map[int64]bool{0: false, 60e9: true, 120e9: false, 360e9: false, 420e9: false} {
		window := []stream.Result{{Sink: "out", Start: start, End: start + 60e9}}
		if got := c.overlapOf(window).HasOtherSize; got != want {
			t.Errorf("the minute from %ds has a conflict: %t, want %t", start/1e9, got, want)
		}
	}

	session.Value = []byte(`{"time":120,"window_size":0,"count":1}`)
	c.noteRecord(session, &windowRange{startTime: 120e9, endTime: 600e9})
	if !c.overlapOf([]stream.Result{{Sink: "out", Start: 120e9, End: 180e9}}).HasOtherSize {
		t.Error("a minute that begins with the only record of a session has no conflict")
	}
}
