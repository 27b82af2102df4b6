package windows

import "github.com/aggrun/aggrun/pipeline/core/stream"

// This file selects the rows of a batch that are aggregated: those that pass the filter (where) and are no duplicates.

// Selection is a list of rows of a batch. A row is an index into the columns of the batch, and a position is an index
// into the selection. The rows ascend, unless this package has sorted them by group.
//
// The usual selection is a range of rows, which needs no list. The struct is small enough to stay in registers.
type Selection struct {
	// list has the rows. If it is nil, all rows in [from, to) are selected.
	list     []int32
	from, to int32
}

// Listed returns a selection of the given rows, of which there must be at least one.
func Listed(rows []int32) Selection { return Selection{list: rows} }

// Length returns the number of selected rows.
func (sel Selection) Length() int {
	if sel.list != nil {
		return len(sel.list)
	}
	return int(sel.to - sel.from)
}

// At returns the row at a position of the selection.
func (sel Selection) At(position int) int {
	if sel.list != nil {
		return int(sel.list[position])
	}
	return int(sel.from) + position
}

// withoutDuplicates returns a column that has 1 for each row of b that passes the filter and is no duplicate. filter has
// the value of where for each row. Both filter and the result are nil if all rows pass.
func (prog *program) withoutDuplicates(filter []float64, b *stream.Batch) []float64 {
	if len(b.Duplicates) == 0 {
		return filter
	}
	// filter may be a column of the batch, which must not change, so it is copied.
	prog.passesBuf = append(prog.passesBuf[:0], filter...)
	for len(prog.passesBuf) < len(b.Offsets) { // there is no filter
		prog.passesBuf = append(prog.passesBuf, 1)
	}
	for _, row := range b.DuplicatesIn(0, len(b.Offsets)) { // b.Offsets has an entry for each row
		prog.passesBuf[row] = 0
	}
	return prog.passesBuf
}

// passing selects those of the rows [from, to) that pass. A row does not pass if the value of where is missing. The
// selection is valid until the next call.
func (prog *program) passing(from, to int) Selection {
	all := Selection{from: int32(from), to: int32(to)}
	if prog.passes == nil {
		return all
	}
	prog.passingBuf = prog.passingBuf[:0]
	for row := from; row < to; row++ {
		if prog.passes[row] == 1 {
			prog.passingBuf = append(prog.passingBuf, int32(row))
		}
	}
	switch len(prog.passingBuf) {
	case to - from:
		return all // the values of a range can be folded without copying them
	case 0:
		return Selection{}
	}
	return Selection{list: prog.passingBuf}
}

// Passing selects those of the rows [from, to) that pass the filter and are no duplicates, in the batch of a source that
// was evaluated last. The selection is valid until the next call.
func (s *Store) Passing(source, from, to int) Selection {
	return s.programs[source].passing(from, to)
}

// Passes returns a column with 1 for each row that passes the filter and is no duplicate, in the batch of a source that
// was evaluated last. It returns nil if all rows pass.
func (s *Store) Passes(source int) []float64 { return s.programs[source].passes }
