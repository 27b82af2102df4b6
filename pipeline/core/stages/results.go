package stages

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/spec"
)

// This file finds the warnings that the results of a first stage give to the windows of a second. It goes by their headers
// alone, so it also works for stages in separate specs. Take a second stage of days in Berlin, in summer:
//
//	the result                                               what the second stage's windows carry
//	carries lookup-misses                                    lookup-misses, on the day that counts it
//	overlaps earlier results, after a change of the size     stage-rewritten, on the days that its window touches
//	is for 18:00 to 24:00 UTC, which ends at 02:00 locally   windows-uncertain, on both days
//
// A result gives its warnings even if the second stage's where leaves it out, because the right value might have passed.
// Times are event times in ns.

// Input is a source topic of a second stage, in one of its window sizes.
type Input struct {
	plan *planner.Plan
	// hasTimeField says that a result's event time comes from one of its fields, instead of being the middle of its window.
	hasTimeField bool
	// mustFit says that each result has to lie within one pane, a stretch of time that no boundary of a window divides.
	mustFit bool
}

// NewInput returns the input that a topic is to a plan with one window size. untiled is the result of Untiled.
func NewInput(plan *planner.Plan, topic string, untiled []string) Input {
	in := Input{plan: plan, hasTimeField: HasTimeField(plan, topic)}
	in.mustFit = plan.Spec.Window.Kind() == spec.KindClock && !in.hasTimeField && !slices.Contains(untiled, topic)
	return in
}

// Warnings calls warn with the ranges of a run whose results are counted. b is its batch.
func (in Input) Warnings(b *stream.Batch, run *stream.ResultRun, warn func(warned.Range)) {
	if run.Warnings != 0 {
		warn(in.rangeOfRows(b, run, run.Warnings.Inherited()))
	}
	if run.Rewrite == stream.Overlaps {
		warn(in.Rewritten(b, run))
	}
	if in.straddles(run) {
		warn(warned.Range{Warning: stream.InputStraddles, From: run.Start, To: run.End, Offset: run.From})
	}
}

// Rewritten returns the range of the windows that may have counted what a run replaces, withdraws or overlaps.
func (in Input) Rewritten(b *stream.Batch, run *stream.ResultRun) warned.Range {
	r := in.rangeOfRows(b, run, stream.StageRewritten)
	// The earlier results may have any time in the window, unless their time is known to be the same middle.
	if in.hasTimeField || run.Rewrite == stream.Overlaps {
		r.From = min(r.From, run.Start)
		r.To = max(r.To, run.End)
	}
	return r
}

// rangeOfRows returns the range of the event times of a run. If these come from a field and the run has no rows, as with
// tombstones, it returns the whole window with its end, which is what window_end() gives.
func (in Input) rangeOfRows(b *stream.Batch, run *stream.ResultRun, w stream.Warnings) warned.Range {
	r := warned.Range{Warning: w, From: run.Timestamp, To: run.Timestamp + 1, Offset: run.From}
	first, end := RowsOf(b, run)
	if first < end {
		r.From = slices.Min(b.Times[first:end])
		r.To = slices.Max(b.Times[first:end]) + 1
	} else if in.hasTimeField {
		r.From = run.Start
		r.To = run.End + 1
	}
	return r
}

// Precision is how far the bounds of a run can be from those of its window, in ns.
const Precision = 2e3

// straddles reports whether a boundary of the second stage's windows lies inside the window of a run. Its results then count
// on one side, although they have records of both.
func (in Input) straddles(run *stream.ResultRun) bool {
	if !in.mustFit || run.IsSession || run.End-run.Start <= 2*Precision {
		return false
	}
	crosses := in.plan.Pane(run.Start+Precision) != in.plan.Pane(run.End-Precision)
	return crosses && !passesThrough(in.plan, run.End-run.Start-2*Precision)
}

// passesThrough reports whether a second stage only looks at the results of one window at a time, whose length is given. An
// alert on hourly results does that with windows of a minute. Its windows say when it has looked, and not which records it
// has counted, so they need not fit. A sum does claim to be that of its own window.
func passesThrough(reader *planner.Plan, length int64) bool {
	return reader.MaxSpan() < length && !reader.Sums()
}

// RowsOf returns the indexes [first, end) of the rows that a run has in its batch.
func RowsOf(b *stream.Batch, run *stream.ResultRun) (first, end int) {
	first, _ = slices.BinarySearch(b.Offsets, run.From)
	end, _ = slices.BinarySearch(b.Offsets, run.To)
	return first, end
}

// CompleteFrom returns the time from which on a sink may be taken to be complete if nothing else is known, and the run is
// its earliest. A single shard has written every window since. With several, the others may have begun with the next one.
func CompleteFrom(run *stream.ResultRun) int64 {
	if run.OfPartition {
		return run.End
	}
	return run.Start
}
