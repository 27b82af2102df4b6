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
	filter      *deduplicator // nil if the source has no unique
	filterStart unique.Start  // for replay_from of the last commit
	savedFilter []byte        // from its snapshot, until the worker has restored the filter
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
	if all == nil || all[0].filter != nil || rules.Label == 0 {
		return nil
	}
	sizes, earliest := pos.Sizes(), pos.Earliest()
	start := unique.Start{Offset: pos.First(), Time: earliest.Checkpoint.UniqueStart().Time}
	f := &deduplicator{Filter: unique.New(rules, start, earliest.Checkpoint.Replay), nextOffset: start.Offset}
	if earliest.HasFilter() {
		if f.Filter, err = unique.Decode(rules, all[slices.Index(sizes, earliest)].savedFilter); err != nil {
			return unreadableSnapshot(pos.Partition)
		}
	}
	for i, p := range all {
		p.partitionDedup = partitionDedup{filterStart: sizes[min(i, len(sizes)-1)].Checkpoint.UniqueStart()}
		if !earliest.HasFilter() && p.filterStart.Time == stream.None && start.Offset < p.filterStart.Offset {
			p.filterStart = start // its own was searched for, and would give other sizes other verdicts
		}
		p.extendTicksBack(p.filterStart.Offset, w.now)
		p.filter = f
	}
	return nil
}

// extendTicksBack makes the ticks reach back to an offset. Records that no commit knows are compared with the oldest
// tick, or with the clock.
func (p *partition) extendTicksBack(offset, now int64) {
	switch {
	case len(p.ticks) > 0:
		p.ticks[0].From = min(p.ticks[0].From, offset)
	case offset < p.committed:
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
	if p.filter == nil {
		return unique.Start{}
	}
	return p.filter.StartFor(replay, p.filterStart)
}

// firstOffsetRead is the first offset that a replay of windows from an offset on reads.
func (p *partition) firstOffsetRead(replay int64) int64 {
	if p.filter == nil {
		return replay
	}
	return min(replay, p.dedupStartFor(replay).Offset)
}

// dedupSection is the SectionUnique of a checkpoint with a replay_from.
func (p *partition) dedupSection(replay int64) string {
	if p.filter == nil {
		return ""
	}
	return p.dedupStartFor(replay).Section(p.filter.Label)
}

// rebuildsDedup reports whether the filter is still reading the rows that it has to remember.
func (p *partition) rebuildsDedup() bool { return p.filter != nil && p.filter.nextOffset < p.applied }

// saveDedup appends the filter to a snapshot of the partition, and returns its label; 0 if there is none.
func (p *partition) saveDedup(to *state.Writer) uint32 {
	if p.filter == nil {
		return 0
	}
	p.filter.Encode(to)
	return p.filter.Label
}

// identityCount returns about how many identities the filters remember.
func (w *Worker) identityCount() (n int64) {
	for _, t := range w.firstSize().shards {
		for _, p := range t.partitions {
			if p.filter != nil {
				n += p.filter.Held()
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
