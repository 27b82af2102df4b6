package cluster

import (
	"context"
	"sync/atomic"

	"github.com/aggrun/aggrun/pipeline/internal/broker/memory"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file makes a Consumer draw on the read budget of the process (memory/budget.go).
//
// kgo fetches again as soon as it is polled. So a consumer has one claim for the records that it has returned, and one for
// those that kgo has buffered since. If it has to wait for its turn, it holds only the second, and fetches nothing more.

// meter counts the bytes of fetched batches that the Decompressor does not see. It implements kgo.HookFetchBatchRead.
type meter struct {
	batches *Decompressor
	// growth is how many bytes of memory a fetched byte has become in the last batch, rounded up.
	growth atomic.Int64
}

func (m *meter) OnFetchBatchRead(_ kgo.BrokerMetadata, _ string, _ int32, batch kgo.FetchBatchMetrics) {
	overhead := int64(batch.NumRecords) * records.Overhead
	uncounted := overhead
	if batch.CompressionType == uint8(kgo.CodecNone) {
		uncounted += int64(batch.UncompressedBytes)
	}
	m.batches.brought.Load().Add(uncounted)
	if batch.NumRecords > 1 || batch.UncompressedBytes > memory.SmallClaim { // A transaction marker is not typical.
		m.growth.Store(ceilDiv(int64(batch.UncompressedBytes)+overhead, int64(max(batch.CompressedBytes, 1))))
	}
}

// pollInTurn polls kgo once the budget has room for what it has buffered. The previous poll's records no longer count.
func (c *Consumer) pollInTurn(ctx context.Context) kgo.Fetches {
	c.TakeClaim().Release()
	c.batch.brought.Load().AwaitTurn(ctx)
	fetches := c.Client.PollFetches(ctx)
	c.polled.Store(c.batch.Polled())
	return fetches
}

// TakeClaim returns the claim of the last poll, for a caller that needs its records beyond the next one. That caller
// has to release it.
func (c *Consumer) TakeClaim() *memory.Claim { return c.polled.Swap(nil) }

// FittingFetch returns how many bytes a fetch may ask for without reaching the consumer's share, beyond which batches
// would be sent in vain.
func (c *Consumer) FittingFetch() int32 {
	const margin = 2
	return int32(memory.ReadBudget.Share() / margin / max(c.meter.growth.Load(), 1))
}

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
