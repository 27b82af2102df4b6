package checkpoint

import (
	"maps"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file continues from what another version of the pipeline has committed, or from what is
// left of it in its sinks. What the other version decided stays: the committed-through time, and what
// happened to each record below the committed offset. This version computes every window that ends
// after that time from all of its records. These are read again, as after any restart, and have no
// other effect. change.go says when open windows continue instead.

// Takeover is what to report about a position that continues the work of another version, or the
// results in a sink.
type Takeover struct {
	Changed      []string // the aspects in which the version that committed it differs; empty if the shard resumes from its sink
	Closed       int64    // committed-through: windows that end after it are this version's, ns; None if there is none
	Lacking      int64    // sessions of the shard that end at or before it may lack records that retention removed, ns; None if there is none
	Removed      int64    // if the shard resumes from its sink: retention has removed records of windows that end by then; None
	ByTimestamps bool     // time has changed, and the log is too long to be read again: records that lead their timestamps may be missed

	Fate        Fate  // of the open windows
	OpenThrough int64 // the end of the last window that has records of the partition, ns; None if there is none

	OtherSessions bool // sessions were open, which this version may end elsewhere
}

// resumeFromSink gives the positions of a shard without a commit whose sink has results. closed is the end of
// the last written window. One commit writes all results of a window, so
// that window is complete in the sink, and no later window has results. Records of earlier
// windows are read again, and skipped. So are those of windows that retention has cut.
func (p Rules) resumeFromSink(ids []stream.Partition, closed int64, bounds map[stream.Partition]Bounds, o Origin, log Log) ([]Position, error) {
	at, err := p.searchEventTime(ids, p.Undecided(closed), bounds, log)
	if err != nil {
		return nil, err
	}
	for _, id := range ids {
		if p.hasTimeField(id) { // nothing says where records lead their timestamps
			at[id] = bounds[id].Start
		}
	}
	gaps := p.gapsBefore(ids, at, p.Undecided(closed), o)
	if err := p.noteRecreated(gaps, bounds, o, log); err != nil {
		return nil, err
	}
	lacking, err := p.incompleteThrough(gaps, bounds, o, log)
	if err != nil {
		return nil, err
	}
	skipped := max(closed, lacking)
	ps := p.newPositions(ids, at, skipped, skipped)
	p.kind().catchUp(ps, closed)
	for i := range ps {
		ps[i].Takeover = &Takeover{Closed: closed, Lacking: stream.None, Removed: lacking, Fate: Recomputed, OpenThrough: stream.None}
		if lacking > closed {
			ps[i].Incomplete = lacking
		}
	}
	return ps, nil
}

// mayTakeOver refuses a change after which nobody can tell which windows of a shard are decided.
func (p Rules) mayTakeOver(other Fingerprint) error {
	if p.Fingerprint.effect(other) < specfields.Shards {
		return nil
	}
	return stream.Stopf("the group's commits were made by another version of this pipeline, which differs in %s; "+
		"partitions would form other shards, and windows would be written twice or not at all: "+
		"run the new version under another name or --group, with --start, or restore the old one",
		strings.Join(p.Fingerprint.Changed(other), ", "))
}

// MayTakeOver returns the error with which a version would refuse the commits of an older one, or nil.
func MayTakeOver(old, next Fingerprint) error { return Rules{Fingerprint: next}.mayTakeOver(old) }

// CheckTakeover checks that this spec can continue from another version's commits. It runs before
// this version joins the group. Otherwise the newest version would get all shards from members
// that work well, and then stop. The error is a Stop if an operator has to act.
func (p Rules) CheckTakeover(ids []stream.Partition, committed map[stream.Partition]Committed, origin Origin, log Log) error {
	var others []stream.Partition
	known := map[stream.Partition]Committed{}
	for _, id := range ids {
		c, ok := committed[id]
		if !ok || c.Offset < 0 {
			continue
		}
		known[id] = c
		if k, err := DecodeCheckpoint(c.Metadata, c.Offset); err == nil && k.Fingerprint != p.Fingerprint {
			others = append(others, id)
		}
	}
	if len(others) == 0 {
		return nil
	}
	_, err := p.Locate(others, known, origin, log)
	return err
}

// takeOver turns positions that another version committed into positions of this one. If the
// windows may have other records now, the offset from which the other version would read again
// is of no use, and the log is asked.
func (p Rules) takeOver(positions []Position, closed map[string]int64, bounds map[stream.Partition]Bounds, o Origin, log Log) error {
	again := map[string][]*Position{} // by shard
	otherTimes := map[stream.Partition]bool{}
	for i := range positions {
		pos := &positions[i]
		before, changed := pos.Checkpoint.Fingerprint, pos.Checkpoint.changed(p.Fingerprint, p.Settings)
		effect := p.Fingerprint.effect(before)
		if effect == specfields.Times && p.keepsTimes(pos.Partition, &pos.Checkpoint) {
			effect = specfields.Records // its windows may be shared with the source that has changed
		}
		if p.otherZoneData(&pos.Checkpoint) {
			changed = append(changed, zoneData)
			effect = max(effect, specfields.Records)
		}
		if len(changed) == 0 {
			continue
		}
		shard := p.Shard(pos.Partition)
		pos.Takeover = &Takeover{Changed: changed, Closed: closed[shard], Lacking: stream.None, OpenThrough: stream.None}
		if largest := pos.Checkpoint.Largest; largest != stream.None && p.LastEnd(p.Pane(largest)) > closed[shard] {
			pos.Takeover.OpenThrough = p.LastEnd(p.Pane(largest))
		}
		if pos.NoSnapshot != "" {
			pos.Takeover.Fate = Recomputed
		}
		switch {
		case !p.Snapshots: // short windows are computed again after any change of their text
		case pos.change == SameRows:
			effect = specfields.Results
		default:
			effect = max(effect, specfields.Records)
		}
		pos.Checkpoint.Fingerprint = p.Fingerprint
		switch effect {
		case specfields.Times:
			pos.Checkpoint.Largest, pos.Checkpoint.Delay = stream.None, 0 // they are of other event times
			pos.Checkpoint.HistoryAge, pos.Checkpoint.Leads, otherTimes[pos.Partition] = 0, nil, true
			fallthrough
		case specfields.Records:
			again[shard] = append(again[shard], pos)
		}
	}
	if !p.kind().followsFromCommittedThrough() { // LookBack knows where they begin
		return nil
	}
	for _, shard := range slices.Sorted(maps.Keys(again)) {
		if err := p.lookBack(again[shard], closed[shard], otherTimes, bounds, o, log); err != nil {
			return err
		}
	}
	p.shareSkips(positions)
	return nil
}

// shareSkips makes all positions of a shard skip the windows that one of them skips. Those that this version has
// committed already do not look back themselves, and their checkpoints would show these windows as written.
func (p Rules) shareSkips(positions []Position) {
	skipped := map[string]int64{} // by shard
	for i := range positions {
		raise(skipped, p.Shard(positions[i].Partition), positions[i].Incomplete)
	}
	for i := range positions {
		positions[i].skipThrough(skipped[p.Shard(positions[i].Partition)])
	}
}

// lookBack makes the positions of one shard start at the first record that may be in a window
// which ends after closed, the committed-through time. If retention has removed that record, and the change
// allows it, they continue from where they are.
func (p Rules) lookBack(positions []*Position, closed int64, otherTimes map[stream.Partition]bool, bounds map[stream.Partition]Bounds, o Origin, log Log) error {
	ids := partitionsOf(positions)
	at, wanted := startOffsets(ids, bounds), int64(stream.None)
	if closed != stream.None {
		var err error
		wanted = p.Undecided(closed)
		if at, err = p.searchEventTime(ids, wanted, bounds, log); err != nil {
			return err
		}
		p.includeLeads(positions, at, wanted, otherTimes, bounds)
	}
	lacking, err := p.incompleteThrough(gapsOf(positions, at, wanted), bounds, o, log)
	if err != nil {
		return err
	}
	change, snapshotsOnly := SameRows, false
	for _, pos := range positions {
		change = max(change, pos.change)
		snapshotsOnly = snapshotsOnly || p.shortRetention(o, pos.Topic) > 0 || pos.Snapshot != nil && pos.replayWithoutSnapshot < bounds[pos.Partition].Start
	}
	if lacking > closed && change.KeepsWindows(o.KeepOpen) && !slices.ContainsFunc(positions, func(pos *Position) bool { return pos.missesRecords }) {
		for _, pos := range positions {
			pos.Takeover.Fate = pos.change.FateIfContinued()
			p.keepStart(pos, closed)
		}
		return nil
	}
	for _, pos := range positions {
		pos.Takeover.Fate, pos.Takeover.OtherSessions = Recomputed, movesOpenSessions(pos)
		pos.dropSnapshot()
		p.kind().lookBack(&pos.Checkpoint, closed, otherTimes[pos.Partition])
		pos.Checkpoint.moveReplay(min(at[pos.Partition], pos.Offset), bounds[pos.Partition].End.Asked)
		switch {
		case lacking <= closed:
		case snapshotsOnly && !o.AcceptOffsets: // the old version can go on, and this one would lose a long window
			return p.lostByChange(pos, change)
		case p.Kind == spec.KindSessions: // nothing shows which of them had earlier records
			pos.Takeover.Lacking = lacking
		default:
			pos.skipThrough(lacking)
		}
	}
	return nil
}

// dropSnapshot makes a position one that reads the records of its open windows again.
func (pos *Position) dropSnapshot() {
	if pos.Snapshot != nil {
		pos.Snapshot, pos.Lacks, pos.Checkpoint.Replay = nil, Lacks{}, pos.replayWithoutSnapshot
	}
}

// shortLog is how many records of a shard are read again for the sake of those that a Strict
// release refused.
const shortLog = 100_000

// includeLeads lowers the offsets that earliest gave for t to the records that lead their timestamps.
// If the checkpoints do not say where these are, whole logs are read, unless they are too long. After a
// Strict release that is a courtesy: the search finds all that it accepted, and the rest was counted as bad.
func (p Rules) includeLeads(positions []*Position, at map[stream.Partition]int64, t int64, otherTimes map[stream.Partition]bool, bounds map[stream.Partition]Bounds) {
	var unknown []*Position
	records, most := int64(0), min(shortLog, p.MaxReplay)
	for _, pos := range positions {
		id := pos.Partition
		at[id] = max(min(at[id], pos.Checkpoint.Leads.firstOffset(t), pos.Offset), bounds[id].Start)
		records += pos.Offset - at[id]
		if p.hasTimeField(id) && (otherTimes[id] || pos.Checkpoint.Strict) {
			unknown, records = append(unknown, pos), records+at[id]-bounds[id].Start
		}
		if otherTimes[id] {
			most = p.MaxReplay
		}
	}
	for _, pos := range unknown {
		if id := pos.Partition; records <= most {
			at[id] = bounds[id].Start
		} else if otherTimes[id] && at[id] > bounds[id].Start {
			pos.Takeover.ByTimestamps = true
		}
	}
}

// moveReplay makes r the first offset that is read again. How records before the old position were
// decided is not known any more. Their times are compared with the oldest tick that is kept, or
// with the clock if there is none. A schema id that the registry does not know now is assumed to
// have been unknown when its records were first read.
func (c *Checkpoint) moveReplay(r, now int64) {
	if r < c.Replay {
		c.Forgotten = max(c.Forgotten, c.Replay-1)
	}
	c.Replay = r
	if len(c.Ticks) == 0 {
		c.Ticks = []Tick{{From: r, Minute: stream.Windows{Size: Minute, Advance: Minute}.Ceil(now) / Minute}}
		return
	}
	c.Ticks[0].From = min(c.Ticks[0].From, r)
}
