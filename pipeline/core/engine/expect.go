package engine

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows"
	"github.com/aggrun/aggrun/spec"
)

// This file describes the rows that fail source.expect, for messages. Their results get the warning from package windows.
//
// A row is noted when it is accumulated, without waiting for a commit. That includes a replay, so a new worker also says why
// its open windows will carry the warning.

// failure describes the rows that have failed one condition in the same way, in one window size.
type failure struct {
	*planner.Condition
	how  int // their value in Condition.Input
	rows int64
	last spec.RecordPosition // of the latest of them
	// isNew says that TakeUnexpected has not seen that row.
	isNew bool
}

// noteFailures notes the failing ones among some rows of the batch that was evaluated last, apart from the refused
// ones. Both lists ascend.
func (s *shard) noteFailures(p *partition, b *stream.Batch, rows windows.Selection, refused []windows.Refusal) {
	conditions := s.plan.Sources[p.Source].Expect
	for i := range conditions {
		c := &conditions[i]
		failures := s.store.Inputs(p.Source)[c.Input]
		if failures == nil {
			continue
		}
		for k := range rows.Length() {
			row := rows.At(k)
			if math.IsNaN(failures[row]) {
				continue
			}
			if _, isRefused := slices.BinarySearchFunc(refused, windows.Refusal{Row: row}, byRefusedRow); isRefused {
				continue
			}
			how := int(failures[row])
			f := findOrAdd(&s.failures, func(f *failure) bool { return f.Condition == c && f.how == how })
			last := spec.RecordPosition{Topic: p.ID.Topic, Partition: p.ID.ID, Offset: b.Offsets[row]}
			*f = failure{Condition: c, rows: f.rows + 1, last: last, how: how, isNew: true}
		}
	}
}

// TakeUnexpected returns a warning for each condition and cause by which a row has failed since the last call.
func (w *Worker) TakeUnexpected() (warnings []finding.Finding) {
	var worst []*failure // A rollup can have more rows, because its windows stay open for longer.
	for _, size := range w.sizes {
		for _, f := range size.failures {
			if !f.isNew {
				continue
			}
			f.isNew = false
			known := findOrAdd(&worst, func(other *failure) bool { return other.Path == f.Path && other.how == f.how })
			if f.rows > known.rows {
				*known = *f
			}
		}
	}
	for _, f := range worst {
		warnings = append(warnings, f.warning(w.firstSize().plan.Spec))
	}
	return warnings
}

func (f *failure) warning(p spec.Pipeline) finding.Finding {
	why := "it is false"
	switch {
	case f.how == windows.FailsAsMissing:
		why = "a value that it needs is missing"
	case f.how >= windows.FailsAsMistyped:
		why = "field " + f.Doubtful[f.how-windows.FailsAsMistyped].Path + " has the wrong type"
	}
	return finding.New(finding.UnexpectedValues, "The expectation `%s` has failed for %s, most recently in record %s, where %s. "+
		"Such rows are counted as usual, and their results carry the warning unexpected-values.",
		words.Line(f.Text), words.Plural(f.rows, "row"), f.last, why).
		Do("Look at that record, and fix its producer or the spec.").
		At(p, f.Path).Keyed(f.Path, f.how).In(f.Path).With("condition", f.Text, "position", f.last.String())
}
