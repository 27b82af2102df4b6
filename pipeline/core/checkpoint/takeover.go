package checkpoint

import (
	"maps"
	"slices"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file continues from what another version of the pipeline has committed, or from what is left of it in its sinks.
// That is called a takeover. A version is a spec together with the rules of the release that runs it.
//
// What the other version has decided stays. That is what happened to each record below the committed offset, and the
// committed-through time of each shard (the partitions that are aggregated together): the windows that end by then are
// final. This version computes all later windows from all their records. It reads these again in a replay, as after any
// restart, which only rebuilds the open windows and has no other effect. takeoverreplay.go finds where that replay
// begins, and change.go says when open windows continue instead.
//
// Times are in nanoseconds, and None is less than every real time. incompleteThrough gives the end of the last window
// that may have records before the offsets where reading begins, or None. Position.Incomplete is that time if windows
// are skipped.
//
// Position.change says how much the state of the two versions differs, on a scale that begins with SameRows, which is
// no difference. Position.replayWithoutSnapshot is the Replay that the commit has stored, while the position's own is
// the end of its snapshot if it uses one.

// Takeover is what to report about a position that continues the work of another version, or the results in a sink.
type Takeover struct {
	// Changed names the parts of the spec in which the version that made the commit differs. It is empty if the shard
	// resumes from its sink.
	Changed []string
	// CommittedThrough is the committed-through time, or None if no window is final. The windows that end after it are this
	// version's.
	CommittedThrough int64
	// Lacking is set only for session windows. The sessions of the shard that end at or before it may lack records that
	// retention has removed. It is None if there are no such sessions. This is an incomplete-through time.
	Lacking int64
	// Removed has a meaning only if the shard resumes from its sink. Retention may have removed records of the windows
	// that end by then. It is None if there are no such windows.
	Removed int64
	// ByTimestamps says that the spec's time has changed, and that the log is too long to be read again from its start.
	// So it was searched by timestamps, which can miss records whose event time is ahead of their timestamp.
	ByTimestamps bool

	// Outcome says what becomes of the open windows.
	Outcome Outcome
	// OpenThrough is the end of the last open window that has records of the partition, or None if there is none.
	OpenThrough int64

	// OtherSessions says that sessions were open, and that this version may end them elsewhere.
	OtherSessions bool
}

// resumeFromSink returns the positions of a shard that has no commit, but whose sink has results. writtenThrough is the
// end of the last written window. One commit writes all results of a window, so that window is complete in the sink,
// and no later window has results.
//
// Records of written windows may be read again, and are skipped. So are those of windows that have lost records to
// retention.
func (r Rules) resumeFromSink(
	partitions []stream.Partition, writtenThrough int64, bounds map[stream.Partition]Bounds, o Origin, log Log,
) ([]Position, error) {
	firstOpenTime := r.EarliestOpenStart(writtenThrough)
	offsets, err := r.searchEventTime(partitions, firstOpenTime, bounds, log)
	if err != nil {
		return nil, err
	}
	for _, p := range partitions {
		// The search misses records whose event time is far ahead of their timestamp. Without a checkpoint nothing says
		// where these are, so the whole log is read.
		if r.hasTimeField(p) {
			offsets[p] = bounds[p].Start
		}
	}

	gaps := r.gapsBefore(partitions, offsets, firstOpenTime, o)
	if err := r.noteRecreated(gaps, bounds, o, log); err != nil {
		return nil, err
	}
	incompleteThrough, err := r.incompleteThrough(gaps, bounds, o, log)
	if err != nil {
		return nil, err
	}

	skippedThrough := max(writtenThrough, incompleteThrough)
	positions := r.newPositions(partitions, offsets, skippedThrough, skippedThrough)
	r.kind().catchUp(positions, writtenThrough) // Only sessions need this, so that their earlier records are not late.
	for i := range positions {
		positions[i].Takeover = &Takeover{
			CommittedThrough: writtenThrough,
			Lacking:          stream.None,
			Removed:          incompleteThrough,
			Outcome:          Recomputed,
			OpenThrough:      stream.None,
		}
		if incompleteThrough > writtenThrough {
			positions[i].Incomplete = incompleteThrough
		}
	}
	return positions, nil
}

// mayTakeOver returns a Stop if partitions may form other shards than under the version with the other fingerprint.
// After such a change, nobody can tell which windows of a shard are final.
func (r Rules) mayTakeOver(other Fingerprint) error {
	if r.Fingerprint.effect(other) < specfields.Shards {
		return nil
	}
	return stream.Stopf("the group's commits were made by another version of this pipeline, which differs in %s. "+
		"This changes which partitions are aggregated together, so windows would be written twice or not at "+
		"all. Run the new version under another name or --group, with --start, or restore the old one",
		ListChanges(NameChanges(r.Sources.Spec, other, r.Fingerprint.Changed(other))))
}

// MayTakeOver returns the error with which the version next would refuse the commits of the version f, or nil.
func (f Fingerprint) MayTakeOver(next Fingerprint) error {
	return Rules{Fingerprint: next}.mayTakeOver(f)
}

// CheckTakeover checks that this version can continue from the commits of other versions, by locating the partitions
// that have such commits. It runs before this version joins the group. Otherwise the newest version would get all
// shards from members that work well, and then stop. The error is a Stop if an operator has to act.
func (r Rules) CheckTakeover(
	partitions []stream.Partition, committed map[stream.Partition]Committed, origin Origin, log Log,
) error {
	var ofOtherVersions []stream.Partition
	commits := map[stream.Partition]Committed{} // only of the given partitions
	for _, p := range partitions {
		commit, ok := committed[p]
		if !ok || commit.Offset < 0 {
			continue
		}
		commits[p] = commit
		stored, err := DecodeCheckpoint(commit.Metadata, commit.Offset)
		if err == nil && stored.Fingerprint != r.Fingerprint {
			ofOtherVersions = append(ofOtherVersions, p)
		}
	}
	if len(ofOtherVersions) == 0 {
		return nil
	}
	_, err := r.Locate(ofOtherVersions, commits, origin, log)
	return err
}

// takeOver turns positions that another version has committed into positions of this one. If their windows may have
// other records now, the offset from which the other version would replay is of no use, and the log is searched.
// committedThrough has the time of each shard.
func (r Rules) takeOver(
	positions []Position, committedThrough map[string]int64, bounds map[stream.Partition]Bounds, o Origin, log Log,
) error {
	toSearch := map[string][]*Position{}      // by shard
	otherTimes := map[stream.Partition]bool{} // the partitions whose records may have other event times now
	for i := range positions {
		pos := &positions[i]
		changed := pos.Checkpoint.changedHashes(r.Fingerprint, r.Settings)
		if r.otherZoneData(&pos.Checkpoint) { // No hash shows that calendar windows have other bounds here.
			changed = append(changed, zoneData)
		}
		if len(changed) == 0 {
			continue
		}
		shard := r.Shard(pos.Partition)
		effect := r.takeoverEffect(pos)
		pos.Takeover = r.newTakeover(pos, changed, committedThrough[shard])
		pos.Checkpoint.Fingerprint = r.Fingerprint

		// Sessions would go back by the whole of window.max, which can exceed max_replay or the retention.
		if r.Kind == spec.KindSessions && r.onlyAdmitsMore(pos) {
			continue
		}
		switch effect {
		case specfields.Times:
			pos.Checkpoint.forgetEventTimes()
			otherTimes[pos.Partition] = true
			toSearch[shard] = append(toSearch[shard], pos)
		case specfields.Records:
			toSearch[shard] = append(toSearch[shard], pos)
		}
	}

	// Where open spans begin is not known before the spans are read. The caller searches then, with LookBack.
	if !r.kind().followsFromCommittedThrough() {
		return nil
	}
	for _, shard := range slices.Sorted(maps.Keys(toSearch)) {
		if err := r.replayOpenWindows(toSearch[shard], committedThrough[shard], otherTimes, bounds, o, log); err != nil {
			return err
		}
	}
	r.shareSkips(positions)
	return nil
}

// takeoverEffect returns what the change from the version that committed a position means for its partition. Records
// says that the open windows may have other records, and Times that these may also have other event times. With any
// lesser effect, the replay of the other version still holds. The checkpoint must still have its stored fingerprint.
func (r Rules) takeoverEffect(pos *Position) specfields.Effect {
	effect := r.Fingerprint.effect(pos.Checkpoint.Fingerprint)
	// The fingerprint has one hash for the event time of all sources. If only that of another source has changed, this
	// partition keeps its times, but it may share its windows with that source.
	if effect == specfields.Times && r.keepsTimes(pos.Partition, &pos.Checkpoint) {
		effect = specfields.Records
	}
	if r.otherZoneData(&pos.Checkpoint) { // The windows have other bounds.
		effect = max(effect, specfields.Records)
	}

	// Short windows, which have no snapshots, go by the fingerprint, even if only the spelling of the spec has changed.
	// Long ones go by the rows that they really hold.
	if !r.Snapshots {
		return effect
	}
	if pos.change == SameRows || r.editSparesOpenWindows(pos) {
		return specfields.Results
	}
	return max(effect, specfields.Records)
}

// newTakeover returns the Takeover of a position as far as it is known without searching the log. changed names the
// differences from the version that made its commit.
func (r Rules) newTakeover(pos *Position, changed []string, committedThrough int64) *Takeover {
	t := &Takeover{
		Changed:          changed,
		CommittedThrough: committedThrough,
		Lacking:          stream.None,
		Outcome:          Continued,
		OpenThrough:      stream.None,
	}
	// This is the last window that holds the largest event time that the partition has read.
	if lastWindowEnd := r.lastEndOf(pos.Checkpoint.Largest); lastWindowEnd > committedThrough {
		t.OpenThrough = lastWindowEnd
	}
	if pos.NoSnapshot != "" { // The commit has a snapshot that is not used.
		t.Outcome = Recomputed
	}
	return t
}

// forgetEventTimes resets what a checkpoint knows about event times, because the spec now takes them from elsewhere.
func (c *Checkpoint) forgetEventTimes() {
	c.Largest = stream.None
	c.Delay = 0
	c.HistoryAge = 0
	c.Leads = nil
}

// shareSkips makes all positions of a shard skip the windows that one of them skips. Those that this version has
// committed already do not look back themselves, and their checkpoints would show these windows as written.
func (r Rules) shareSkips(positions []Position) {
	skippedThrough := map[string]int64{} // by shard
	for i := range positions {
		// This keeps the latest time of each shard, which is None if it skips nothing.
		raiseTime(skippedThrough, r.Shard(positions[i].Partition), positions[i].Incomplete)
	}
	for i := range positions {
		// Unless these windows are final already, this raises Incomplete, committed-through and Checkpoint.Skipped. The
		// last of these is what tells skipped windows from written ones.
		positions[i].skipThrough(skippedThrough[r.Shard(positions[i].Partition)])
	}
}

// ChangesFutureCheck reports whether max_future may refuse other records after a takeover than before it.
func (t *Takeover) ChangesFutureCheck() bool {
	return slices.Contains(t.Changed, specfields.HashMaxFuture) || slices.Contains(t.Changed, specfields.HashTime)
}
