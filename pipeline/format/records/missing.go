package records

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// This file turns the numbers of source.missing into missing values, for all formats alike. It corrects the columns of rows
// that have just been decoded, before any expression reads them. The planner says which columns, and which numbers.

// blanker has the columns to correct in the records of one writer schema. It is empty unless the source sets missing.
type blanker []blankedColumn

type blankedColumn struct {
	stream.Column
	isArray bool
	numbers []float64 // those of its rule, and also their nearest floats if the schema has a float there
	sieve   uint64    // has the sieveBit of each of these numbers
}

// newBlanker returns the blanker for some columns. schema is nil if the format has none.
func newBlanker(columns []stream.Column, schema *format.Schema) (all blanker) {
	for _, c := range columns {
		if c.Missing == nil {
			continue
		}
		numbers := c.Missing.Numbers
		if schema != nil && schema.HasFloat(c.Path) {
			numbers = withFloats(numbers)
		}
		blanked := blankedColumn{Column: c, isArray: stream.HasEvery(c.Path), numbers: numbers}
		for _, number := range numbers {
			blanked.sieve |= sieveBit(math.Float64bits(number))
		}
		all = append(all, blanked)
	}
	return all
}

// sieveBit chooses one of 64 bits by the exponent of a double. Few measurements are of the magnitude of a declared number,
// so one test rules out most elements of an array, however many numbers there are.
func sieveBit(double uint64) uint64 { return 1 << (double >> 52 % 64) }

// withFloats adds what each number becomes in a float, unless it is too large or too small for one.
func withFloats(numbers []float64) []float64 {
	all := slices.Clone(numbers)
	for _, number := range numbers {
		float := float64(float32(number))
		if float != number && float != 0 && !math.IsInf(float, 0) {
			all = append(all, float)
		}
	}
	return all
}

// blank corrects the rows [from, to) of a batch.
func (all blanker) blank(b *stream.Batch, from, to int) {
	for i := range all {
		all[i].blank(b, from, to)
	}
}

// blankOnly corrects a batch of one row, in which only some columns have been decoded.
func (all blanker) blankOnly(decoded []stream.Column, b *stream.Batch) {
	for i := range all {
		if slices.Contains(decoded, all[i].Column) {
			all[i].blank(b, 0, 1)
		}
	}
}

func (c *blankedColumn) blank(b *stream.Batch, from, to int) {
	if !c.isArray && !c.Form.InTexts() {
		c.blankNumbers(b.Numbers, from, to)
		return
	}
	rows := b.Texts[c.Slot][from:to]
	if c.Missing.Sent != stream.NoCopy {
		copy(b.Texts[c.Missing.Sent][from:to], rows)
	}
	for i, row := range rows {
		switch {
		case !c.Form.InTexts():
			rows[i] = c.blankNumberElements(b, row, b.Texts[c.Missing.Probe][from+i])
		case c.isArray:
			rows[i] = c.blankTextElements(b, row)
		case c.isDeclared(row):
			rows[i] = nil
		}
	}
}

func (c *blankedColumn) blankNumbers(columns [][]float64, from, to int) {
	rows := columns[c.Slot][from:to]
	if c.Missing.Sent != stream.NoCopy {
		copy(columns[c.Missing.Sent][from:to], rows)
	}
	for i, number := range columns[c.Missing.Probe][from:to] {
		if slices.Contains(c.numbers, number) {
			rows[i] = math.NaN()
		}
	}
}

// blankNumberElements returns an array of numbers with NaN wherever probe has a declared number. The array may be a part
// of its record, which a dead letter needs as it was, so only a copy in the arena is ever changed.
func (c *blankedColumn) blankNumberElements(b *stream.Batch, array, probe []byte) []byte {
	isCopy := false
	probe = probe[:min(len(array), len(probe))]
	for at := 0; at+stream.NumberSize <= len(probe); at += stream.NumberSize {
		double := binary.LittleEndian.Uint64(probe[at : at+stream.NumberSize])
		if c.sieve&sieveBit(double) == 0 || !slices.Contains(c.numbers, math.Float64frombits(double)) {
			continue
		}
		if !isCopy {
			b.Arena = append(b.Arena, array...)
			array = slices.Clip(b.Arena[len(b.Arena)-len(array):])
			isCopy = true
		}
		stream.AppendElementNumber(array[:at], math.NaN())
	}
	return array
}

// blankTextElements returns a copy in the arena of an array of strings or group values, without the declared numbers.
func (c *blankedColumn) blankTextElements(b *stream.Batch, array []byte) []byte {
	if len(array) == 0 {
		return array
	}
	from := len(b.Arena)
	for _, text := range stream.ElementTexts(nil, array) {
		if c.isDeclared(text) {
			text = nil
		}
		b.Arena = stream.AppendElementText(b.Arena, text)
	}
	return slices.Clip(b.Arena[from:])
}

// isDeclared reports whether a string or a group value holds one of the numbers.
func (c *blankedColumn) isDeclared(text []byte) bool {
	number := math.NaN()
	switch value := stream.GroupValue(text); {
	case value == nil:
	case c.Form == stream.Text:
		number = format.QuantityIn(text)
	case value.Type() == stream.KeyText:
		number = format.QuantityIn(value.Text())
	case value.Type() == stream.KeyInteger || value.Type() == stream.KeyNumber:
		number = value.Number()
	}
	return slices.Contains(c.numbers, number)
}
