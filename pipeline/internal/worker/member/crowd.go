package member

import (
	"sync/atomic"

	"github.com/aggrun/aggrun/pipeline/internal/broker/memory"
)

// This file makes a membership modest while other pipelines of the process catch up too. Spare buffers and further readers
// make a lone pipeline faster, but their memory is in no claim on the read budget.

// claimsOfReader is how many claims a reader has at most, as a rule: the poll that it decodes, the next one, and two whose
// chunks the worker has yet to apply.
const claimsOfReader = 4

// isCrowded reports whether the read budget has more claims than the membership's own readers explain.
func (m *Membership) isCrowded() bool {
	return memory.ReadBudget.Claims() > claimsOfReader*max(m.readerCount.Load(), usualReaders)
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

// furtherReaders counts the readers of the process that are not the first of their membership, and have not caught up yet.
var furtherReaders atomic.Int64

// memoryForReaders returns the part of Go's memory limit that other memberships have not used up for further readers.
func (m *Membership) memoryForReaders(memoryLimit int64) int64 {
	return memoryLimit - (furtherReaders.Load()-m.furtherReaders)*readerMemory
}

// countFurtherReaders sets the membership's part of furtherReaders. The worker's goroutine calls it.
func (m *Membership) countFurtherReaders(n int64) {
	furtherReaders.Add(n - m.furtherReaders)
	m.furtherReaders = n
}
