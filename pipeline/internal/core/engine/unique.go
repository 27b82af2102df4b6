package engine

import (
	"cmp"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/state"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/unique"
)

// This file keeps the filters of source.unique: it restores and saves them, and limits their memory. Package
// unique has their rules, and duplicates.go passes the batches through them.

// deduplicator is the filter of a partition. All window sizes share it.
type deduplicator struct {
	*unique.Filter
	nextOffset int64   // the first offset that it has not seen
	duplicates []rowAt // that a size has not applied yet, ascending
}

// rowAt is a row of the record at an offset, counted from 0.
type rowAt struct {
	offset int64
	nth    int
}

// partitionDedup is what one size's partition knows of the filter.
type partitionDedup struct {
	shared *deduplicator // nil if the source has no unique
	start  unique.Start  // for replay_from of the last commit
	saved  []byte        // from its snapshot, until the worker has restored the filter
}

// restoreDeduplicators gives the partitions that some events have assigned their filters. If one was assigned
// twice, the last position counts.
func (w *Worker) restoreDeduplicators(events []Event) {
	for _, e := range slices.Backward(events) {
		assigned, _ := e.(Assigned)
		for i := range assigned.Positions {
			w.firstSize().eventError = cmp.Or(w.firstSize().eventError, w.restoreDeduplicator(&assigned.Positions[i]))
		}
	}
}

func (w *Worker) restoreDeduplicator(pos *checkpoint.Position) (err error) {
	all, rules := w.inAllSizes(pos.Partition), w.firstSize().plan.UniqueOf(pos.Topic)
	if all == nil || all[0].dedup.shared != nil || rules.Label == 0 {
		return nil
	}
	sizes, earliest := pos.Sizes(), pos.Earliest()
	start := unique.Start{Offset: pos.First(), Time: earliest.Checkpoint.UniqueStart().Time}
	f := &deduplicator{Filter: unique.New(rules, start, earliest.Checkpoint.Replay), nextOffset: start.Offset}
	if earliest.HasFilter() {
		if f.Filter, err = unique.Decode(rules, all[slices.Index(sizes, earliest)].dedup.saved); err != nil {
			return unreadableSnapshot(pos.Partition)
		}
	}
	for i, p := range all {
		p.dedup = partitionDedup{start: sizes[min(i, len(sizes)-1)].Checkpoint.UniqueStart()}
		if !earliest.HasFilter() && p.dedup.start.Time == stream.None && start.Offset < p.dedup.start.Offset {
			p.dedup.start = start // its own was searched for, and would give other sizes other verdicts
		}
		p.extendTicksBack(p.dedup.start.Offset, w.now)
		p.dedup.shared = f
	}
	return nil
}

// extendTicksBack makes the ticks reach back to an offset. Records that no commit knows are compared with the oldest
// tick, or with the clock.
func (p *partition) extendTicksBack(offset, now int64) {
	switch {
	case len(p.replay.ticks) > 0:
		p.replay.ticks[0].From = min(p.replay.ticks[0].From, offset)
	case offset < p.offsets.committed:
		p.updateTick(offset, now, 0, false)
	}
}

// inAllSizes returns a partition as each size has it, or nil. It is valid until the next call.
func (w *Worker) inAllSizes(id stream.Partition) []*partition {
	all := w.dedup.inSizes[:0]
	for _, size := range w.sizes {
		_, p := size.find(id)
		if p == nil {
			return nil
		}
		all = append(all, p)
	}
	w.dedup.inSizes = all
	return all
}

// dedupStartFor returns where a filter has to start for a replay of windows from an offset on.
func (p *partition) dedupStartFor(replay int64) unique.Start {
	if p.dedup.shared == nil {
		return unique.Start{}
	}
	return p.dedup.shared.StartFor(replay, p.dedup.start)
}

// firstOffsetRead is the first offset that a replay of windows from an offset on reads.
func (p *partition) firstOffsetRead(replay int64) int64 {
	if p.dedup.shared == nil {
		return replay
	}
	return min(replay, p.dedupStartFor(replay).Offset)
}

// dedupSection is the SectionUnique of a checkpoint with a replay_from.
func (p *partition) dedupSection(replay int64) string {
	if p.dedup.shared == nil {
		return ""
	}
	return p.dedupStartFor(replay).Section(p.dedup.shared.Label)
}

// rebuildsDedup reports whether the filter is still reading the rows that it has to remember.
func (p *partition) rebuildsDedup() bool {
	return p.dedup.shared != nil && p.dedup.shared.nextOffset < p.offsets.applied
}

// saveDedup appends the filter to a snapshot of the partition, and returns its label; 0 if there is none.
func (p *partition) saveDedup(to *state.Writer) uint32 {
	if p.dedup.shared == nil {
		return 0
	}
	p.dedup.shared.Encode(to)
	return p.dedup.shared.Label
}

// identityCount returns about how many identities the filters remember.
func (w *Worker) identityCount() (n int64) {
	for _, t := range w.firstSize().shards {
		for _, p := range t.partitions {
			if p.dedup.shared != nil {
				n += p.dedup.shared.Held()
			}
		}
	}
	return n
}

// checkIdentities ends the pipeline if the filters take more than max_samples: forgetting rows would count
// their repeats.
func (w *Worker) checkIdentities() error {
	n, most := w.identityCount(), w.firstSize().plan.MaxSamples
	if n*unique.Values <= most {
		return nil
	}
	return stream.Stopf("unique remembers %d identities, which take %d values, more than max_samples (%d, of 8 bytes each): raise max_samples, "+
		"or shorten unique.within; if most records have a clock that stands still, leave them out with where", n, n*unique.Values, most)
}
