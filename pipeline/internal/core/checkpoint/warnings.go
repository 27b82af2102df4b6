package checkpoint

import (
	"slices"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/warned"
	"github.com/aggrun/aggrun/spec"
)

// This file gives warnings to the windows that a start leaves in doubt, and estimated.go adds those for deleted records.
// It is the last step of Locate, and only reads what the other steps have decided. So a mistake here can cost a warning,
// but cannot change a number.
//
// A warning is stored in the checkpoint as a range of event time (package warned), until its windows are written. Say
// that a lookup table is edited on 15 April, when the first records of the monthly window have expired. The window
// continues from its snapshot, and the checkpoint gets "windows-old-table before 1 May". Two weeks and any number of
// restarts later, the results of April carry that warning, and those of May do not.
//
// The windows that end by Checkpoint.Closed are final, and later ones are open. A replay rebuilds the open windows by
// reading their records again. In a takeover, one version of the pipeline continues from the commits of another. Times
// are in nanoseconds, and None is less than every real time.

// Warned returns the ranges of event time whose windows carry warnings. known is false if the checkpoint was made by a
// release that kept no warnings. Such a release also drops those that a later one has stored.
func (c *Checkpoint) Warned() (ranges warned.Ranges, known bool) {
	return warned.Decode(c.Sections[SectionWarnings])
}

// Warn adds a range to those of a checkpoint, whose windows are w.
func (c *Checkpoint) Warn(r warned.Range, w stream.Windows) {
	ranges, _ := c.Warned()
	ranges.Add(r.OnPanes(w), 0)
	c.Sections[SectionWarnings] = ranges.Encode()
}

// dropWarnings removes all ranges of some warnings from a checkpoint.
func (c *Checkpoint) dropWarnings(some stream.Warnings) {
	ranges, _ := c.Warned()
	ranges.Drop(some)
	c.Sections[SectionWarnings] = ranges.Encode()
}

// warnBefore gives a warning to the windows of a position that begin before an event time.
func (r Rules) warnBefore(pos *Position, w stream.Warnings, eventTime int64) {
	pos.Checkpoint.Warn(warned.Before(w, eventTime), r.Windows)
}

// warnThrough gives a warning to the windows of a position that end at or before an event time. With sessions and spans,
// it goes to all that begin before that time.
func (r Rules) warnThrough(pos *Position, w stream.Warnings, windowEnd int64) {
	if windowEnd != stream.None {
		r.warnBefore(pos, w, r.StartOf(windowEnd)+1)
	}
}

// locateWarnings completes the warnings of each position. committedThrough has the time of each shard with commits.
func (r Rules) locateWarnings(
	positions []Position, committedThrough map[string]int64, bounds map[stream.Partition]Bounds, o Origin, log Log,
) error {
	var ofOlderRelease []*Position
	for i := range positions {
		pos := &positions[i]
		_, known := pos.Checkpoint.Warned()
		if pos.commit != nil && !known {
			ofOlderRelease = append(ofOlderRelease, pos)
		}
		pos.Reevaluates = pos.Takeover != nil || !known || r.addedTo[pos.Partition] != nil

		finalThrough := pos.Checkpoint.Closed
		if ofShard, ok := committedThrough[r.Shard(pos.Partition)]; ok {
			finalThrough = max(finalThrough, ofShard)
		}
		b := bounds[pos.Partition]
		r.dropOutdatedWarnings(pos, b)
		r.warnOfMissingRecords(pos, o)
		r.warnOfMissingValues(pos)
		r.warnOfTakeover(pos, finalThrough, o.latestClock(b))
		r.warnOfSeries(pos, finalThrough, o.latestClock(b))
	}
	if err := r.warnOfOlderRelease(ofOlderRelease, committedThrough, bounds, o, log); err != nil {
		return err
	}
	return r.warnOfEstimates(positions, committedThrough, bounds, o, log)
}

// dropOutdatedWarnings drops the warnings from records that a position's replay finds again, if they still apply. For
// example, a missing customer may have been added to a table. It leaves the checkpoint with a section for warnings.
func (r Rules) dropOutdatedWarnings(pos *Position, b Bounds) {
	var outdated stream.Warnings
	if pos.readsAllAgain {
		outdated = stream.TooManyGroups | stream.LookupMisses | stream.DuplicatesUnchecked
		// A bad record can come before the first good one of its window, and may have expired since.
		if b.Start == 0 || pos.Checkpoint.Replay > b.Start {
			outdated |= stream.BadRecords
		}
		// A record from the future can be anywhere before the other records of its window.
		if pos.Checkpoint.Replay == 0 {
			outdated |= stream.FutureRecords
		}
	}
	// The snapshot itself says which values are missing, unless the log cannot load it.
	if pos.Snapshot == nil || pos.Snapshot.Layout != nil {
		outdated |= stream.ValuesMissing
	}
	pos.Checkpoint.dropWarnings(outdated)
}

// warnOfMissingRecords warns of the windows that are written although records of them are gone, or are not read.
func (r Rules) warnOfMissingRecords(pos *Position, o Origin) {
	if pos.Partial != 0 {
		r.warnThrough(pos, stream.WindowsPartial, pos.Partial)
	}
	if pos.Young != 0 {
		r.warnThrough(pos, stream.WindowsPartial, pos.Young)
	}
	if goneAt := o.Recreated[pos.Topic]; goneAt != 0 && !pos.Committed {
		r.warnBefore(pos, stream.WindowsPartial, goneAt)
	}
	if r.Kind != spec.KindSessions {
		return
	}
	// Nothing shows whether a session had earlier records, so it is not skipped like other windows.
	r.warnThrough(pos, stream.WindowsPartial, pos.Incomplete)
	if pos.Takeover != nil {
		r.warnThrough(pos, stream.WindowsPartial, pos.Takeover.Lacking)
	}
}

// warnOfMissingValues warns of the windows whose snapshot lacks what some result fields need.
func (r Rules) warnOfMissingValues(pos *Position) {
	if pos.Lacks.Results != nil {
		r.warnThrough(pos, stream.ValuesMissing, pos.Lacks.Through)
	}
}

// warningOfFate has the warning for open windows that continue under another version. The other fates need none.
var warningOfFate = map[Fate]stream.Warnings{
	OldLimits: stream.WindowsOldLimits,
	OldStart:  stream.WindowsOldLimits,
	OldTables: stream.WindowsOldTable,
	Mixed:     stream.WindowsMixed,
}

// warnOfTakeover warns of the windows on which another version has left its mark. finalThrough is the committed-through
// time of the position's shard, and clock is the latest time that a correct clock can show.
func (r Rules) warnOfTakeover(pos *Position, finalThrough, clock int64) {
	t := pos.Takeover
	if t == nil {
		return
	}
	begunBefore := r.begunBefore(pos, finalThrough)
	if warning, ok := warningOfFate[t.Fate]; ok {
		r.warnBefore(pos, warning, begunBefore)
	}
	if t.ByTimestamps {
		r.warnBefore(pos, stream.WindowsPartial, warned.Later(clock, r.MaxFuture))
	}

	// With another time, a record can move between a written window and an open one, and so count twice or never. The
	// replay adds the windows into which the records have moved. A recomputed session may begin or end elsewhere.
	pos.Retimed = pos.commit != nil && !r.sameTimes(pos.commit)
	hasOtherSessions := r.Kind == spec.KindSessions && t.Fate == Recomputed
	if ChangesFutureCheck(t) || hasOtherSessions {
		r.warnBefore(pos, stream.WindowsUncertain, begunBefore)
	}
}

// begunBefore returns a time before which all those open windows begin that the commit of a position has records of.
// It also covers the first window that ends after finalThrough, which may have had records that did not count.
func (r Rules) begunBefore(pos *Position, finalThrough int64) int64 {
	latest := int64(stream.None)
	if finalThrough != stream.None {
		latest = r.FirstOpenPane(finalThrough)
	}
	if pos.commit != nil {
		latest = max(latest, pos.commit.Largest)
	}
	return warned.Later(latest, 1)
}

// warnOfSeries warns of the windows in which a counter or a gauge may continue from the wrong sample, or from none. The
// arguments are those of warnOfTakeover.
func (r Rules) warnOfSeries(pos *Position, finalThrough, clock int64) {
	if r.Carry.Mark == 0 || finalThrough == stream.None && pos.Lacks.Columns == nil {
		return // Before the first window, there is no sample to continue from.
	}
	begunBefore := r.begunBefore(pos, finalThrough)
	if r.startsSeriesOver(pos) {
		r.warnBefore(pos, stream.WindowsUncertain, min(begunBefore, clock))
	}

	// Two changes can show for as long as a series may be silent, which is max_gap. A counter that is added to a window
	// whose records have expired may get an old reading that arrives late, and take it for the last one before a later
	// window. And a series that the old max_gap has dropped looks new when it comes back.
	addsCounter := pos.Lacks.Columns != nil && pos.Lacks.Added
	if addsCounter || mayChangeMaxGap(pos) {
		r.warnBefore(pos, stream.WindowsUncertain, warned.Later(begunBefore, r.Carry.MaxGap))
	}
}

// startsSeriesOver reports whether some result field lacks the samples from before the open windows, although the shard
// has had earlier windows.
func (r Rules) startsSeriesOver(pos *Position) bool {
	c := pos.Carry
	if c == nil { // The log cannot load the series state.
		return false
	}
	if c.Baselines != "" {
		return true
	}
	mayAddCounter := pos.Takeover != nil && slices.ContainsFunc(pos.Takeover.Changed, MayAddState)
	return mayAddCounter && r.Carry.Baselines(c.Table) != nil
}

// mayChangeMaxGap reports whether a position keeps its series, but perhaps with another max_gap. That setting is in the
// hash of the window, and any other change of the window ends all series.
func mayChangeMaxGap(pos *Position) bool {
	return pos.Takeover != nil && pos.change < OtherFrame && slices.Contains(pos.Takeover.Changed, specfields.HashWindow)
}

// warnOfOlderRelease warns of the windows that were open under a release which kept no warnings, since nobody knows what
// has happened to them. It leaves out a position whose replay is known to read every record that they can have.
func (r Rules) warnOfOlderRelease(
	positions []*Position, committedThrough map[string]int64, bounds map[stream.Partition]Bounds, o Origin, log Log,
) error {
	positions = slices.DeleteFunc(positions, func(pos *Position) bool { return pos.readsAllAgain })
	byFirstOpenTime := map[int64][]*Position{}
	for _, pos := range positions {
		firstOpenTime := r.firstOpenTime(committedThrough[r.Shard(pos.Partition)])
		byFirstOpenTime[firstOpenTime] = append(byFirstOpenTime[firstOpenTime], pos)
	}

	var losses []loss
	unread := map[stream.Partition]bool{} // The replay may begin after a record of the open windows.
	for firstOpenTime, some := range byFirstOpenTime {
		firstOffsets, err := r.searchEventTime(partitionsOf(some), max(firstOpenTime, 0), bounds, log)
		if err != nil {
			return err
		}
		for _, pos := range some {
			p := pos.Partition
			unread[p] = firstOffsets[p] < pos.Checkpoint.Replay
			if bounds[p].Start > 0 { // The start of the pipeline may have rested on an estimate.
				losses = append(losses, loss{Partition: p, before: o.latestClock(bounds[p]), firstNeeded: firstOffsets[p]})
			}
		}
	}
	doubtfulBefore, err := r.doubtfulBefore(losses, bounds, o, log)
	if err != nil {
		return err
	}

	for _, pos := range positions {
		finalThrough := committedThrough[r.Shard(pos.Partition)]
		// The basis has changed if a topic has left the shard or was recreated.
		since := pos.commit.Basis().Since
		mayLackTopic := since != stream.None && since >= r.firstOpenTime(finalThrough)
		if unread[pos.Partition] || mayLackTopic {
			r.warnBefore(pos, stream.BegunByOlderRelease, r.begunBefore(pos, finalThrough))
		}
		if before, ok := doubtfulBefore[pos.Partition]; ok {
			r.warnBefore(pos, stream.BegunByOlderRelease, before)
		}
	}
	return nil
}

// firstOpenTime returns the earliest time at which a window that ends after committedThrough can begin. None stays None.
func (r Rules) firstOpenTime(committedThrough int64) int64 {
	if committedThrough == stream.None {
		return stream.None
	}
	return r.EarliestOpenStart(committedThrough)
}

// HasForgotten reports whether any window size of a position needs rows that deduplication has lost. All sizes share the
// deduplicator of the one whose replay begins first. That size may need none of the lost rows itself, as when a month is
// skipped and its days go on.
func HasForgotten(pos *Position) bool {
	earliest := pos.Earliest()
	if earliest.HasFilter() { // Its snapshot has the rows.
		return false
	}
	k := &earliest.Checkpoint
	skippedEarlier := earliest.Takeover != nil && k.Skipped != stream.None && k.Skipped == k.Closed
	skips := earliest.Incomplete != stream.None || skippedEarlier
	return slices.ContainsFunc(pos.Sizes(), func(size *Position) bool {
		// The rows in the snapshot of another size are not loaded, and a size that skips windows does not ask for them.
		onlyInSnapshot := size.HasFilter() && size.Checkpoint.UniqueStart().Offset < pos.First()
		return size.Forgot || onlyInSnapshot && skips
	})
}

// warnOfForgottenRows warns of the windows, in all sizes, whose records may repeat rows that deduplication has lost. A
// row that has counted is no later than the largest event time, and its duplicates follow within unique.within.
func (sizes Sizes) warnOfForgottenRows(pos *Position) {
	if !HasForgotten(pos) {
		return
	}
	largest := int64(stream.None)
	for _, size := range pos.Sizes() {
		largest = max(largest, size.Checkpoint.Largest)
	}
	if largest == stream.None { // The spec has another time now.
		largest = pos.End.Asked
	}
	lastDuplicate := warned.Later(largest, sizes[0].dedupRules(pos.Topic).Within)
	for i, size := range pos.Sizes() {
		sizes[i].warnBefore(size, stream.RepeatsMissed, warned.Later(lastDuplicate, 1))
	}
}

// inheritedWarnings returns the section with which a new rollup begins. It has those warnings of the first size, whose
// checkpoint is k, that are about records which the rollup cannot read either.
func inheritedWarnings(k *Checkpoint) string {
	ranges, _ := k.Warned()
	ranges.Drop(^(stream.StartEstimated | stream.WindowsPartial | stream.FutureRecords))
	return ranges.Encode()
}
