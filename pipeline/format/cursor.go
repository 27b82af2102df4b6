package format

import "github.com/aggrun/aggrun/pipeline/core/stream"

// Cursor is the row of a batch in which values are stored. A decoder makes one for a run of records:
//
//	out := OutputOf(b)
//	at := Cursor{Row: row, Numbers: b.Numbers, Out: &out}
//	... at.Store(columns, &value), at.Row++ ...
//	b.Arena = out.Arena
type Cursor struct {
	Row     int
	Numbers [][]float64 // of the batch
	Out     *Output
}

// Output is the part of a batch beside its numbers. It is on the stack, because
// writing a pointer there costs no more while the garbage collector runs.
type Output struct {
	Texts [][][]byte
	times []int64
	Arena []byte // returned to the batch at the end

	element *elementRow // nil until all elements of an array are read
	nests   []*Nest     // by depth, for columns of all entries
}

// OutputOf returns the output of a batch.
func OutputOf(b *stream.Batch) Output { return Output{Texts: b.Texts, times: b.Times, Arena: b.Arena} }
