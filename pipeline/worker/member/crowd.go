package member

import (
	"context"
	"sync/atomic"

	"github.com/aggrun/aggrun/pipeline/broker/memory"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

// This file makes a membership save memory while other pipelines of the process catch up too. Spare buffers and further readers
// make a lone pipeline faster, but their memory is in no claim on the read budget. Nor does a crowd need large fetches, because
// the other pipelines use the processors while one waits for a broker.

// claimsOfReader is how many claims a reader adds to those of its membership: the poll that it decodes, the next one, and
// those of its chunks.
const claimsOfReader = 2 + chunksPerReader

// isCrowded reports whether the read budget has more claims than the membership can have by itself.
func (m *Membership) isCrowded() bool {
	return memory.ReadBudget.Claims() > usualChunks+claimsOfReader*m.readerCount.Load()
}

// returnChunk makes a chunk free that the worker has applied. Usually a reader then releases it, to save the worker time.
// But that reader may be waiting for the chunk's own part of the budget. In a crowd, the chunk also gives up its columns.
func (m *Membership) returnChunk(c *chunk) {
	isCrowded := m.isCrowded()
	if isCrowded {
		c.Buffer = records.Buffer{}
	}
	if isCrowded || memory.ReadBudget.HasWaiters() {
		m.releaseChunk(c)
	}
	m.chunkPool.put(c)
}

// releaseAllChunks gives back the membership's claims, once its readers have ended.
func (m *Membership) releaseAllChunks() {
	if m.workerChunk != nil {
		m.releaseChunk(m.workerChunk)
	}
	for len(m.decoded) > 0 {
		m.releaseChunk(<-m.decoded)
	}
	m.releaseFreeChunks()
}

// saveMemory decides whether each of the next batches gets memory of its own, which is freed with its poll.
func (r *reader) saveMemory(saves bool) {
	if saves {
		r.recordPool.giveUpBytes()
	}
	if saves == r.savesMemory {
		return
	}
	r.savesMemory = saves
	if saves {
		r.client.UseBuffers(nil)
	} else {
		r.client.UseBuffers(&r.recordPool.buffers)
	}
}

// awaitWorker waits until the worker has taken all decoded chunks, or until ctx ends. The budget does not hold back a reader
// whose worker is stuck in a commit, so each pipeline would otherwise fill all its chunks.
func (r *reader) awaitWorker(ctx context.Context) {
	for len(r.decoded) > 0 {
		select {
		case <-r.chunkTaken:
		case <-ctx.Done():
			return
		}
	}
}

// wakeReaders tells the readers that the worker has taken a chunk. The worker's goroutine calls it.
func (m *Membership) wakeReaders() {
	for _, r := range m.readers {
		signal(r.chunkTaken)
	}
}

// allFurtherReaders counts the readers of the process that are not the first of their membership, and have not caught up yet.
var allFurtherReaders atomic.Int64

// memoryForReaders returns the part of Go's memory limit that other memberships have not used up for further readers.
func (m *Membership) memoryForReaders(memoryLimit int64) int64 {
	return memoryLimit - (allFurtherReaders.Load()-m.furtherReaders)*readerMemory
}

// countFurtherReaders sets the membership's part of allFurtherReaders. The worker's goroutine calls it.
func (m *Membership) countFurtherReaders(n int64) {
	allFurtherReaders.Add(n - m.furtherReaders)
	m.furtherReaders = n
}
