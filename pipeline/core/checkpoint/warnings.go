package checkpoint

import (
	"slices"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/spec"
)

// This file gives warnings to the windows that a start leaves in doubt. estimated.go adds those for deleted records, and
// olderrelease.go those for an upgrade. It is the last step of Locate, and only reads what the other steps have decided.
// So a mistake here can cost a warning, but cannot change a number.
//
// A warning is stored in the checkpoint as a range of event time (package warned), until its windows are written. Say
// that a lookup table is edited on 15 April, when the first records of the monthly window have expired. The window
// continues from its snapshot, and the checkpoint gets "windows-old-table before 1 May". Two weeks and any number of
// restarts later, the results of April carry that warning, and those of May do not.
//
// The windows that end by Checkpoint.CommittedThrough are final, and later ones are open. A replay rebuilds the open windows by
// reading their records again. In a takeover, one version of the pipeline continues from the commits of another. Times
// are in nanoseconds, and None is less than every real time.

// Warned returns the ranges of event time whose windows carry warnings. known is false if the checkpoint was made by a
// release that kept no warnings. Such a release also drops those that a later one has stored.
func (c *Checkpoint) Warned() (ranges warned.Ranges, known bool) {
	return warned.Decode(c.Sections[SectionWarnings])
}

// Warn adds a range to those of a checkpoint, whose windows are w.
func (c *Checkpoint) Warn(r warned.Range, w stream.Windows) {
	stored, _ := warned.DecodeSection(c.Sections[SectionWarnings])
	stored.Settled.Add(r.OnPanes(w), 0)
	c.Sections[SectionWarnings] = stored.Encode()
}

// dropWarnings removes the ranges of some warnings from a checkpoint. It keeps those of bad records as far as they are before
// the event time keepBadBefore, which may be None.
func (c *Checkpoint) dropWarnings(some stream.Warnings, keepBadBefore int64) {
	stored, _ := warned.DecodeSection(c.Sections[SectionWarnings])
	all := stored.All()
	stored.Settled.Drop(some)
	for _, r := range all {
		if r.Warning == stream.BadRecords && some.Has(r.Warning) {
			r.To = min(r.To, keepBadBefore)
			stored.Settled.Add(r, 0)
		}
	}
	stored.Unsettled.Warning &^= some
	c.Sections[SectionWarnings] = stored.Encode()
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

		finalThrough := pos.Checkpoint.CommittedThrough
		if ofShard, ok := committedThrough[r.Shard(pos.Partition)]; ok {
			finalThrough = max(finalThrough, ofShard)
		}
		b := bounds[pos.Partition]
		r.dropOutdatedWarnings(pos, finalThrough, b)
		r.warnOfAddedToOlderRelease(pos, o.latestClock(b))
		r.warnOfMissingRecords(pos, o)
		r.warnOfMissingValues(pos)
		r.warnOfEarlierResults(pos, b, o)
		r.warnOfTakeover(pos, finalThrough, o.latestClock(b))
		r.warnOfSeries(pos, finalThrough, o.latestClock(b))
	}
	if err := r.warnOfPassedOver(positions, bounds, o, log); err != nil {
		return err
	}
	if err := r.warnOfOlderRelease(ofOlderRelease, committedThrough, bounds, o, log); err != nil {
		return err
	}
	return r.warnOfEstimates(positions, committedThrough, bounds, o, log)
}

// dropOutdatedWarnings drops the warnings from records that a position's replay finds again, if they still apply. For
// example, a missing customer may have been added to a table. It leaves the checkpoint with a section for warnings.
func (r Rules) dropOutdatedWarnings(pos *Position, finalThrough int64, b Bounds) {
	var outdated stream.Warnings
	if pos.readsAllAgain {
		outdated = stream.TooManyGroups | stream.LookupMisses | stream.DuplicatesUnchecked
		// A bad record can come long before the first good one of its window, and may have expired since.
		if b.Start == 0 {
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
	// No replay rebuilds the series state, which still lacks the bad records of the final windows.
	keepBadBefore := int64(stream.None)
	if r.Carry.Mark != 0 {
		keepBadBefore = r.firstOpenTime(finalThrough)
	}
	pos.Checkpoint.dropWarnings(outdated, keepBadBefore)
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

// warnOfPassedOver warns of the records that start: latest passes over although they are ahead of the clock. Windows are
// skipped only up to the clock, so the later ones are written without these records.
func (r Rules) warnOfPassedOver(positions []Position, bounds map[stream.Partition]Bounds, o Origin, log Log) error {
	if o.Start.Kind != spec.StartLatest {
		return nil
	}
	var passing []*Position
	for i := range positions {
		pos := &positions[i]
		isFirstStart := !pos.Committed && pos.Takeover == nil && o.Present[pos.Partition]
		if isFirstStart && pos.Offset > bounds[pos.Partition].Start {
			passing = append(passing, pos)
		}
	}
	if len(passing) == 0 {
		return nil
	}
	newest, err := log.Newest(partitionsOf(passing))
	if err != nil {
		return err
	}
	for _, pos := range passing {
		latestAccepted := warned.Later(o.latestClock(bounds[pos.Partition]), warned.Later(r.MaxFuture, Minute))
		r.warnBefore(pos, stream.WindowsPartial, warned.Later(min(newest[pos.Partition], latestAccepted), 1))
	}
	return nil
}

// warnOfEarlierTopic gives the position of a recreated topic the warnings of old, the last checkpoint of the deleted one.
// It also warns of the windows that have lost the records which that checkpoint had counted, some of which may have been
// ahead of the clock.
func (r Rules) warnOfEarlierTopic(pos *Position, old *Checkpoint) {
	stored, _ := warned.DecodeSection(old.Sections[SectionWarnings])
	pos.Checkpoint.Sections[SectionWarnings] = warned.Section{Settled: stored.All()}.Encode()
	r.warnBefore(pos, stream.WindowsPartial, warned.Later(old.Largest, 1))
	r.warnOfRepeats(pos, old.Largest)
}

// warnOfRepeats warns of the windows whose records may repeat a row that has counted, and that deduplication has lost.
// lastLost is the latest event time of such a row, or None. It does nothing for a source without unique.
func (r Rules) warnOfRepeats(pos *Position, lastLost int64) {
	if dedup := r.dedupRules(pos.Topic); dedup.Label != 0 {
		lastDuplicate := warned.Later(lastLost, dedup.Within)
		r.warnBefore(pos, stream.RepeatsMissed, warned.Later(lastDuplicate, 1))
	}
}

// warnOfMissingValues warns of the windows whose snapshot lacks what some result fields need.
func (r Rules) warnOfMissingValues(pos *Position) {
	if pos.Lacks.Results != nil {
		r.warnThrough(pos, stream.ValuesMissing, pos.Lacks.Through)
	}
}

// warnOfEarlierResults warns of the first windows of a shard that has no commits, and continues after the results in its
// sink. Nothing says how those were written. The topics may have been recreated since, the spec may have had another time,
// and other records may have been late for sessions.
func (r Rules) warnOfEarlierResults(pos *Position, b Bounds, o Origin) {
	if !r.followsResults(pos, o) {
		return
	}
	clock := o.latestClock(b)
	r.warnBefore(pos, stream.WindowsUncertain, clock)
	if b.Start > 0 && pos.Checkpoint.UniqueStart().Offset <= b.Start { // Removed rows may have counted.
		r.warnOfRepeats(pos, clock)
	}
}

// followsResults reports whether a position has no commit, and continues after the results in its sink.
func (r Rules) followsResults(pos *Position, o Origin) bool {
	resumesFromSink := pos.Takeover != nil
	// A --start before the last result asks for windows to be written again. Like a backfill, it gets no warning for that.
	lastEnd, hasResults := o.StartsOver[r.Sink(pos.Topic)]
	startsAfterResults := hasResults && o.Present[pos.Partition] && pos.Checkpoint.WritesAfter() >= lastEnd
	return !pos.Committed && (resumesFromSink || startsAfterResults)
}

// warningOfFate has the warning for open windows that continue under another version. The other fates need none.
var warningOfFate = map[Outcome]stream.Warnings{
	OldLimits: stream.WindowsOldLimits,
	OldStart:  stream.WindowsOldLimits,
	OldTables: stream.WindowsOldTable,
	Mixed:     stream.WindowsMixed,
}

// warnOfTakeover warns of the windows on which another version has left its mark. finalThrough is the committed-through
// time of the position's shard, and clock is the latest time that a correct clock can show.
func (r Rules) warnOfTakeover(pos *Position, finalThrough, clock int64) {
	t := pos.Takeover
	if t == nil || !pos.Committed {
		return
	}
	begunBefore := r.begunBefore(pos, finalThrough, clock)
	if warning, ok := warningOfFate[t.Outcome]; ok {
		r.warnBefore(pos, warning, begunBefore)
	}
	if t.ByTimestamps {
		r.warnBefore(pos, stream.WindowsPartial, warned.Later(clock, r.MaxFuture))
	}

	// With another time, a record can move between a written window and an open one, and so count twice or never. The
	// replay adds the windows into which the records have moved. A recomputed session may begin or end elsewhere.
	pos.Retimed = pos.commit != nil && !r.sameTimes(pos.commit)
	hasOtherSessions := r.Kind == spec.KindSessions && t.Outcome == Recomputed
	// ChangesFutureCheck is no guide here, because the hash of the time also changes when a source is added or removed.
	hasOtherFuture := slices.Contains(t.Changed, specfields.HashMaxFuture)
	if pos.Retimed || hasOtherFuture || hasOtherSessions {
		r.warnBefore(pos, stream.WindowsUncertain, begunBefore)
	}
}

// begunBefore returns a time before which all those open windows begin that the commit of a position has records of.
// It also covers the first window that ends after finalThrough, which may have had records that did not count, unless a
// skip has left that window ahead of the clock.
func (r Rules) begunBefore(pos *Position, finalThrough, clock int64) int64 {
	latest := int64(stream.None)
	if finalThrough != stream.None {
		latest = min(r.FirstOpenPane(finalThrough), clock)
	}
	if pos.commit != nil {
		latest = max(latest, pos.commit.Largest)
	}
	return warned.Later(latest, 1)
}

// warnOfSeries warns of the windows in which a counter or a gauge may continue from the wrong sample, or from none. That
// can show for at least max_gap, because it is the next sample that lacks the lost one.
// finalThrough and clock are as for warnOfTakeover.
func (r Rules) warnOfSeries(pos *Position, finalThrough, clock int64) {
	if r.Carry.Mark == 0 {
		return
	}
	// A counter that is added to a window whose records have expired lacks the samples of that window. It may also get an
	// old reading that arrives late, and take it for the last one before a later window.
	addsCounter := (pos.Lacks.Columns != nil || pos.Lacks.Counter) && pos.Lacks.Added
	// A series that the old max_gap has dropped looks new when it comes back, just like one that starts over.
	hasEarlierWindows := finalThrough != stream.None
	losesSeries := hasEarlierWindows && (r.startsSeriesOver(pos) || r.mayChangeMaxGap(pos))
	if addsCounter || losesSeries {
		lostBefore := max(finalThrough, r.begunBefore(pos, finalThrough, clock))
		r.warnBefore(pos, stream.WindowsUncertain, warned.Later(lostBefore, r.Carry.LeadIn.Reach))
	}
	// Windows that continue from a snapshot keep a larger max_gap until they end. The next one inherits what their counters
	// have concluded across longer pauses, such as the level before a glitch.
	if r.mayChangeMaxGap(pos) && warningOfFate[pos.Takeover.Outcome] != 0 {
		r.warnBefore(pos, stream.WindowsUncertain, warned.Later(pos.Takeover.OpenThrough, 1))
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
	if !mayAddCounter {
		return false
	}
	hasHadRecords := pos.commit != nil && pos.commit.Largest != stream.None
	otherFields := hasHadRecords && pos.change >= OtherFields && pos.commit.Identity().Fields != r.Identity(pos.Topic).Fields
	mayAddField := hasHadRecords && r.Carry.MayAddFields(pos.Topic, c.Table, otherFields)
	return mayAddField || r.Carry.Baselines(c.Table) != nil
}

// mayChangeMaxGap reports whether a position keeps its series, but perhaps with another max_gap. That setting is both in
// the hash of the window and in that of the limits, whereas window.empty is only in the first.
func (r Rules) mayChangeMaxGap(pos *Position) bool {
	if pos.Takeover == nil || pos.change == OtherFrame || !slices.Contains(pos.Takeover.Changed, specfields.HashWindow) {
		return false
	}
	// Without identities to compare, another hash of the window would have counted as OtherFrame.
	return pos.commit.Identity().Limits != r.Identity(pos.Topic).Limits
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
func (pos *Position) HasForgotten() bool {
	earliest := pos.Earliest()
	if earliest.HasUniqueState() { // Its snapshot has the rows.
		return false
	}
	k := &earliest.Checkpoint
	skippedEarlier := earliest.Takeover != nil && k.Skipped != stream.None && k.Skipped == k.CommittedThrough
	skips := earliest.Incomplete != stream.None || skippedEarlier
	return slices.ContainsFunc(pos.Sizes(), func(size *Position) bool {
		// The rows in the snapshot of another size are not loaded, and a size that skips windows does not ask for them.
		onlyInSnapshot := size.HasUniqueState() && size.Checkpoint.UniqueStart().Offset < pos.First()
		return size.Forgot || onlyInSnapshot && skips
	})
}

// warnOfForgottenRows warns of the windows, in all sizes, whose records may repeat rows that deduplication has lost. A
// row that has counted is no later than the largest event time, and its duplicates follow within unique.within.
func (sizes Sizes) warnOfForgottenRows(pos *Position) {
	passesUnreadable := slices.ContainsFunc(pos.Sizes(), func(size *Position) bool { return size.passesUnreadable })
	if !pos.HasForgotten() && !passesUnreadable {
		return
	}
	largest := int64(stream.None)
	for _, size := range pos.Sizes() {
		largest = max(largest, size.Checkpoint.Largest)
	}
	// The largest time says nothing if the spec has another time now, or about records that were removed unread.
	if largest == stream.None || pos.PassesLostRecords() {
		largest = max(largest, pos.End.Asked)
	}
	for i, size := range pos.Sizes() {
		sizes[i].warnOfRepeats(size, largest)
	}
}
