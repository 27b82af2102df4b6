package cluster

import (
	"context"
	"sync"

	"github.com/aggrun/aggrun/pipeline/internal/broker/memory"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file makes a Consumer draw on the read budget of the process (memory/budget.go).
//
// kgo fetches again as soon as it is polled. So a consumer has one claim for the records that it has returned, and one for
// those that kgo has buffered since. If it has to wait for its turn, it holds only the second, and fetches nothing more.

// meter counts the bytes of fetched batches that the Decompressor does not see, and learns how large a fetch becomes in
// memory. It implements kgo.HookFetchBatchRead.
type meter struct {
	batches *Decompressor

	mu sync.Mutex
	// These are moving sums of the bytes of recent batches, as they were sent and in memory.
	sent, inMemory float64
	brokers        map[int32]bool // those that have sent any
}

func (m *meter) OnFetchBatchRead(broker kgo.BrokerMetadata, _ string, _ int32, batch kgo.FetchBatchMetrics) {
	if batch.NumRecords == 0 {
		return // It is left for the next fetch, or cannot be read.
	}
	overhead := int64(batch.NumRecords) * records.Overhead
	uncounted := overhead
	if batch.CompressionType == uint8(kgo.CodecNone) {
		uncounted += int64(batch.UncompressedBytes)
	}
	m.batches.brought.Load().Add(uncounted)

	const decay = 0.9
	m.mu.Lock()
	defer m.mu.Unlock()
	m.sent = decay*m.sent + float64(batch.CompressedBytes)
	m.inMemory = decay*m.inMemory + float64(batch.UncompressedBytes) + float64(overhead)
	m.brokers[broker.NodeID] = true
}

// fittingFetch returns how many bytes to ask of each broker so that their answers take half of the client's share. Beyond
// that share, batches would be sent in vain.
func (m *meter) fittingFetch() int32 {
	const least = 4 << 10
	m.mu.Lock()
	defer m.mu.Unlock()
	growth := max(m.inMemory/max(m.sent, 1), 1)
	return int32(max(float64(memory.ReadBudget.Share()/2)/growth/float64(max(len(m.brokers), 1)), least))
}

// LimitFetches sets the most bytes that a fetch asks for, in all and of each partition, from the next poll on.
func (c *Consumer) LimitFetches(total, partition int32) {
	c.totalBytes = total
	c.partitionBytes = partition
}

// AwaitTurn waits until the budget has room for what kgo has buffered, so that the next poll need not wait. The records
// of the previous poll no longer count.
func (c *Consumer) AwaitTurn(ctx context.Context) {
	c.TakeClaim().Release()
	c.batch.brought.Load().AwaitTurn(ctx)
}

func (c *Consumer) pollInTurn(ctx context.Context) kgo.Fetches {
	c.AwaitTurn(ctx)
	fitting := c.meter.fittingFetch()
	c.UpdateFetchMaxBytes(min(c.totalBytes, fitting), min(c.partitionBytes, fitting))
	fetches := c.Client.PollFetches(ctx)
	if ctx.Err() == nil || fetches.NumRecords() > 0 { // Otherwise kgo still has what it has buffered.
		c.polled.Store(c.batch.Polled())
	}
	return fetches
}

// TakeClaim returns the claim of the last poll, for a caller that needs its records beyond the next one. That caller
// has to release it.
func (c *Consumer) TakeClaim() *memory.Claim { return c.polled.Swap(nil) }

// LetterLimit returns the limit of a worker's dead letters, which are copies of what it has read. They get half a share, since
// their producer copies them once more, and no more than is worth a transaction.
func LetterLimit() stream.LetterLimit {
	const worthACommit = 16 << 20
	return stream.LetterLimit{Bytes: min(memory.ReadBudget.Share()/2, worthACommit), SizeOf: records.LetterSize}
}

// Close closes the client, and gives back its part of the budget.
func (c *Consumer) Close() {
	c.Client.Close()
	c.TakeClaim().Release()
	c.batch.Polled().Release()
}
