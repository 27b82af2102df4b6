package windows

import (
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file counts the values that a batch would add to open windows, so that a check can estimate whether a window stays
// within max_samples.

// KeptValues evaluates a batch of a source, and returns how many values the accumulators of one kind would keep of it,
// without adding it to any window. The kind is one that keeps every sample, which is Samples or Held.
func (s *Store) KeptValues(source int, b *stream.Batch, kind functions.Kind) (n int64) {
	s.Evaluate(source, b)
	prog := s.programs[source]
	rows := s.Passing(source, 0, len(b.Offsets))
	for input, column := range prog.columns {
		switch {
		case column == nil || !slices.Contains(s.plan.KindsOf(input), kind):
		case input < len(prog.spreaders) && prog.spreaders[input] != nil:
			n += countPresent(column) // It has the elements of the passing rows, and no others.
		default:
			for k := range rows.Length() {
				n += countPresent(column[rows.At(k):][:1])
			}
		}
	}
	if slices.Contains(s.plan.Kinds, kind) {
		for _, field := range prog.arrays {
			for k := range rows.Length() {
				n += countPresent(stream.ElementNumbers(nil, b.Texts[field.Slot][rows.At(k)]))
			}
		}
	}
	if kind == functions.Held {
		return 2 * n // A sample has a time and a value.
	}
	return n
}

// AppendSeries appends a number for the series of each row that passes where, in the batch that was evaluated last.
func (s *Store) AppendSeries(numbers []int, source int, b *stream.Batch) []int {
	rows := s.Passing(source, 0, len(b.Offsets))
	if len(s.programs[source].groups) == 0 {
		return append(numbers, make([]int, rows.Length())...)
	}
	s.grouper.findGroups(s.programs[source], rows)
	for _, series := range s.grouper.groupOfRow {
		numbers = append(numbers, int(series))
	}
	return numbers
}
