package format

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file keeps what some columns have in one row, for the many rows that have the same.

// Slots are some columns of a batch. The zero value has none.
type Slots struct {
	numbers, texts []int
	timed          bool // the event time is one of them
}

// Cells is what some Slots had in a row. Batches have views of its strings, so it never changes.
type Cells struct {
	numbers []float64
	texts   [][]byte
	time    int64
}

// CanKeep reports whether what columns have follows from the bytes that they read alone. A local time
// does not: in the hour that repeats, the record's timestamp decides.
func CanKeep(columns []stream.Column) bool {
	return !slices.ContainsFunc(columns, func(c stream.Column) bool { return c.Zone != nil })
}

// Add adds a column.
func (s *Slots) Add(c stream.Column) {
	switch {
	case c.Form == stream.Time:
		s.timed = true
	case c.Form.InTexts() || stream.HasEvery(c.Path):
		s.texts = append(s.texts, c.Slot)
	default:
		s.numbers = append(s.numbers, c.Slot)
	}
}

// Size returns about how many bytes Cells take beside their strings.
func (s *Slots) Size() int { return 8*len(s.numbers) + 24*len(s.texts) }

// Keep returns a copy of what a row has.
func (s *Slots) Keep(b *stream.Batch, row int) Cells {
	c := Cells{numbers: make([]float64, len(s.numbers)), texts: make([][]byte, len(s.texts))}
	for i, slot := range s.numbers {
		c.numbers[i] = b.Numbers[slot][row]
	}
	for i, slot := range s.texts {
		c.texts[i] = slices.Clip(slices.Clone(b.Texts[slot][row]))
	}
	if s.timed {
		c.time = b.Times[row]
	}
	return c
}

// FillRun puts cells into the rows from row on, one column after the other.
func (s *Slots) FillRun(cells []*Cells, b *stream.Batch, row int) {
	for i, slot := range s.numbers {
		column := b.Numbers[slot][row:][:len(cells)]
		for k, c := range cells {
			column[k] = c.numbers[i]
		}
	}
	for i, slot := range s.texts {
		column := b.Texts[slot][row:][:len(cells)]
		for k, c := range cells {
			column[k] = c.texts[i]
		}
	}
	if s.timed {
		for k, c := range cells {
			b.Times[row+k] = c.time
		}
	}
}

// Fill puts cells into a row.
func (s *Slots) Fill(c *Cells, b *stream.Batch, row int) {
	for i, slot := range s.numbers {
		b.Numbers[slot][row] = c.numbers[i]
	}
	for i, slot := range s.texts {
		b.Texts[slot][row] = c.texts[i]
	}
	if s.timed {
		b.Times[row] = c.time
	}
}
