package localrun

import (
	"slices"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file points out results whose stdev is not a deviation but a field's first value, as in kafka-aggregator.

// IsSmallSample reports whether a result has records, but fewer than min_sample_size.
func IsSmallSample(plan *planner.Plan, count int64) bool {
	return count > 0 && count < int64(plan.Spec.MinSample)
}

// SmallSampleNotes returns the note for a sink that has such a result, if that affects a stdev. fields are those of the
// sink's operations.
func SmallSampleNotes(plan *planner.Plan, sink string, fields []stream.Field) []finding.Finding {
	p := plan.Spec
	hasOneValuePerRecord := func(f stream.Field) bool { return f.Elements != stream.AllElements }
	if p.SmallSample == spec.NullValue || !slices.Contains(p.Operations, "stdev") || !slices.ContainsFunc(fields, hasOneValuePerRecord) {
		return nil
	}
	f := finding.New(finding.SmallSamples, "Some results for topic %s have fewer than %d records, so their stdev is the field's "+
		"first value, as in kafka-aggregator, and not a deviation. To make the stdev of a single value null, write %s. The "+
		"quartiles q1 and q3 of a single value are then null too.", sink, p.MinSample, p.Advise(advice.Set("min_sample_size", 1)))
	return []finding.Finding{f.On(sink).Keyed().At(p, "operations")}
}

// smallSampleNotes judges the results of a trial. It ignores the first and the last windows, and those before s.since,
// because the trial has only a part of their records.
func (s *Sink) smallSampleNotes(plan *planner.Plan, name string) []finding.Finding {
	if len(s.Results) == 0 {
		return nil
	}
	firstStart := s.Results[0].Start
	lastEnd := s.Results[0].End
	for _, r := range s.Results {
		firstStart = min(firstStart, r.Start)
		lastEnd = max(lastEnd, r.End)
	}
	isSmall := func(r Result) bool {
		return max(firstStart, s.since) < r.Start && r.End < lastEnd && IsSmallSample(plan, int64(r.Values[0]))
	}
	if !slices.ContainsFunc(s.Results, isSmall) {
		return nil
	}
	return SmallSampleNotes(plan, name, slices.Concat(s.fields...))
}
