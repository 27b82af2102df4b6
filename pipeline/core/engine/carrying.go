package engine

import (
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/serieschecks"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows"
)

// This file has the kind of windows on the clock whose results depend on earlier windows.
//
// Functions such as increase and integral need the last sample of each counter or gauge from before their window. With
// window.empty, a group that has fallen silent still gets results for max_gap. Both come from the series state, or
// carry, which one window hands to the next. The keeper stores it (keeper.go). Its table has the last samples, and
// changes to it are provisional until their commit has succeeded.
//
// A shard is the set of partitions whose records are aggregated together. Its windows are closed, and wait for a
// commit, if they end by the event time closed-through. They are final if they end by committed-through. A checkpoint
// is the metadata of a partition's committed offset. Times and durations are in ns.

// carrying is the kind of windows on the clock that have a carry.
type carrying struct {
	clockKind // has the shard, and the methods that need no carry
	keeper    *keeper
	// watched checks some of the series for signs that the spec does not fit them. It changes no result, and is nil if
	// no series is watched.
	watched *serieschecks.Shard
	// lapsesDue is the event time up to which no held value in the carry can lapse, or None if that is not known.
	lapsesDue int64
}

func newCarrying(s *shard) windowing {
	k := &carrying{
		clockKind: clockKind{s},
		keeper:    newKeeper(s),
		watched:   s.observer.Shard(),
		lapsesDue: stream.None,
	}
	return windowing{kind: k, keeper: k.keeper}
}

// restore takes the stored carry that comes with an assigned partition. It also takes the fields of the source, because
// the carry can give results before any batch has brought them.
func (k *carrying) restore(p *partition, pos checkpoint.Position) {
	k.keeper.restore(pos)
	k.lapsesDue = stream.None
	k.shard.noteFields(p, pos.Fields, nil)
}

// section returns the part of a checkpoint that points to the carry in the state topic, as the commit that is being
// made leaves it. It is the same for all partitions of the shard.
func (k *carrying) section(*partition, int64) (checkpoint.Section, string) {
	// The mark identifies the spec that the carry belongs to. First is the event time since which the table has seen
	// all samples of counters, which a backfill needs too.
	data := checkpoint.CarrySection(k.shard.plan.CarryMark, k.keeper.nextChain.Pointer, k.keeper.table.First())
	return checkpoint.SectionCarry, data
}

// waiting estimates how many results wait for a commit, and how many group states the commit frees. With window.empty,
// windows without records have results too. It assumes one for each series of the table in each closed window. That is
// too many if a group has several series or has expired, and it misses series that are new in these windows. The
// estimate serves to decide when a commit is due.
func (k *carrying) waiting() (results, states int) {
	s := k.shard
	results, states = k.clockKind.waiting()
	if !s.plan.Spec.Window.Empty || s.committedThrough == stream.None {
		return results, states
	}
	committableThrough := s.committableThrough() // the end of the last closed window
	if committableThrough == s.committedThrough {
		return results, states
	}
	start := s.plan.EarliestOpenStart(s.committedThrough)
	anyGroupIsKnown := s.plan.Lasts(k.keeper.table.Newest(), start)
	if !anyGroupIsKnown {
		return results, states // Even the newest sample is at least max_gap before that window.
	}
	advance := uint64(s.plan.FirstEnd(start) - start) // the time from one window to the next
	// One commit takes about MaxResults results, so further windows need not be counted.
	// The difference of two times might not fit into an int64.
	closedWindows := min(uint64(committableThrough-s.committedThrough)/advance, uint64(s.plan.MaxResults))
	// The division can give 0 although a window has closed, since calendar windows differ in length. Neither factor may
	// bring the estimate down to nothing.
	emptyResults := int(max(closedWindows, 1)) * max(len(k.keeper.table.Series()), 1)
	return max(results, emptyResults), states
}

// emit lists the results of the closed windows as clockKind.emit does, and provisionally moves the carry past them.
func (k *carrying) emit(e windows.Emission, maxResults int) (results []stream.Result, through int64, all bool) {
	k.keeper.table.Discard() // The table may still have the changes of a commit that was aborted.
	e.Carry = k.keeper.table // Listing a window reads the last samples from here, and replaces them.
	results, through, all = k.clockKind.emit(e, maxResults)
	if k.watched != nil {
		k.shard.store.ShowNegatives(k.watched)
	}
	if k.watched != nil && k.watched.WantsLapses() {
		covered := through
		if all {
			covered = k.shard.committableThrough() // The later windows have no results, but values lapse in them too.
		}
		k.lapsesDue = k.shard.store.ShowLapses(k.watched, covered, k.lapsesDue)
	}
	return results, through, all
}

// dropCommitted is called after a commit has succeeded. It drops the windows that are now final, and keeps what they
// have changed in the carry.
func (k *carrying) dropCommitted() {
	k.clockKind.dropCommitted()
	k.keeper.keepChanges()
	if k.watched != nil {
		k.watched.Close(k.shard.committedThrough)
	}
}

// accumulate adds rows to their pane as clockKind.accumulate does, and shows them to the watched series.
func (k *carrying) accumulate(p *partition, b *stream.Batch, pane int64, rows windows.Selection) []windows.Refusal {
	refused := k.clockKind.accumulate(p, b, pane, rows)
	if k.watched != nil {
		k.watched.Receives(p.ID.Topic, k.finalInFirstSize())
		k.shard.store.Show(k.watched, &p.Panes, b, rows)
	}
	return refused
}

// finalInFirstSize returns committed-through of the first window size if this is a rollup, and otherwise None.
func (k *carrying) finalInFirstSize() int64 {
	if !k.shard.isRollup || len(k.shard.otherSizes) == 0 {
		return stream.None
	}
	return k.shard.otherSizes[0].committedThrough
}

// drop releases the open windows of a partition that has left. The carry stays, because it belongs to the whole shard.
func (k *carrying) drop(p *partition) {
	k.clockKind.drop(p)
	if k.watched != nil {
		k.watched.Forget() // Otherwise the samples of this partition would seem to be missing.
	}
}

// lastEnd returns the end of the last window that has to close if a partition brings no more records, or None. Usually
// that is the last window with records of the partition. Silence and --close-open close windows up to there, and no
// further.
//
// With window.empty, its groups get results for max_gap longer, so closed-through follows the clock that far while all
// partitions are silent. A bounded run (--until-end) is an exception: its results end with the last window that has a
// record, or that may have partial results.
func (k *carrying) lastEnd(p *partition) int64 {
	s := k.shard
	endWithRecords := k.clockKind.lastEnd(p)
	if !s.plan.Spec.Window.Empty {
		return endWithRecords
	}
	if p.bounded() {
		return max(endWithRecords, s.lastPartialEnd(p))
	}
	lastHeard := k.lastHeard(p)
	if lastHeard == stream.None {
		return endWithRecords
	}
	lastEmptyEnd := s.plan.LastEmptyEnd(lastHeard)
	if lastEmptyEnd > s.committedThrough {
		return max(endWithRecords, lastEmptyEnd)
	}
	return endWithRecords
}

// lastHeard returns the event time from which the empty windows of a partition's groups last for max_gap, or None.
// Usually that is the largest event time of the partition. But the carry can have a later sample than any partition,
// for example after the topic was recreated. The first partition then stands in for the one that had this sample.
func (k *carrying) lastHeard(p *partition) int64 {
	newest := k.keeper.table.Newest()
	if p == k.shard.partitions[0] && newest > k.shard.largestTime() {
		return newest
	}
	return p.progress.largestTime
}
