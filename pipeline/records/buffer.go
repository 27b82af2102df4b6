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

// chunkRows is the largest number of records in a chunk. Their columns are small enough
// to stay in a processor's cache from decoding to aggregation.
const chunkRows = 4096

// Buffer holds decoded batches, and the memory for them. The batches have their rows in the same
// columns, one batch after the other.
type Buffer struct {
	Batches []stream.Batch

	size    int  // rows that there is room for
	used    int  // rows that the batches have
	apart   bool // the last batch has memory of its own
	offsets []int64
	times   []int64
	schemas []int32
	numbers [][]float64
	texts   [][][]byte
	arena   []byte
}

// Reset removes the batches, and keeps the memory.
func (p *Buffer) Reset() {
	for i := range p.texts {
		clear(p.texts[i][:p.used])
	}
	for i := range p.Batches {
		b := &p.Batches[i]
		*b = stream.Batch{Numbers: b.Numbers[:0], Texts: b.Texts[:0], Tombstones: b.Tombstones[:0], Leading: b.Leading[:0]}
	}
	p.used, p.Batches, p.arena = 0, p.Batches[:0], p.arena[:0]
}

// Reserve gives room for n rows, or for chunkRows if n is larger.
func (p *Buffer) Reserve(n int) {
	if n = min(n, chunkRows); n <= p.size {
		return
	}
	p.size, p.numbers, p.texts = n, nil, nil
	p.offsets, p.times, p.schemas = make([]int64, n), make([]int64, n), make([]int32, n)
}

// Room is the number of rows that still fit.
func (p *Buffer) Room() int { return p.size - p.used }

// batch adds an empty batch with room for n rows.
func (p *Buffer) batch(id stream.Partition, n int) *stream.Batch {
	if at := len(p.Batches); at < cap(p.Batches) {
		p.Batches = p.Batches[:at+1]
	} else {
		p.Batches = append(p.Batches, stream.Batch{})
	}
	b := &p.Batches[len(p.Batches)-1]
	p.apart = false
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
	if p.apart {
		return make([]T, cap(b.Offsets))
	}
	from, to := p.used, p.used+cap(b.Offsets)
	return column[from:to:to]
}

// extend gives b, the last batch, room for n rows. Records can hold several objects, so a batch can need
// more rows than there are records. Then it gets memory of its own.
func (p *Buffer) extend(b *stream.Batch, n int) {
	if n <= cap(b.Offsets) {
		return
	}
	p.apart = true
	n = max(n, 2*cap(b.Offsets))
	rows := len(b.Offsets)
	b.Offsets, b.Times, b.Schemas = roomier(b.Offsets, rows, n)[:rows], roomier(b.Times, rows, n)[:rows], roomier(b.Schemas, rows, n)[:rows]
	for i := range b.Numbers {
		b.Numbers[i] = roomier(b.Numbers[i], rows, n)
	}
	for i := range b.Texts {
		b.Texts[i] = roomier(b.Texts[i], rows, n)
	}
}

// roomier returns a column of n rows with the first rows of another one.
func roomier[T any](column []T, rows, n int) []T {
	to := make([]T, n)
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
		return kept(from[at])
	}
	if !p.apart {
		p.used += n
	}
	p.arena = b.Arena
}

// kept returns a copy of a record that outlives its batch. kgo makes headers for each
// record, and the bytes of keys and values belong to no pool.
func kept(r *kgo.Record) *kgo.Record {
	c := *r
	c.Context = nil
	return &c
}

// Clone returns a copy of a record that shares no memory with it, and so does not keep its fetch alive.
func Clone(r *kgo.Record) *kgo.Record {
	c := kept(r)
	c.Key, c.Value, c.Headers = bytes.Clone(r.Key), bytes.Clone(r.Value), nil
	for _, h := range r.Headers {
		c.Headers = append(c.Headers, kgo.RecordHeader{Key: strings.Clone(h.Key), Value: bytes.Clone(h.Value)})
	}
	return c
}
