package engine

import (
	"cmp"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/unique"
)

// This file restores and saves the deduplicators of source.unique, and limits their memory. duplicates.go passes the
// batches through them, and begins with an example. Package unique has their rules.
//
// A deduplicator remembers the recent rows of one partition. After a restart, the open windows are rebuilt by reading
// their records again, which is called the replay. It begins at the offset replay_from of the checkpoint, which is the
// metadata of the committed offset. From there on, the deduplicator has to give the same verdicts as the first time, so
// it needs the rows that it remembered at replay_from. It gets them from a snapshot of the open windows if there is
// one. Otherwise it begins to read earlier, at a start (unique.Start) that the checkpoint also has. A start is an
// offset, with the time that the deduplicator had reached there, or None if that is not known.

// deduplicator finds the duplicates of one partition. All window sizes share it.
type deduplicator struct {
	*unique.Deduplicator
	// nextOffset is the first offset that it has not seen.
	nextOffset int64
	// duplicates are those that it has found and that some size may still have to apply, in ascending order.
	duplicates []rowAt
	// mayHaveOlderIDs says that it may remember lines without the names of their fields, as earlier releases stored
	// them in snapshots. Until it is forgotten, such a line matches every line of its series and time.
	mayHaveOlderIDs bool
}

// rowAt names a row independently of any batch.
type rowAt struct {
	offset int64 // of its record
	nth    int   // its index among the rows of that record, from 0
}

// partitionDedup is what the partition of one window size knows about deduplication.
type partitionDedup struct {
	// shared is the same in all sizes. It is nil if the source has no unique, and until it has been restored.
	shared *deduplicator
	// start is where a deduplicator has to begin for the replay_from of this size's last commit.
	start unique.Start
	// saved is the encoded deduplicator from this size's snapshot. It is kept only until shared has been restored.
	saved []byte
}

// restoreDeduplicators gives a deduplicator to each partition that the events of a poll have assigned. All window sizes
// must have applied the events. An error is left in the eventError of the first size. That size is the first to check
// it, so the step ends before any size applies a batch.
func (w *Worker) restoreDeduplicators(events []Event) {
	first := w.firstSize()
	// If a partition was assigned twice, the sizes have its last position. Going backward finds that one first.
	for _, event := range slices.Backward(events) {
		assigned, _ := event.(Assigned) // Any other event gives no positions.
		for i := range assigned.Positions {
			err := w.restoreDeduplicator(&assigned.Positions[i])
			first.eventError = cmp.Or(first.eventError, err)
		}
	}
}

// restoreDeduplicator makes the deduplicator of a partition that the sizes have just restored from a position. It does
// nothing if the partition has been lost again, has a deduplicator already, or needs none.
func (w *Worker) restoreDeduplicator(pos *checkpoint.Position) error {
	inSizes := w.inAllSizes(pos.Partition)
	rules := w.firstSize().plan.UniqueOf(pos.Topic)
	sourceHasUnique := rules.Label != 0 // The label identifies the settings of unique.
	if inSizes == nil || inSizes[0].dedup.shared != nil || !sourceHasUnique {
		return nil
	}

	// Each size has a position of its own. The deduplicator of the one whose replay begins first serves all of them. It
	// reads from pos.First on, and its verdicts have to be right from that size's replay_from on.
	positions := pos.Sizes()
	earliest := pos.Earliest()
	start := unique.Start{Offset: pos.First(), Time: earliest.Checkpoint.UniqueStart().Time}
	dedup := &deduplicator{
		Deduplicator: unique.New(rules, start, earliest.Checkpoint.Replay),
		nextOffset:   start.Offset,
	}
	fromSnapshot := earliest.HasUniqueState()
	if fromSnapshot {
		saved := inSizes[slices.Index(positions, earliest)].dedup.saved
		decoded, err := unique.Decode(rules, saved)
		if err != nil {
			return unreadableSnapshot(pos.Partition)
		}
		dedup.Deduplicator = decoded
		dedup.mayHaveOlderIDs = w.firstSize().plan.Sources[inSizes[0].Source].Unique.ByFieldNames
	}

	for i, p := range inSizes {
		own := positions[min(i, len(positions)-1)] // A position without rollups is that of all sizes.
		p.dedup = partitionDedup{start: own.Checkpoint.UniqueStart()}
		// A start without a time was found by searching the log, and holds only for the windows of its own size. A
		// later restart that began there would give the other sizes different verdicts, so the earlier start replaces it.
		wasSearchedFor := p.dedup.start.Time == stream.None
		if !fromSnapshot && wasSearchedFor && start.Offset < p.dedup.start.Offset {
			p.dedup.start = start
		}
		// This comes first, because no tick is added for records that the partition's deduplicator has passed.
		p.extendTicksBack(p.dedup.start.Offset, w.now)
		p.dedup.shared = dedup
	}
	return nil
}

// extendTicksBack makes the ticks reach back to the offset where deduplication starts. Ticks are the stored clock
// readings against which max_future is checked, and a commit may have none for such early records. These records are
// checked against the oldest tick, or against the clock time now if there is no tick at all. Records from the committed
// offset on need nothing here, because they get a tick when they are read.
func (p *partition) extendTicksBack(offset, now int64) {
	switch {
	case len(p.replay.ticks) > 0:
		p.replay.ticks[0].From = min(p.replay.ticks[0].From, offset)
	case offset < p.offsets.committed:
		p.updateTick(offset, now, 0, false) // The last two arguments matter only if there is a tick to raise.
	}
}

// inAllSizes returns a partition as each window size has it, in the order of w.sizes, and also leaves that list in
// w.dedup.inSizes. It returns nil if the worker does not have the partition. The list is valid until the next call.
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

// dedupStartFor returns where a deduplicator has to start if the windows are replayed from the offset replayFrom on.
// The result is zero if the source has no unique. If the deduplicator knows no later start, it is that of the last
// commit.
func (p *partition) dedupStartFor(replayFrom int64) unique.Start {
	if p.dedup.shared == nil {
		return unique.Start{}
	}
	return p.dedup.shared.StartFor(replayFrom, p.dedup.start)
}

// firstOffsetRead returns the first offset that has to be read, for deduplication or for the windows, if the windows
// are replayed from the offset replayFrom on. The clock readings of max_future and the unknown schema ids have to be
// kept from there on.
func (p *partition) firstOffsetRead(replayFrom int64) int64 {
	if p.dedup.shared == nil {
		return replayFrom
	}
	// The start may be that of the last commit, and the min keeps it from passing replayFrom.
	return min(replayFrom, p.dedupStartFor(replayFrom).Offset)
}

// dedupSection returns the checkpoint.SectionUnique of a checkpoint whose replay begins at the offset replayFrom. It is
// empty if the source has no unique.
func (p *partition) dedupSection(replayFrom int64) string {
	if p.dedup.shared == nil {
		return ""
	}
	return p.dedupStartFor(replayFrom).Section(p.dedup.shared.Label)
}

// rebuildsDedup reports whether the deduplicator is still reading the records before those that this size needs. A
// snapshot has to wait until then, because it would lack rows that have to be remembered.
func (p *partition) rebuildsDedup() bool {
	return p.dedup.shared != nil && p.dedup.shared.nextOffset < p.offsets.applied
}

// saveDedup appends the deduplicator to a snapshot of the partition. It returns the label that identifies the settings
// of unique under which the rows were remembered, or 0 if there is no deduplicator.
func (p *partition) saveDedup(to *state.Writer) (label uint32) {
	if p.dedup.shared == nil {
		return 0
	}
	return p.dedup.shared.Encode(to)
}

// deduplicators yields those of the worker. The sizes share them, so it looks only at the first size. It leaves out
// the paused shards, whose memory is about to be freed.
func (w *Worker) deduplicators(yield func(*deduplicator) bool) {
	for _, s := range w.firstSize().shards {
		if s.paused != nil {
			continue
		}
		for _, p := range s.partitions {
			if p.dedup.shared != nil && !yield(p.dedup.shared) {
				return
			}
		}
	}
}

// identityCount returns roughly how many identities of rows all deduplicators of the worker remember. overdue are those
// that they keep only because the rows arrived late, and held are the others.
func (w *Worker) identityCount() (held, overdue int64) {
	for dedup := range w.deduplicators {
		held += dedup.Held()
		overdue += dedup.Overdue()
	}
	return held, overdue
}

// checkIdentities keeps the deduplicators within max_samples. It drops their overdue rows first, and pauses the largest
// shard if that is not enough. They cannot forget other rows early, because every later row might repeat one of those.
func (w *Worker) checkIdentities() error {
	identities, overdue := w.identityCount()
	values := identities * unique.Values // Each identity counts as this many values of 8 bytes.
	maxSamples := w.firstSize().plan.MaxSamples
	if values+overdue*unique.Values > maxSamples {
		for dedup := range w.deduplicators {
			if dedup.Overdue() > 0 {
				dedup.DropOverdue()
			}
		}
	}
	if values <= maxSamples {
		return nil
	}
	err := stream.Stopf("deduplication is keeping %d ids, which take %d values and exceed the memory limit max_samples "+
		"(%d values of 8 bytes). Raise max_samples or shorten unique.within. Ids expire by event time, so if most "+
		"records come from a clock that stands still, filter them out with where",
		identities, values, maxSamples)
	return w.firstSize().pauseLargest(err, (*shard).heldIdentities)
}

// heldIdentities returns roughly how many identities of rows the deduplicators of the shard have to remember.
func (s *shard) heldIdentities() (held int64) {
	for _, p := range s.partitions {
		if p.dedup.shared != nil {
			held += p.dedup.shared.Held()
		}
	}
	return held
}
