package member

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/aggrun/aggrun/pipeline/records"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/twmb/franz-go/pkg/kgo"
)

// chunks is the number of chunks of a membership. Each reader decodes one, and the worker
// applies one. The rest is read ahead while the worker commits.
const (
	usualChunks = 8
	fewChunks   = 5 // with little memory
	maxChunks   = usualChunks + (maxReaders-usualReaders)*chunksPerReader
)

// chunkPool holds the chunks that are free. The one that came back last is used first:
// it may still be in the processor's cache.
type chunkPool struct {
	tokens chan struct{} // one element for each free chunk
	mu     sync.Mutex
	stack  []*chunk
}

func newChunkPool() *chunkPool {
	s := &chunkPool{tokens: make(chan struct{}, maxChunks)}
	n := usualChunks
	if hasLittleMemory() {
		n = fewChunks
	}
	s.grow(n)
	return s
}

func (s *chunkPool) grow(n int) {
	for range n {
		s.put(&chunk{})
	}
}

func (s *chunkPool) put(p *chunk) {
	s.mu.Lock()
	s.stack = append(s.stack, p)
	s.mu.Unlock()
	s.tokens <- struct{}{} // never blocks: there is room for all
}

// each calls do with each free chunk.
func (s *chunkPool) each(do func(*chunk)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.stack {
		do(p)
	}
}

// take waits for a free chunk. It returns nil if ctx ends.
func (s *chunkPool) take(ctx context.Context) *chunk {
	select {
	case <-s.tokens:
	case <-ctx.Done():
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	last := len(s.stack) - 1
	p := s.stack[last]
	s.stack = s.stack[:last]
	return p
}

// chunk is a decoded part of what one poll brought, and the memory for it.
type chunk struct {
	records.Buffer
	poll              *pollResult
	assignmentNumbers []int64           // the assignment numbers of the batches' partitions
	failure           *partitionFailure // why a partition cannot be read, in place of batches
}

// partitionFailure is the error of a partition, with the number of the assignment under which it
// was read.
type partitionFailure struct {
	id               stream.Partition
	assignmentNumber int64
	err              error
}

// pollResult is what one poll brought. The memory of its records is free once all of its
// chunks have come back.
type pollResult struct {
	fetches    kgo.Fetches
	answeredAt int64        // when brokers answered, or earlier, ns
	references atomic.Int32 // chunks in use, and one more while others may follow
}

// reset removes what the chunk holds, and keeps its memory.
func (p *chunk) reset() {
	p.Buffer.Reset()
	p.poll, p.failure, p.assignmentNumbers = nil, nil, p.assignmentNumbers[:0]
}
