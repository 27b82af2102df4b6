package backfill

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/aggrun/aggrun/spec"
)

func jobOf(window spec.Window, mode Mode) *Job {
	plan := &planner.Plan{Spec: spec.Pipeline{Window: window}}
	return &Job{Source: Source{Plan: plan}, request: Request{Mode: mode}, replacedTimes: map[string][]int64{}}
}

// A late record can move the start of a session, and a new spec the size of a window. That makes no gap.
func TestResultWithAnotherStartIsNotMissing(t *testing.T) {
	for name, c := range map[string]struct {
		window spec.Window
		apart  bool
	}{
		"windows":            {},
		"sessions":           {window: spec.Window{Session: 10e9}},
		"spans":              {window: spec.Window{Spans: &spec.Spans{}}},
		"spans that overlap": {window: spec.Window{Spans: &spec.Spans{Overlap: true}}, apart: true},
	} {
		for _, mode := range []Mode{OnlyMissing, Elsewhere, Overwrite} {
			j := jobOf(c.window, mode)
			old, longer := &stream.Result{Start: 40e9, End: 60e9}, &stream.Result{Start: 35e9, End: 60e9}
			client := &Client{job: j}
			client.inSink.set(j.sinkID(old), provenance{})
			if got, want := client.writesToSink(longer), c.apart || mode == Overwrite; got != want {
				t.Errorf("%s, mode %v: written: %v, want %v", name, mode, got, want)
			}
		}
	}
}

// A second stage must not count the records of a session twice when a backfill has moved its start.
func TestStageCountsTheLastSessionOfAnEnd(t *testing.T) {
	for _, c := range []struct {
		name     string
		closes   int // s
		replaced bool
	}{{"sessions", 70, true}, {"spans that overlap", 60, false}} {
		result := func(offset int64, start int, more ...kgo.RecordHeader) *kgo.Record {
			return &kgo.Record{
				Topic: "first", Offset: offset, Value: fmt.Appendf(nil, `{"time":%d,"window_size":%d}`, (start+60)/2, 60-start),
				Headers: append(more, kgo.RecordHeader{Key: records.HeaderPipeline, Value: []byte("p")},
					kgo.RecordHeader{Key: records.HeaderWindowEnd, Value: fmt.Append(nil, c.closes*1000)}),
			}
		}
		s := secondStageScanner(t)
		s.pending = []*kgo.Record{result(0, 40), result(1, 30, kgo.RecordHeader{Key: records.HeaderBackfill, Value: []byte("1/4")})}
		l := &scannedPartition{windows: &windowRange{endTime: 100e9}}
		b := &stream.Batch{Partition: partitionOf(s.pending[0]), Offsets: []int64{0, 1}, Times: []int64{50e9, 45e9}}
		s.noteInputs(l, b)
		s.resolveInputs()
		if l.replacedOffsets[0] != c.replaced {
			t.Errorf("%s: the first is replaced: %v, want %v", c.name, l.replacedOffsets[0], c.replaced)
		}
	}
}
