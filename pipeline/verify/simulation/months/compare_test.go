package months

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file compares the results of a window with what is expected of them.

const (
	smallSample      = "an operation with fewer values than min_sample_size"
	firstValueJudged = "an operation that gives its first value"
	valueLacking     = "a value that is missing with a warning"
)

// totaled are the outputs that written.totals has after the count.
var totaled = []meaning{{"sum", "v", 1}, {"increase", "c", 1}}

func groupOf(r *stream.Result) int { return int(r.Group[0].Integer()) }

// compareAll compares some results of the window, and adds them to its totals. fields are those with operations.
func (e *expectation) compareAll(results []stream.Result, fields []stream.Field) error {
	for i := range results {
		r := &results[i]
		if err := e.compare(r, fields); err != nil {
			return fmt.Errorf("group %d: %w", groupOf(r), err)
		}
	}
	return e.unwarned
}

// checkGroups checks that each group with records has exactly one result.
func (e *expectation) checkGroups(results []stream.Result) error {
	var found [2 * meters]bool
	for i := range results {
		group := groupOf(&results[i])
		if found[group] {
			return fmt.Errorf("group %d is there twice", group)
		}
		found[group] = true
	}
	for group := range e.groups {
		if least := e.groups[group].count.least; !found[group] && least > 0 {
			return fmt.Errorf("group %d is missing, with %v records", group, least)
		}
	}
	return nil
}

func (e *expectation) compare(r *stream.Result, fields []stream.Field) error {
	want := &e.groups[groupOf(r)]
	if !want.count.has(float64(r.Count)) {
		return fmt.Errorf("count is %d, want %v", r.Count, want.count)
	}
	e.totals[0] += float64(r.Count)
	for i, o := range e.by.outputs {
		got := valueOf(r, i, o, e.by.sourceOf(firstTopic), fields) / o.scale
		if err := e.compareValue(want, i, got); err != nil {
			return fmt.Errorf("%s (%v) %w", o.name, o.meaning, err)
		}
		if at := slices.Index(totaled, o.meaning); at >= 0 && !o.ofField && !math.IsNaN(got) {
			e.totals[1+at] += got
		}
	}
	return cmp.Or(e.checkMarks(&want.marks, r.Warnings), e.checkUnexpected(r, want.failures))
}

// compareValue compares the i-th output of a group. got is NaN if the result has no value.
func (e *expectation) compareValue(want *expectedGroup, i int, got float64) error {
	o := e.by.outputs[i]
	samples := want.samples[i]
	enough := float64(e.by.minSample)
	mayBeSmall := o.ofField && samples.least < enough
	isSmall := o.ofField && samples.most > 0 && samples.most < enough
	isBlank := math.IsNaN(got)

	switch {
	case mayBeSmall && slices.Contains(e.by.firstValues(want.first[i]), got):
		e.count(firstValueJudged)
	case isSmall && e.by.firstValue && !isBlank:
		return fmt.Errorf("is %v, want the first of its %v values, %v", got, samples, e.by.firstValues(want.first[i]))
	case isSmall && !isBlank:
		return fmt.Errorf("is %v, although it has only %v values", got, samples)
	case !isBlank && !want.values[i].has(got):
		return fmt.Errorf("is %v, want %v", got, want.values[i])
	case !isBlank, samples.least == 0:
	case mayBeSmall && !e.by.firstValue:
		e.count(smallSample)
	case mayBeSmall && e.mayLackFirstValue(samples):
	case e.isNamedAsLacking(o) && e.warnsOf(stream.ValuesMissing):
		e.count(valueLacking)
	default:
		return fmt.Errorf("has no value, want %v; named are %v", want.values[i], e.lacks)
	}
	return nil
}

// isNamedAsLacking reports whether the last start has named an output as one without a value. The warning of a result
// does not say which of its values are missing, so that has to be in the log.
func (e *expectation) isNamedAsLacking(o output) bool {
	return e.end <= e.lacks[o.name] || o.ofField && e.end <= e.lacks[o.function+"_*"]
}

// mayLackFirstValue reports whether the window warns that it continues from a version with a lower min_sample_size. A
// snapshot of that version has no first value if it had enough values.
func (e *expectation) mayLackFirstValue(samples bounds) bool {
	hadEnough := func(d *deployment) bool { return d.minSample < e.by.minSample && float64(d.minSample) <= samples.most }
	return e.any(hadEnough) && e.warnsOf(oldState)
}

// valueOf returns the i-th output of a result, or NaN. The fields with operations are those of one source.
func valueOf(r *stream.Result, i int, o output, source int, fields []stream.Field) float64 {
	if !o.ofField {
		return r.Aggregates[i]
	}
	at := slices.IndexFunc(fields, func(f stream.Field) bool { return f.Name == o.field })
	if at < 0 || len(r.Fields) == 0 || at >= len(r.Fields[source]) {
		return math.NaN()
	}
	return r.Fields[source][at]
}
