package cluster

import (
	"context"
	"sync"

	"github.com/aggrun/aggrun/pipeline/broker/batchbuffers"
	"github.com/aggrun/aggrun/pipeline/broker/memory"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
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

	mu      sync.Mutex
	growth  batchbuffers.Growth
	brokers map[int32]bool // those that have sent any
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

	m.mu.Lock()
	defer m.mu.Unlock()
	m.growth.Note(int64(batch.CompressedBytes), int64(batch.UncompressedBytes)+overhead)
	m.brokers[broker.NodeID] = true
}

// fittingFetch returns how many bytes to ask of each broker so that their answers take half of the client's share. Beyond
// that share, batches would be sent in vain.
func (m *meter) fittingFetch() int32 {
	const least = 4 << 10
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.brokers) == 0 {
		return memory.SmallClaim // Many clients may begin at once, and each may ask many brokers.
	}
	growth := max(m.growth.Factor(), 1)
	return int32(max(float64(memory.ReadBudget.Share()/2)/growth/float64(len(m.brokers)), least))
}

// LimitFetches sets the most bytes that a fetch asks for, in all and of each partition. The budget may allow fewer.
func (c *Consumer) LimitFetches(total, partition int32) {
	c.totalBytes = total
	c.partitionBytes = partition
	c.fitFetches()
}

// FetchLimits returns the limits of LimitFetches, which at first are those of the options.
func (c *Consumer) FetchLimits() (total, partition int32) { return c.totalBytes, c.partitionBytes }

func (c *Consumer) fitFetches() {
	fitting := c.meter.fittingFetch()
	c.UpdateFetchMaxBytes(min(c.totalBytes, fitting), min(c.partitionBytes, fitting))
}

// AwaitTurn waits until the budget has room for what kgo has buffered, so that the next poll need not wait. The records
// of the previous poll no longer count.
func (c *Consumer) AwaitTurn(ctx context.Context) {
	c.TakeClaim().Release()
	c.batch.brought.Load().AwaitTurn(ctx)
}

func (c *Consumer) pollInTurn(ctx context.Context) kgo.Fetches {
	c.AwaitTurn(ctx)
	c.fitFetches()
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
	c.batch.Release()
}
