package backfill

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/decision"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// judgeOf returns the judge of a run that has scanned no record, and whose sinks are empty.
func judgeOf(plan *planner.Plan, mode Mode) *judge {
	t := newTask(Source{Plan: plan}, Request{Mode: mode})
	j := &Job{task: t, layout: &layout{windows: &coverage{plan: plan, to: farthestTime}}}
	ids := newIdentifier(t)
	out := &outputs{task: t, ids: ids}
	return &judge{facts: j.scanFacts(), marker: j.marker(), ids: ids, out: out, sink: &sinkContents{ids: ids}, versions: &versions{out: out, plan: ids.plan}}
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
			j := judgeOf(&planner.Plan{Spec: spec.Pipeline{Window: c.window}}, mode)
			old, longer := &stream.Result{Start: 40e9, End: 60e9}, &stream.Result{Start: 35e9, End: 60e9}
			j.sink.inSink.set(j.ids.sinkID(old), provenance{})
			decisions := j.decide(&engine.Commit{Results: []stream.Result{*longer}})
			if got, want := decisions[0].Sink.Action == decision.Write, c.apart || mode == Overwrite; got != want {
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
		s := secondStageReader(t)
		batch := []*kgo.Record{result(0, 40), result(1, 30, kgo.RecordHeader{Key: records.HeaderBackfill, Value: []byte("1/4")})}
		l := &scannedPartition{windows: &windowRange{endTime: 100e9}}
		b := &stream.Batch{Partition: partitionOf(batch[0]), Offsets: []int64{0, 1}, Times: []int64{50e9, 45e9}}
		s.note(l, batch, b)
		s.resolve()
		if l.replacedOffsets[0] != c.replaced {
			t.Errorf("%s: the first is replaced: %v, want %v", c.name, l.replacedOffsets[0], c.replaced)
		}
	}
}

// A run decides about millions of results.
func TestDecisionsAllocateNothing(t *testing.T) {
	plan := testkit.Parsed(t, "pipelines: {p: {source: t, group_by: id, window: 1m, aggregates: {x: increase(a)}, updates: {every: 10s}}}")
	j := judgeOf(plan, Overwrite)
	j.versions.topicOfSink = map[string]string{"out": "out-updates"}
	j.versions.last = map[resultID]version{}
	current := provenance{Version: cluster.Version{SpecVersion: j.facts.run.SpecVersion, Count: 1}}
	var commit engine.Commit
	for i := range 100 {
		r := stream.Result{Sink: "out", Key: fmt.Sprint(i), End: 60e9, Count: 2, Aggregates: []float64{1}, Fields: [][]float64{{2}}}
		j.sink.inSink.set(j.ids.sinkID(&r), current)
		commit.Results = append(commit.Results, r)
		r.Sink = "out-updates"
		j.versions.last[j.ids.updateID(&r)] = version{digest: 1, provenance: current}
		commit.Updates = append(commit.Updates, r)
	}
	if allocations := testing.AllocsPerRun(3, func() { j.decide(&commit) }); allocations > 0 {
		t.Errorf("a commit takes %v allocations", allocations)
	}
	replaces := decision.Answer{Action: decision.Write, Reason: decision.Differs}
	if got, want := j.decisions[99], (decision.Decision{Sink: replaces, Updates: replaces}); got != want {
		t.Errorf("the last decision is %v, want %v", got, want)
	}
}
