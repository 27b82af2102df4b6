package windows

import (
	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file computes the operations of arrays (see arrays.go) for one result. The result is made of shares: the states that
// its group has in all panes of the window, and in all partitions. Each share that has the array is a part. The parts are
// added up separately and then merged, in the order of the shares, whether or not they have accumulators.
//
// If none has, the positions are computed in tiles of functions.FewColumns. Rows that end before a tile are left out of it,
// and the others are filled up with missing values. With tiles of 2, the rows [1, 2, 3], [4] and [5, 6, 7, 8] give
//
//	1  2       3  NaN
//	4  NaN     7  8
//	5  6

// arrayReader has the parts of one array, and the memory in which its operations are computed.
type arrayReader struct {
	parts []arrayPart
	rows  []arrayRow // the memory of the rows of all parts
	// length is that of the longest part, and anyFolded is true if a part has accumulators.
	length    int
	anyFolded bool

	// table has the values of a tile, row by row, and partRows has the number of these rows in each part.
	table    []float64
	partRows []int
	// tile has the results of a tile, with all operations of one position after the other.
	tile []float64
	// sum and addend take the values of a position that needs accumulators: those of all parts, and those of one.
	sum, addend inputState
	readAhead   uint32 // see warm
}

// arrayPart is the array of one share. It has either accumulators or rows.
type arrayPart struct {
	folded []inputState
	rows   []arrayRow
}

func newArrayReader(t *arrayTable) arrayReader {
	states := newElementStates(t.plan, 2)
	return arrayReader{sum: states[0], addend: states[1], tile: make([]float64, functions.FewColumns*len(t.plan.Operations))}
}

// load finds the parts of the array with a number, among those shares that belong to a source.
func (ar *arrayReader) load(t *arrayTable, shares []share, source, number int) {
	ar.parts = ar.parts[:0]
	ar.rows = ar.rows[:0]
	ar.length = 0
	ar.anyFolded = false
	for _, sh := range shares {
		arrays := t.of(sh.state)
		if int(sh.source) != source || number >= len(arrays) || arrays[number].length == 0 {
			continue
		}
		a := &arrays[number]
		if a.folded != nil {
			t.fold(a) // Its last records have to follow the others into the accumulators, which changes no later result.
			ar.anyFolded = true
		}
		ar.readAhead += warm(a.values)
		first := len(ar.rows)
		ar.rows = a.appendRows(ar.rows)
		ar.parts = append(ar.parts, arrayPart{folded: a.folded, rows: ar.rows[first:]})
		ar.length = max(ar.length, a.length)
	}
}

// accumulate returns the state of one position, or that of all elements if pooled is set. It is valid until the next call.
func (ar *arrayReader) accumulate(t *arrayTable, position int, pooled bool) *inputState {
	if only := &ar.parts[0]; len(ar.parts) == 1 && position < len(only.folded) {
		return &only.folded[position]
	}
	ar.sum.reset()
	for i := range ar.parts {
		part := &ar.parts[i]
		switch {
		case position < len(part.folded):
			ar.sum.merge(&part.folded[position])
		case ar.sum.count == 0: // Merging into an empty state would only copy the other one.
			t.folder.fold(&ar.sum, part.rows, position, pooled)
		default:
			ar.addend.reset()
			t.folder.fold(&ar.addend, part.rows, position, pooled)
			ar.sum.merge(&ar.addend)
		}
	}
	return &ar.sum
}

// dropEnded removes the rows and the parts that have no element at a position.
func (ar *arrayReader) dropEnded(position int) {
	kept := ar.parts[:0]
	for _, part := range ar.parts {
		part.rows = rowsReaching(part.rows, position)
		if len(part.rows) > 0 || position < len(part.folded) {
			kept = append(kept, part)
		}
	}
	ar.parts = kept
}

// fillTable copies a tile of n positions from the rows to ar.table.
func (ar *arrayReader) fillTable(first, n int) {
	ar.partRows = ar.partRows[:0]
	ar.table = resize(ar.table, len(ar.rows)*n+vectorSlack)
	dst := ar.table
	for i := range ar.parts {
		rows := ar.parts[i].rows
		ar.partRows = append(ar.partRows, len(rows))
		for k := range rows {
			for at := copy(dst[:n], rows[k].values[first:]); at < n; at++ {
				dst[at] = nan
			}
			dst = dst[n:]
		}
	}
}

// readPooled writes the operations of a field with [*] to the front of dst. shares are those of the result.
func (em *emitter) readPooled(dst []float64, shares []share, source int, field *stream.Field) {
	t := &em.tables.arrays
	em.arrays.load(t, shares, source, field.Input-len(em.plan.Inputs))
	if em.arrays.length == 0 {
		em.read(dst, &em.emptyInput)
		return
	}
	em.read(dst, em.arrays.accumulate(t, 0, true))
}

// computeArrays fills r.Arrays with the operations of the fields with [:].
func (em *emitter) computeArrays(r *stream.Result, origin *resultOrigin) {
	operations := len(em.readers)
	first := len(em.arrayResults)
	for source, fields := range origin.fields {
		for i := range fields {
			field := &fields[i]
			if field.Elements != stream.EachElement {
				continue
			}
			em.arrays.load(&em.tables.arrays, em.shares[origin.from:origin.to], source, field.Input-len(em.plan.Inputs))
			length := em.arrays.length
			if length == 0 {
				continue
			}
			all := allocFrom(&em.arrayValues, operations*length)
			em.readPositions(all)
			for op := range operations {
				if origin.blanks == nil || !origin.blanks.Operation(source, field, op) {
					values := all[op*length:][:length:length]
					em.arrayResults = append(em.arrayResults, stream.ArrayResult{Source: source, Index: i*operations + op, Values: values})
				}
			}
		}
	}
	if last := len(em.arrayResults); last > first {
		r.Arrays = em.arrayResults[first:last:last]
	}
}

// maxSpareValues is 8 MiB. A buffer for the arrays of results counts as large beyond that.
const maxSpareValues = 1 << 20

// dropArrays empties the memory of the arrays of results. It gives up a large buffer of which little was used, and
// whatever still points into such a buffer.
func (em *emitter) dropArrays() {
	if cap(em.arrayValues) > maxSpareValues && len(em.arrayValues) < cap(em.arrayValues)/8 {
		em.arrayValues = nil
		em.arrayResults = nil
		clear(em.results[len(em.results):cap(em.results)])
	}
	em.arrayValues = em.arrayValues[:0]
	em.arrayResults = em.arrayResults[:0]
}

// readPositions computes the operations of the array that em.arrays has loaded. dst gets all positions of one operation
// after the other.
func (em *emitter) readPositions(dst []float64) {
	ar := &em.arrays
	operations := len(em.readers)
	for first := 0; first < ar.length; first += functions.FewColumns {
		n := min(functions.FewColumns, ar.length-first)
		em.readTile(first, n)
		for op := range operations {
			positions := dst[op*ar.length+first:][:n]
			for i := range positions {
				positions[i] = ar.tile[i*operations+op]
			}
		}
	}
}

// readTile fills em.arrays.tile with the operations of n positions.
func (em *emitter) readTile(first, n int) {
	ar := &em.arrays
	ar.dropEnded(first)
	usesFew := em.few != nil && !ar.anyFolded
	if usesFew {
		ar.fillTable(first, n)
		em.few.Compute(ar.tile, ar.table, ar.partRows, n, n)
	}
	for i := range n {
		if !usesFew || em.needsAccumulators(i) {
			em.read(ar.tile[i*len(em.readers):], ar.accumulate(&em.tables.arrays, first+i, false))
		}
	}
}
