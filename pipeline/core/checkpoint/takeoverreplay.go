package checkpoint

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file finds the offsets from which a new version of a pipeline reads again, in order to recompute the windows that
// the old version has left open. takeover.go decides whether such a replay is needed, and explains the terms.
//
// For example, the old version has written the windows up to 12:05, and has committed offset 940 with a Replay of 900.
// Its where has left out the record at offset 880, which has the time 12:05:02. The new version has another where, and
// may need that record. So it searches the log for 12:05, and begins its replay at offset 880.

// replayOpenWindows makes the replay of one shard's positions begin at the first record that may be in an open window.
// otherTimes says which partitions may have other event times than under the old version.
//
// If retention has removed records of the open windows, these continue as they are, if the change allows it. If it does
// not, they are skipped, but long windows only under --accept-offsets: without that flag, the error is a Stop.
func (r Rules) replayOpenWindows(
	positions []*Position, committedThrough int64, otherTimes map[stream.Partition]bool,
	bounds map[stream.Partition]Bounds, o Origin, log Log,
) error {
	// If no window is final yet, any record may be needed.
	partitions := partitionsOf(positions)
	offsets := startOffsets(partitions, bounds)
	wantedTime := int64(stream.None)
	if committedThrough != stream.None {
		wantedTime = r.EarliestOpenStart(committedThrough)
		var err error
		offsets, err = r.searchEventTime(partitions, wantedTime, bounds, log)
		if err != nil {
			return err
		}
		r.includeLeads(positions, offsets, wantedTime, otherTimes, bounds)
	}
	incompleteThrough, err := r.incompleteThrough(gapsOf(positions, offsets, wantedTime), bounds, o, log)
	if err != nil {
		return err
	}
	canRecompute := incompleteThrough <= committedThrough

	change := SameRows
	needsSnapshots := false // The shard relies on snapshots, because its windows outlast the retention of a source.
	missesRecords := false  // Even the old version could not continue the open windows with all their records.
	writesAfter := committedThrough
	for _, pos := range positions {
		writesAfter = max(writesAfter, pos.Checkpoint.WritesAfter())
		change = max(change, pos.change)
		onlyInSnapshot := pos.Snapshot != nil && pos.replayWithoutSnapshot < bounds[pos.Partition].Start
		needsSnapshots = needsSnapshots || r.shortRetention(o, pos.Topic) > 0 || onlyInSnapshot
		missesRecords = missesRecords || pos.missesRecords
	}
	canContinue := change.KeepsWindows(o.KeepOpen) && !missesRecords
	wouldForget := slices.ContainsFunc(positions, func(pos *Position) bool { return pos.routineWouldForget(bounds[pos.Partition]) })
	// An upgrade or an edit of a table must not stop the pipeline for the sake of max_replay.
	wouldStop := slices.ContainsFunc(positions, (*Position).isRoutine) && r.exceedsMaxReplay(positions, offsets)
	if (!canRecompute || wouldForget || wouldStop) && canContinue {
		for _, pos := range positions {
			pos.Takeover.Outcome = pos.change.FateIfContinued()
			r.keepStart(pos, committedThrough) // This matters only if the time zone data has changed.
		}
		return nil
	}

	for _, pos := range positions {
		p := pos.Partition
		pos.Takeover.Outcome = Recomputed
		pos.Takeover.OtherSessions = movesOpenSessions(pos)
		pos.readsAllAgain = true
		pos.dropSnapshot()
		// Sessions reset what they have stored about the old replay offset.
		r.kind().lookBack(&pos.Checkpoint, committedThrough, r.Grace, otherTimes[p])
		pos.Checkpoint.moveReplay(min(offsets[p], pos.Offset), bounds[p].End.Asked)
		switch {
		case canRecompute:
			// No window is lost.
		case needsSnapshots && !o.AcceptOffsets && incompleteThrough > writesAfter:
			// The old version can go on, and this one would lose a long window that is not just part of a lead-in.
			return r.lostByChange(pos, change)
		case r.Kind == spec.KindSessions:
			// Nothing shows which sessions had earlier records, so they are reported and not skipped.
			pos.Takeover.Lacking = incompleteThrough
		default:
			pos.skipThrough(incompleteThrough)
		}
	}
	return nil
}

// exceedsMaxReplay reports whether checkReplay would refuse to read the positions of a shard again from some offsets.
func (r Rules) exceedsMaxReplay(positions []*Position, offsets map[stream.Partition]int64) bool {
	replayed := int64(0)
	for _, pos := range positions {
		replayed += max(pos.Offset-offsets[pos.Partition], 0)
	}
	return replayed > r.MaxReplay && !r.AnyReplay
}

// routineWouldForget reports whether only the release or a lookup table has changed, and recomputing the open windows
// would lose rows that deduplication remembers. The source can have all records of today, but no longer those of the
// unique.within before.
func (pos *Position) routineWouldForget(b Bounds) bool {
	onlyInSnapshot := pos.HasUniqueState() && pos.Checkpoint.UniqueStart().Offset < b.Start
	return onlyInSnapshot && pos.isRoutine()
}

// isRoutine reports whether an upgrade or an edit of a lookup table is why a position's windows would be recomputed.
func (pos *Position) isRoutine() bool {
	return pos.change == OtherTables || slices.Contains(pos.Takeover.Changed, OtherRelease) ||
		pos.change == OtherLimits && pos.AdmitsMoreGroups()
}

// lostByChange returns the Stop for a changed spec whose open windows begin before the records that are left.
func (r Rules) lostByChange(pos *Position, change Difference) error {
	advice := change.advice()
	if pos.commit != nil {
		// This adds a sentence if group_by or series lists the same names in another order.
		advice = r.reorderedKeys(pos.commit.Fingerprint) + advice
	}
	return stream.Stopf("topic %s: this version of the pipeline differs in %s, "+
		"and retention has removed records that its open windows need. %s",
		pos.Topic, ListChanges(NameChanges(r.Sources.Spec, pos.StoredFingerprint(), pos.Takeover.Changed)), advice)
}

// dropSnapshot makes a position read the records of its open windows again, instead of continuing from its snapshot.
func (pos *Position) dropSnapshot() {
	if pos.Snapshot != nil {
		pos.Snapshot = nil
		pos.Lacks = Lacks{}
		pos.Checkpoint.Replay = pos.replayWithoutSnapshot
	}
}

// shortLog is how many records of a shard are read again for the sake of those that a Strict release refused.
const shortLog = 100_000

// includeLeads lowers offsets, which a search has found for wantedTime, so that they also cover the records whose event
// time leads (is far ahead of) their timestamp. A broker searches by timestamps, so it misses these.
//
// Checkpoint.Leads usually says where they are. It does not if otherTimes says that a partition has other event times
// now, or if an early, Strict release has made the commit. Then the whole log is read, unless that is too long. After a
// Strict release that is a courtesy, with a lower limit: the search finds all records that it accepted, and the others
// were counted as bad.
func (r Rules) includeLeads(
	positions []*Position, offsets map[stream.Partition]int64, wantedTime int64,
	otherTimes map[stream.Partition]bool, bounds map[stream.Partition]Bounds,
) {
	var unknownLeads []*Position
	records := int64(0) // how many all positions replay, if those with unknown leads read their whole logs
	limit := min(shortLog, r.MaxReplay)
	for _, pos := range positions {
		p := pos.Partition
		// firstOffset is math.MaxInt64 if no lead reaches wantedTime. A replay cannot begin after the committed offset.
		firstNeeded := min(offsets[p], pos.Checkpoint.Leads.firstOffset(wantedTime), pos.Offset)
		offsets[p] = max(firstNeeded, bounds[p].Start)
		records += pos.Offset - offsets[p]
		if r.hasTimeField(p) && (otherTimes[p] || pos.Checkpoint.Strict) {
			unknownLeads = append(unknownLeads, pos)
			records += offsets[p] - bounds[p].Start
		}
		if otherTimes[p] {
			limit = r.MaxReplay
		}
	}
	for _, pos := range unknownLeads {
		p := pos.Partition
		// Spans also look back without a takeover (spans.go). The spec is then the same, so there is no change to report.
		timeHasChanged := pos.Takeover != nil && otherTimes[p]
		if records <= limit {
			offsets[p] = bounds[p].Start
		} else if timeHasChanged && offsets[p] > bounds[p].Start {
			pos.Takeover.ByTimestamps = true
		}
	}
}

// moveReplay makes the replay begin at another offset. now is the time on the clock.
//
// The checkpoint does not know how the first reading decided about records before the old Replay. So a schema id that
// the registry does not know now is assumed to have been unknown then, too. For max_future, their times are compared
// with the oldest tick (a stored reading of the clock), or with the clock if there is none.
func (c *Checkpoint) moveReplay(offset, now int64) {
	if offset < c.Replay {
		// Forgotten is the last offset that may have been refused for a schema id which the checkpoint does not list.
		c.Forgotten = max(c.Forgotten, c.Replay-1)
	}
	c.Replay = offset
	if len(c.Ticks) == 0 {
		// A tick has the clock in minutes since the epoch, rounded up, and is in force from the offset From on.
		minutes := stream.Windows{Size: Minute, Advance: Minute}
		c.Ticks = []Tick{{From: offset, Minute: minutes.Ceil(now) / Minute}}
		return
	}
	c.Ticks[0].From = min(c.Ticks[0].From, offset)
}
