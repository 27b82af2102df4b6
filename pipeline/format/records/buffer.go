package records

import (
	"cmp"
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A chunk is small enough to stay in a processor's cache from decoding to aggregation. It has at most about chunkRows
// rows, and fewer if they are so wide that their columns would take more than chunkBytes.
const (
	chunkRows  = 4096
	chunkBytes = 1 << 20
)

// Buffer holds decoded batches, and the memory for them. Each batch takes only what its own columns need, so a batch of
// a wide topic does not make those of narrow topics larger.
type Buffer struct {
	Batches []stream.Batch
	// SkipDerived saves the work of filling Batch.Precomputed, for a reader that needs little more than the event times.
	SkipDerived bool

	wanted int     // records that Reserve has asked for
	taken  int     // rows that the batches have
	extra  float64 // how many rows more than one the last records had, on average
	bytes  int     // of the columns that the batches have, also where a tombstone or a bad record has left a row unused

	integers    slab[int64] // offsets and times
	schemas     slab[int32]
	numbers     slab[float64]
	texts       slab[[]byte]
	arena       []byte
	precomputed planner.Values
}

// Reset removes the batches, and keeps the memory.
func (p *Buffer) Reset() {
	clear(p.texts.taken)
	for i := range p.Batches {
		b := &p.Batches[i]
		clear(b.Numbers) // They would keep a slab in memory that has been replaced.
		clear(b.Texts)
		*b = stream.Batch{
			Numbers: b.Numbers[:0], Texts: b.Texts[:0], Tombstones: b.Tombstones[:0], Leading: b.Leading[:0],
			Results: b.Results[:0],
		}
	}
	held := 8*cap(p.integers.taken) + 8*cap(p.numbers.taken) + 24*cap(p.texts.taken) + cap(p.arena)
	if held > 8*max(p.bytes+len(p.arena), chunkBytes) && p.bytes > 0 { // that was for an unusual batch
		*p = Buffer{SkipDerived: p.SkipDerived, wanted: p.wanted, extra: p.extra}
	}
	p.precomputed.Reset()
	p.integers.reset()
	p.schemas.reset()
	p.numbers.reset()
	p.texts.reset()
	p.taken, p.bytes, p.Batches, p.arena = 0, 0, p.Batches[:0], p.arena[:0]
}

// Reserve gives room for n records, or for chunkRows if n is larger.
func (p *Buffer) Reserve(n int) { p.wanted = max(p.wanted, min(n, chunkRows)) }

// Room is the number of records that still fit, if they have as many rows as the last ones. Wide records may fill the
// buffer before that.
func (p *Buffer) Room() int {
	if p.bytes+len(p.arena) >= chunkBytes {
		return 0
	}
	each := 1 + int(p.extra)
	return (max(min(p.wanted*each, chunkRows)-p.taken, 0) + each - 1) / each
}

// Fitting returns how many of a topic's next records fit into a buffer. next must not be empty. The result is at least
// one, unless the buffer is full. A new buffer takes a single record, which shows how many rows and fields to expect.
func (d *Decoder) Fitting(next []*kgo.Record, to *Buffer) int {
	if cap(to.Batches) == 0 {
		return 1
	}
	_, layout := d.serde.look(next[0].Topic)
	each := rowBytes(layout.Numbers, layout.Texts) * (1 + int(to.extra))
	if slices.ContainsFunc(layout.Fields, func(f stream.Field) bool { return f.Elements != stream.NoElements }) {
		each += 2 * len(next[0].Value) // A float becomes a double.
	}
	return min(len(next), to.Room(), max((chunkBytes-to.bytes-len(to.arena))/each, 0)+1)
}

// rowBytes returns the size of a row with so many columns of numbers and of texts, and with its offset, time and schema.
func rowBytes(numbers, texts int) int { return 8*numbers + 24*texts + 20 }

// batch adds an empty batch with room for n records.
func (p *Buffer) batch(id stream.Partition, n int) *stream.Batch {
	if at := len(p.Batches); at < cap(p.Batches) {
		p.Batches = p.Batches[:at+1]
	} else {
		p.Batches = append(p.Batches, stream.Batch{})
	}
	b := &p.Batches[len(p.Batches)-1]
	b.Partition, b.Arena = id, p.arena
	const margin = 1.125 // Extending the batch later would copy all its columns.
	p.extend(b, n+min(int(float64(n)*p.extra*margin), 2*chunkRows))
	return b
}

// widen adds to b, the last batch, the columns that joined the layout. They are missing
// in the rows that b has already.
func (p *Buffer) widen(b *stream.Batch, layout *planner.Layout) {
	b.Numbers = p.numbers.appendColumns(b.Numbers, layout.Numbers, cap(b.Offsets), len(b.Offsets), math.NaN())
	b.Texts = p.texts.appendColumns(b.Texts, layout.Texts, cap(b.Offsets), len(b.Offsets), nil)
}

// extend gives b, the last batch, room for n rows. Records can hold several objects, so a batch can need
// more rows than there are records.
func (p *Buffer) extend(b *stream.Batch, n int) {
	if n <= cap(b.Offsets) {
		return
	}
	rows, room := len(b.Offsets), max(n, 2*cap(b.Offsets))
	b.Offsets = p.integers.moved(b.Offsets[:rows], room)[:rows]
	b.Times = p.integers.moved(b.Times[:rows], room)[:rows]
	b.Schemas = p.schemas.moved(b.Schemas[:rows], room)[:rows]
	for slot, column := range b.Numbers {
		b.Numbers[slot] = p.numbers.moved(column[:rows], room)
	}
	for slot, column := range b.Texts {
		b.Texts[slot] = p.texts.moved(column[:rows], room)
	}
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
	b.Record = func(row int) any { return Clone(recordAt(from, offsets[row])) }
	b.Key = func(offset int64) []byte { return recordAt(from, offset).Key }
	p.taken += n
	p.extra = max(float64(n)/float64(len(from))-1, 0)
	p.bytes += cap(b.Offsets) * rowBytes(len(b.Numbers), len(b.Texts))
	p.arena = b.Arena
}

// recordAt returns the record with an offset, which must be among some records of one partition.
func recordAt(records []*kgo.Record, offset int64) *kgo.Record {
	at, _ := slices.BinarySearchFunc(records, offset, func(r *kgo.Record, offset int64) int { return cmp.Compare(r.Offset, offset) })
	return records[at]
}
