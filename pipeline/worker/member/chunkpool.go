package member

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/aggrun/aggrun/pipeline/broker/memory"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file has the chunks in which decoded records travel from the readers, the goroutines that fetch and decode, to
// the worker, the goroutine that aggregates. A membership has only a few chunks and uses them again and again, which
// limits both its memory and how far the readers get ahead.
//
// A chunk has one owner at a time, and so needs no lock. A reader takes it from the pool and fills it, the worker
// receives it from a channel and applies it, and the worker puts it back.

// How many chunks a membership has. Each reader fills one, and the worker applies one. The others are read ahead while
// the worker commits.
const (
	usualChunks = 8
	fewChunks   = 5 // if the process has little memory
	maxChunks   = usualChunks + (maxReaders-usualReaders)*chunksPerReader
)

// chunkPool holds the chunks that are free. The one that came back last is used first, because it may still be in the
// processor's cache. The worker and all readers use the pool.
//
// A channel alone would hand out the oldest chunk first, and a stack alone cannot be waited for, so the pool has both.
// put pushes the chunk before it sends a token, and take receives a token before it pops. So whoever has a token finds a
// chunk on the stack.
type chunkPool struct {
	tokens chan struct{} // has one element for each free chunk that no reader has claimed yet

	mu    sync.Mutex // guards stack, and the chunks in it
	stack []*chunk
}

func newChunkPool() *chunkPool {
	p := &chunkPool{tokens: make(chan struct{}, maxChunks)}
	n := usualChunks
	if hasLittleMemory() { // Go's memory limit is below 128 MiB.
		n = fewChunks
	}
	p.grow(n)
	return p
}

// grow adds n new chunks, at first and for each reader beyond the usual ones. The pool must not get more than
// maxChunks in all.
func (p *chunkPool) grow(n int) {
	for range n {
		p.put(&chunk{})
	}
}

// put makes a chunk free. The chunk keeps any content until a reader takes it or polls, or until the membership is idle.
func (p *chunkPool) put(c *chunk) {
	p.mu.Lock()
	p.stack = append(p.stack, c)
	p.mu.Unlock()
	p.tokens <- struct{}{} // This never blocks, since the channel has room for all chunks.
}

// each calls do with each free chunk. It holds the lock meanwhile, so that no reader can take the chunk away.
func (p *chunkPool) each(do func(*chunk)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.stack {
		do(c)
	}
}

// take waits for a free chunk. It returns nil if ctx ends first.
func (p *chunkPool) take(ctx context.Context) *chunk {
	select {
	case <-p.tokens:
	case <-ctx.Done():
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	last := len(p.stack) - 1
	c := p.stack[last]
	p.stack = p.stack[:last]
	return c
}

// chunk is a decoded part of what one poll of a reader has brought. It holds either batches or a failure.
type chunk struct {
	records.Buffer             // the batches, each with records of one partition, and the memory of their columns
	poll           *pollResult // the poll that the batches were decoded from; nil if there are none
	// assignmentNumbers has, for each batch, the number of the assignment under which its partition was read. The worker
	// drops a batch if the partition has been lost or assigned again since.
	assignmentNumbers []int64
	withheld          []engine.Offset   // the records at which partitions have begun to wait for a schema
	failure           *partitionFailure // why a partition cannot be read, or nil
}

// reset removes what the chunk holds, and keeps its memory.
func (c *chunk) reset() {
	c.Buffer.Reset()
	c.poll = nil
	c.failure = nil
	c.withheld = nil
	c.assignmentNumbers = c.assignmentNumbers[:0]
}

// partitionFailure is the error of a partition, with the number of the assignment under which the partition was read.
type partitionFailure struct {
	id               stream.Partition
	assignmentNumber int64
	err              error
}

// pollResult is what one poll of a reader has brought. It can fill several chunks. Only references changes after the
// reader has made it.
type pollResult struct {
	fetches    kgo.Fetches
	claim      *memory.Claim // its part of the read budget
	answeredAt int64         // when brokers answered, or an earlier time, in ns on the membership's clock
	// references counts the chunks that were decoded from the poll and are not released yet, plus one while the reader
	// is still decoding. The goroutine that brings it to 0 gives the memory of the records back to the recordPool.
	references atomic.Int32
}
