package engine

import "github.com/aggrun/aggrun/pipeline/internal/core/stream"

// noteLeads remembers where a batch has records that lead their timestamps, for a changed spec. That
// may need records which this one has filtered or refused, so all count but those ahead of the clock.
func (s *shard) noteLeads(p *partition, b *stream.Batch) {
	if len(b.Leading) == 0 {
		return
	}
	limit, _ := p.timeLimit(b.Next-1, s.plan.MaxFuture)
	from, largest := b.Next, int64(stream.None)
	for _, row := range b.Leading {
		if row < len(b.Offsets) && b.Times[row] <= limit {
			from, largest = min(from, b.Offsets[row]), max(largest, b.Times[row])
		}
	}
	if largest != stream.None {
		p.replay.leads = p.replay.leads.Add(from, largest, p.replay.fromOffset)
	}
}
