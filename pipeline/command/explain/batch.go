package explain

import (
	"encoding/json"
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file reads the groups and the values of rows.

// batch is a batch whose derived fields have been evaluated.
type batch struct {
	*stream.Batch
	plan    *planner.Plan
	source  *planner.Source
	deriver *planner.Deriver
	named   []planner.RowValue
	sink    string
	group   []stream.GroupValue // the memory of groupOf
}

func newBatch(plan *planner.Plan, b *stream.Batch, source int, deriver *planner.Deriver) *batch {
	return &batch{
		Batch:   b,
		plan:    plan,
		source:  plan.Sources[source],
		deriver: deriver,
		named:   plan.Sources[source].RowValues(),
		sink:    plan.Sink(b.Partition.Topic),
		group:   make([]stream.GroupValue, len(plan.ResultGroups())),
	}
}

// position names a row in both readings of the source.
type position struct {
	partition stream.Partition
	offset    int64
	nth       int // among the rows of its record, from 0
}

func (b *batch) positionOf(row int) position {
	first, _ := slices.BinarySearch(b.Offsets, b.Offsets[row])
	return position{b.Partition, b.Offsets[row], row - first}
}

// groupOf returns the group of a row, in which the values that only spans have are nil. It is valid until the next call.
func (b *batch) groupOf(row int) []stream.GroupValue {
	for i, column := range b.source.Matches {
		b.group[b.plan.Spans.Matched[i]] = b.groupValue(column, row)
	}
	own := b.group[len(b.group)-len(b.plan.Groups):]
	for i := range own {
		own[i] = b.groupValue(b.source.Groups[i], row)
	}
	return b.group
}

func (b *batch) groupValue(column planner.GroupColumn, row int) stream.GroupValue {
	value := b.deriver.GroupValue(column, b.Partition, row)
	if column.Without != nil {
		return value.AppendWithout(nil, column.Without)
	}
	return value
}

// eachValue calls use for the fields of operations in a row, and then for the values that the spec names. A name can be
// among both.
func (b *batch) eachValue(row int, use func(name string, value stream.GroupValue)) {
	for _, f := range b.Fields {
		if b.hasValue(f, row) {
			use(b.nameOf(f), b.valueOf(f, row))
		}
	}
	for _, f := range b.Quoted { // A field that has only strings has no column, so its values are not shown.
		if b.hasValue(f, row) {
			use(b.nameOf(f), b.valueOf(f, row))
		}
	}
	for i := range b.named {
		use(b.named[i].Name, b.named[i].Of(b.deriver, row))
	}
}

// nameOf returns the column of a field of operations. That of an array ends in [:] or [*], as in the spec.
func (b *batch) nameOf(f stream.Field) string {
	array := f.ArrayPath()
	return b.source.ShownName(array) + f.Path[len(array):]
}

// hasValue reports whether a row has a number for a field of operations, or an array that is not empty.
func (b *batch) hasValue(f stream.Field, row int) bool {
	switch {
	case f.Slot == planner.Absent: // It is derived.
		return false
	case f.Elements != stream.NoElements:
		return len(b.Texts[f.Slot][row]) > 0
	}
	return !math.IsNaN(b.Numbers[f.Slot][row])
}

// valueOf returns the value of a field for which hasValue is true.
func (b *batch) valueOf(f stream.Field, row int) stream.GroupValue {
	if f.Elements != stream.NoElements {
		var rests []byte
		if f.Rests > 0 {
			rests = b.Texts[f.Rests][row]
		}
		return planner.ValueOfNumbers(stream.Number, b.Texts[f.Slot][row], rests)
	}
	rest := 0.0
	if f.Rests > 0 {
		rest = b.Numbers[f.Rests][row]
	}
	return planner.ValueOfNumber(stream.Number, b.Numbers[f.Slot][row], rest)
}

// plain converts a value that is not nil to a type of results.Record.Values.
func plain(value stream.GroupValue) any {
	switch value.Type() {
	case stream.KeyText:
		return string(value.Text())
	case stream.KeyBoolean:
		return value.Boolean()
	case stream.KeyNumber:
		return value.Number()
	case stream.KeyInteger:
		return json.Number(value.AppendJSON(nil))
	}
	return json.RawMessage(value.AppendJSON(nil))
}
