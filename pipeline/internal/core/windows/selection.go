package windows

import "github.com/aggrun/aggrun/pipeline/internal/core/stream"

// Selection is rows of a batch, ascending: the listed ones, or all of [from, to) if there is no
// list. It is small enough to stay in registers.
type Selection struct {
	list     []int32
	from, to int32
}

// Listed selects these rows. There is at least one.
func Listed(rows []int32) Selection { return Selection{list: rows} }

// Length is how many rows there are.
func (s Selection) Length() int {
	if s.list != nil {
		return len(s.list)
	}
	return int(s.to - s.from)
}

// At is the k-th row.
func (s Selection) At(k int) int {
	if s.list != nil {
		return int(s.list[k])
	}
	return int(s.from) + k
}

// withoutDuplicates returns the values of where, with 0 for the duplicates of a batch.
func (r *program) withoutDuplicates(pass []float64, b *stream.Batch) []float64 {
	if len(b.Duplicates) == 0 {
		return pass
	}
	r.passesBuf = append(r.passesBuf[:0], pass...) // pass may be a column of the batch
	for len(r.passesBuf) < len(b.Offsets) {
		r.passesBuf = append(r.passesBuf, 1)
	}
	for _, row := range b.DuplicatesIn(0, len(b.Offsets)) {
		r.passesBuf[row] = 0
	}
	return r.passesBuf
}

// passing selects the rows of [from, to) for which where is true. The selection is valid until
// the next call.
func (r *program) passing(from, to int) Selection {
	all := Selection{from: int32(from), to: int32(to)}
	if r.passes == nil {
		return all
	}
	r.passingBuf = r.passingBuf[:0]
	for i := from; i < to; i++ {
		if r.passes[i] == 1 {
			r.passingBuf = append(r.passingBuf, int32(i))
		}
	}
	switch len(r.passingBuf) {
	case to - from:
		return all
	case 0:
		return Selection{}
	}
	return Selection{list: r.passingBuf}
}

// Passing selects the rows of [from, to) of the batch evaluated last that pass.
func (cs *Store) Passing(source, from, to int) Selection {
	return cs.programs[source].passing(from, to)
}
