// Package batchbuffers decompresses fetched batches into memory that is used again. kgo would allocate each batch anew,
// and that causes most of the garbage collections of a worker that reads a compressed topic.
//
//	Pool.Decompress(batch) -> bytes that records point into -> Pool.Return(any part of those bytes)
//
// Batches are written to a buffer one after the other, so their sizes need not be known in advance, and small batches
// share a buffer. A batch is "out" until it is returned. The invariant is that no byte of a buffer is written again
// while any of its batches is out. This requires that a batch is returned at most once.
//
// A batch need not be returned at all. The pool can always give up a buffer, which leaves it to the garbage collector.
package batchbuffers

import (
	"slices"
	"sync"
	"unsafe"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	maxBuffer = 4 << 20 // bytes; a single batch that is out can hold up this much
	bufferFit = 2       // a free buffer is not used if it is more than this many times as large as needed
)

// Pool holds the buffers. Its zero value is ready, and any goroutine may use it.
type Pool struct {
	mu      sync.Mutex // guards all fields, and those of the buffers
	buffers []*buffer  // all buffers, free or not, except those that were given up
	growth  Growth
}

// buffer is memory for batches. It is free if no batch is out, and nobody is writing to it.
type buffer struct {
	bytes   []byte // its batches; the spare capacity is the room for more
	out     int    // how many of its batches are out
	writing bool   // a goroutine is decompressing into its room, without the lock
	closed  bool   // it gets no more batches until it is free, since it might otherwise never become free
	age     int    // how many periods have ended since a batch was last added or returned
}

func (b *buffer) room() []byte { return b.bytes[len(b.bytes):cap(b.bytes)] }

// Decompress returns the content of a batch. If the batch is large, unusual or corrupt, it returns what fallback makes
// of it. So it is fallback that limits the size of batches, and all errors come from there.
func (p *Pool) Decompress(batch []byte, codec kgo.CompressionCodecType, fallback kgo.Decompressor) ([]byte, error) {
	if b := p.beginWrite(len(batch)); b != nil {
		content := decompressInto(b.room(), batch, codec)
		p.endWrite(b, content)
		if len(content) > 0 {
			p.noteSizes(len(batch), len(content))
			return slices.Clip(content), nil // kgo zeroes a batch that it rejects up to its capacity.
		}
	}
	content, err := fallback.Decompress(batch, codec)
	p.noteSizes(len(batch), len(content))
	return content, err
}

func (p *Pool) noteSizes(compressed, decompressed int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.growth.Note(int64(compressed), int64(decompressed))
}

// beginWrite reserves a buffer that probably has room for a batch of the given compressed size. It returns nil for the
// very first batch, and for one that could leave more than half of a buffer unused.
func (p *Pool) beginWrite(compressed int) *buffer {
	const margin = 1.125
	p.mu.Lock()
	defer p.mu.Unlock()
	expected := margin * float64(compressed) * p.growth.Factor()
	if expected < 1 || expected > maxBuffer/2 {
		return nil
	}
	b := p.withRoom(int(expected))
	b.writing = true
	return b
}

// withRoom returns a buffer with room for n bytes, preferably one that is partly filled. The caller holds the lock.
func (p *Pool) withRoom(n int) *buffer {
	inUse := 0
	for _, b := range p.buffers {
		if b.out == 0 || b.writing {
			continue
		}
		if !b.closed && len(b.room()) >= n {
			return b
		}
		b.closed = true
		inUse += len(b.bytes)
	}

	// Buffers grow with what is in use, so a backlog needs only a few dozen, and a quiet pipeline has only small ones.
	size := min(max(2*n, inUse/4), maxBuffer)
	for _, b := range p.buffers {
		isFree := b.out == 0 && !b.writing
		if isFree && cap(b.bytes) >= n && cap(b.bytes) <= bufferFit*size {
			b.bytes = b.bytes[:0]
			b.closed = false
			return b
		}
	}
	b := &buffer{bytes: make([]byte, 0, size)}
	p.buffers = append(p.buffers, b)
	return b
}

// endWrite ends the reservation of a buffer. If content lies in its room, that becomes its next batch.
func (p *Pool) endWrite(b *buffer, content []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	b.writing = false
	if len(content) > 0 && &content[0] == &b.room()[0] {
		b.bytes = b.bytes[:len(b.bytes)+len(content)]
		b.out++
		b.age = 0
	}
}

// Return takes back the whole batch in which part lies. It ignores bytes that are not in the pool.
func (p *Pool) Return(part []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	i := p.find(part)
	if i < 0 {
		return
	}
	b := p.buffers[i]
	b.out--
	b.age = 0
}

// GiveUp gives up the buffer in which part lies, if there is one, because that batch will not be returned.
func (p *Pool) GiveUp(part []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := p.find(part); i >= 0 {
		p.buffers = slices.Delete(p.buffers, i, i+1)
	}
}

// GiveUpAll gives up all buffers. The batches that are out stay valid.
func (p *Pool) GiveUpAll() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.buffers = nil
}

// EndPeriod gives up the buffers to which nothing has happened in this period and the one before. A period should be
// long enough for the batches that are out to come back.
func (p *Pool) EndPeriod() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.buffers = slices.DeleteFunc(p.buffers, func(b *buffer) bool { return b.age >= 2 })
	for _, b := range p.buffers {
		b.age++
		b.closed = true
	}
}

// find returns the index of the buffer in which part begins, or -1. The caller holds the lock.
//
// The addresses only give the offset that part would have, and a comparison of pointers decides. If part lies before a
// buffer, the unsigned subtraction wraps around, and gives an offset that is too large.
func (p *Pool) find(part []byte) int {
	if len(part) == 0 {
		return -1
	}
	return slices.IndexFunc(p.buffers, func(b *buffer) bool {
		offset := uintptr(unsafe.Pointer(&part[0])) - uintptr(unsafe.Pointer(unsafe.SliceData(b.bytes)))
		return offset < uintptr(len(b.bytes)) && &b.bytes[offset] == &part[0]
	})
}
