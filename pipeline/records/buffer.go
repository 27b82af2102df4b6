package records

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/twmb/franz-go/pkg/kgo"
)

// chunkRows is about the largest number of rows in a chunk. Their columns are small enough
// to stay in a processor's cache from decoding to aggregation.
const chunkRows = 4096

// Buffer holds decoded batches, and the memory for them. The batches have their rows in the same
// columns, one batch after the other.
type Buffer struct {
	Batches []stream.Batch
	// SkipDerived saves the work of filling Batch.Precomputed, for a reader that needs little more than the event times.
	SkipDerived bool

	wanted int // records that Reserve has asked for
	taken  int // rows that the batches have
	extra  int // how many rows more than one the last records had, on average

	size        int // rows that the columns have
	used        int // of them, by the batches that are complete
	offsets     []int64
	times       []int64
	schemas     []int32
	numbers     [][]float64
	texts       [][][]byte
	arena       []byte
	precomputed planner.Values
}

// Reset removes the batches, and keeps the memory.
func (p *Buffer) Reset() {
	for i := range p.texts {
		clear(p.texts[i][:p.used])
	}
	for i := range p.Batches {
		b := &p.Batches[i]
		*b = stream.Batch{
			Numbers: b.Numbers[:0], Texts: b.Texts[:0], Tombstones: b.Tombstones[:0], Leading: b.Leading[:0],
			Results: b.Results[:0],
		}
	}
	if p.size > 8*max(p.taken, chunkRows) && p.taken > 0 { // that was for an unusual batch
		p.allocate(0)
		p.precomputed = planner.Values{}
	}
	p.precomputed.Reset()
	p.used, p.taken, p.Batches, p.arena = 0, 0, p.Batches[:0], p.arena[:0]
}

// Reserve gives room for n records, or for chunkRows if n is larger.
func (p *Buffer) Reserve(n int) {
	if p.wanted = max(p.wanted, min(n, chunkRows)); p.wanted > p.size {
		p.allocate(p.wanted)
	}
}

// allocate begins new columns. The batches so far keep the old ones.
func (p *Buffer) allocate(rows int) {
	p.size, p.used, p.numbers, p.texts = rows, 0, nil, nil
	p.offsets, p.times, p.schemas = make([]int64, rows), make([]int64, rows), make([]int32, rows)
}

// Room is the number of records that still fit, if they have as many rows as the last ones.
func (p *Buffer) Room() int {
	each := 1 + p.extra
	return (max(min(p.wanted*each, chunkRows)-p.taken, 0) + each - 1) / each
}

// batch adds an empty batch with room for n rows.
func (p *Buffer) batch(id stream.Partition, n int) *stream.Batch {
	if at := len(p.Batches); at < cap(p.Batches) {
		p.Batches = p.Batches[:at+1]
	} else {
		p.Batches = append(p.Batches, stream.Batch{})
	}
	b := &p.Batches[len(p.Batches)-1]
	if p.used+n > p.size {
		p.allocate(max(n, 2*p.size))
	}
	from, to := p.used, p.used+n
	b.Partition, b.Arena = id, p.arena
	b.Offsets, b.Times, b.Schemas = p.offsets[from:from:to], p.times[from:from:to], p.schemas[from:from:to]
	return b
}

// widen adds to b, the last batch, the columns that joined the layout. They are missing
// in the rows that b has already.
func (p *Buffer) widen(b *stream.Batch, layout *planner.Layout) {
	for slot := len(b.Numbers); slot < layout.Numbers; slot++ {
		p.numbers = growColumns(p.numbers, slot, p.size)
		b.Numbers = append(b.Numbers, columnFor(p, b, p.numbers[slot]))
		fill(b.Numbers[slot][:len(b.Offsets)], math.NaN())
	}
	for slot := len(b.Texts); slot < layout.Texts; slot++ {
		p.texts = growColumns(p.texts, slot, p.size)
		b.Texts = append(b.Texts, columnFor(p, b, p.texts[slot]))
		fill(b.Texts[slot][:len(b.Offsets)], nil)
	}
}

// columnFor returns the part of a column that b, the last batch, has.
func columnFor[T any](p *Buffer, b *stream.Batch, column []T) []T {
	from, to := p.used, p.used+cap(b.Offsets)
	return column[from:to:to]
}

// extend gives b, the last batch, room for n rows. Records can hold several objects, so a batch can need
// more rows than there are records. If the columns have to grow for that, later batches have them too.
func (p *Buffer) extend(b *stream.Batch, n int) {
	if n <= cap(b.Offsets) {
		return
	}
	if p.used+n > p.size {
		p.allocate(max(n, 2*p.size))
	}
	rows, from := len(b.Offsets), p.used
	b.Offsets, b.Times = moved(b.Offsets, rows, p.offsets[from:])[:rows], moved(b.Times, rows, p.times[from:])[:rows]
	b.Schemas = moved(b.Schemas, rows, p.schemas[from:])[:rows]
	for slot := range b.Numbers {
		p.numbers = growColumns(p.numbers, slot, p.size)
		b.Numbers[slot] = moved(b.Numbers[slot], rows, p.numbers[slot][from:])
	}
	for slot := range b.Texts {
		p.texts = growColumns(p.texts, slot, p.size)
		b.Texts[slot] = moved(b.Texts[slot], rows, p.texts[slot][from:])
	}
}

// moved copies the first rows of a column to another one, which may begin at the same place.
func moved[T any](column []T, rows int, to []T) []T {
	copy(to, column[:rows])
	return to
}

// growColumns adds columns until there is one for slot.
func growColumns[T any](columns [][]T, slot, rows int) [][]T {
	for len(columns) <= slot {
		columns = append(columns, make([]T, rows))
	}
	return columns
}

func fill[T any](rows []T, v T) {
	for i := range rows {
		rows[i] = v
	}
}

// seal cuts b, the last batch, to the rows that it has. from holds the records of these
// rows.
func (p *Buffer) seal(b *stream.Batch, from []*kgo.Record) {
	n := len(b.Offsets)
	for i := range b.Numbers {
		b.Numbers[i] = b.Numbers[i][:n]
	}
	for i := range b.Texts {
		b.Texts[i] = b.Texts[i][:n]
	}
	offsets := b.Offsets
	b.Record = func(row int) any {
		at, _ := slices.BinarySearchFunc(from, offsets[row], func(r *kgo.Record, offset int64) int { return cmp.Compare(r.Offset, offset) })
		return Clone(from[at])
	}
	p.used, p.taken, p.extra = p.used+n, p.taken+n, max(n/len(from)-1, 0)
	p.arena = b.Arena
}

// Clone returns a copy of a record that shares no memory with it. The copy stays valid when the memory of the fetch
// is used again, and does not keep that memory alive.
func Clone(r *kgo.Record) *kgo.Record {
	c := *r
	c.Context = nil
	c.Key, c.Value, c.Headers = bytes.Clone(r.Key), bytes.Clone(r.Value), nil
	for _, h := range r.Headers {
		c.Headers = append(c.Headers, kgo.RecordHeader{Key: strings.Clone(h.Key), Value: bytes.Clone(h.Value)})
	}
	return &c
}
