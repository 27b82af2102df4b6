package engine

import "github.com/aggrun/aggrun/pipeline/core/stream"

// This file notes where a partition has records that lead their timestamps: their event time is in a field, and is more
// than 5 s after their Kafka timestamp, or they have none. When a changed spec computes the open windows again, it asks
// the broker for their first record by timestamp, and that search would miss such records. So each commit stores where
// they are (checkpoint.Leads).

// noteLeads adds the leading records of a batch to the partition's leads. A changed spec may need records that the
// present one has filtered or refused, so all of them count except those that are too far ahead of the clock. The
// decoder has listed their rows in b.Leading.
func (s *shard) noteLeads(p *partition, b *stream.Batch) {
	if len(b.Leading) == 0 {
		return
	}
	// The limit of max_future only rises, so that of the last offset is the highest in the batch.
	timeLimit, _ := p.timeLimit(b.Next-1, s.plan.MaxFuture)
	firstOffset := b.Next
	largestTime := int64(stream.None)
	for _, row := range b.Leading {
		isInBatch := row < len(b.Offsets) // Cutting a batch short leaves b.Leading as it is.
		if isInBatch && b.Times[row] <= timeLimit {
			firstOffset = min(firstOffset, b.Offsets[row])
			largestTime = max(largestTime, b.Times[row])
		}
	}
	if largestTime != stream.None {
		// fromOffset, where the open windows begin, only decides which entries are merged if there are too many.
		p.replay.leads = p.replay.leads.Add(firstOffset, largestTime, p.replay.fromOffset)
	}
}
