package checkpoint

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/carry"
)

// This file finds the series state, or carry, with which each shard continues. A shard is the set of partitions that
// are aggregated together, and a series is the samples of one counter or gauge. The carry has the last sample of each
// series before the open windows, in a table with a column for each field or argument that is followed through time.
// Reading the source again cannot rebuild it, so it is stored in the state topic, as a chain: a base with all series,
// followed by deltas. A series without a stored sample takes its next one as the baseline from which growth is counted.
//
// Each checkpoint points to the carry as of its own committed-through time, up to which windows are final. The offsets
// of a shard can be split over several transactions, so the checkpoint with the latest of these times counts. If
// partition 0 has committed 12:05 and partition 1 still has 12:04, both continue with the carry of 12:05.
//
// Times are event times in nanoseconds, and None is less than every real time.

// CarrySection returns the content of SectionCarry: the mark, the pointer to the chain, and firstSampleTime unless it
// is None. That time is carry.Table.First. It is stored here because a backfill needs it too.
func CarrySection(mark CarryMark, pointer state.Pointer, firstSampleTime int64) string {
	b := binary.BigEndian.AppendUint32(nil, uint32(mark))
	b = pointer.Append(b)
	if firstSampleTime != stream.None {
		b = binary.BigEndian.AppendUint64(b, uint64(firstSampleTime))
	}
	return string(b)
}

// Carried returns the mark of the spec that stored a checkpoint, and where its carry is in the state topic. Both are
// zero if that spec has no carry.
func (c *Checkpoint) Carried() (CarryMark, state.Pointer) {
	b := []byte(c.Sections[SectionCarry])
	if len(b) < wordSize {
		return 0, state.Pointer{}
	}
	return CarryMark(binary.BigEndian.Uint32(b)), state.PointerOf(b[wordSize:])
}

// FirstSample returns the time from which on the shard has seen all samples of counters. It tells a counter that is
// really new from one that is only seen for the first time. It is None if there was no sample, or if no result depends
// on it.
func (c *Checkpoint) FirstSample() int64 {
	const at = wordSize + state.PointerSize
	b := []byte(c.Sections[SectionCarry])
	if len(b) < at+8 {
		return stream.None
	}
	return int64(binary.BigEndian.Uint64(b[at:]))
}

// CarryRules are what Locate has to know about the carry of a plan. They are zero if it has none.
type CarryRules struct {
	Mark   CarryMark
	LeadIn LeadIn
	// Continues returns the plan's columns that continue a stored one. otherFields says that the version which stored it
	// may have taken other fields, and moves says where the sources of that version are in this one.
	Continues func(stored carry.Column, otherFields bool, moves Moves) []carry.Continuation
	// Baselines returns the names of the results whose arguments have no samples in a table.
	Baselines func(*carry.Table) []string
	// MayAddFields reports whether operations may follow a field of a topic that has no samples in a table. otherFields is
	// as for Continues.
	MayAddFields func(topic string, t *carry.Table, otherFields bool) bool
}

// Carry is where the series of a shard continue. All positions of the shard share one.
type Carry struct {
	// CommittedThrough is the committed-through time as of which Table has the last samples, or None.
	CommittedThrough int64
	Table            *carry.Table
	// Chain says where Table is in the state topic. It is zero if no stored carry continues.
	Chain state.Chain
	// Rewrite says that the next commit has to write a new base, and cannot add a delta to Chain.
	Rewrite bool
	// Baselines says why the series begin with baselines although the shard has written windows. Otherwise it is "".
	Baselines string

	// change is the difference from the version that stored the carry, and moves says where its sources are now.
	change Difference
	moves  Moves
	// staleColumns are the columns that do not continue, because the open windows will not bring their samples up to
	// date (see Lacks.Columns).
	staleColumns []carry.Name
	// firstSampleTime is the FirstSample of the checkpoint. If columns are stale, it is at least the time from which on
	// they get all samples again.
	firstSampleTime int64
}

// These are the values of Carry.Baselines. Messages show them after "because".
const (
	otherSeries    = "the spec has changed"
	windowsSkipped = "windows are skipped"
	noCommits      = "the group has no offsets"
	lostCarry      = "the state topic has lost their last samples"
)

// CarryAfter returns a carry without samples, for the windows that end after committedThrough. firstSampleTime is as in
// Checkpoint.FirstSample.
func CarryAfter(committedThrough, firstSampleTime int64) *Carry {
	c := &Carry{CommittedThrough: committedThrough, Table: carry.New()}
	c.restoreFirstSample(firstSampleTime)
	return c
}

// restoreFirstSample tells the table since when all samples of counters were seen. The time counts as committed, so an
// aborted commit does not take it back.
func (c *Carry) restoreFirstSample(t int64) {
	c.Table.Begin(t) // This sets the time provisionally, and Keep makes it permanent.
	c.Table.Keep()
}

// locateCarry gives positions the carry of their shards. If log cannot read the state topic, the positions get none,
// and it is only checked that the carries can still be there.
func (r Rules) locateCarry(positions []Position, committed map[stream.Partition]Committed, o Origin, log Log) error {
	if r.Carry.Mark == 0 {
		return nil
	}
	loader, canLoad := log.(state.Loader)
	if !canLoad {
		return r.checkCarry(committed, o)
	}
	last := r.lastCheckpoints(committed)
	changes := r.carryChanges(committed, last)
	moves := r.carryMoves(committed, last)

	byShard := map[string]*Carry{}
	for i := range positions {
		pos := &positions[i]
		shard := r.Shard(pos.Partition)
		if byShard[shard] == nil {
			byShard[shard] = r.carryOf(last[shard], changes[shard], pos, o.KeepOpen)
			byShard[shard].moves = moves[shard]
		}
		pos.Carry = byShard[shard]

		// After skipped windows, the stored samples are no longer the last ones, so the whole shard starts over. With
		// keptStart nothing was skipped: other time zone data has only put the same boundary at a later time.
		skipsWindows := last[shard] != nil && pos.Checkpoint.CommittedThrough > pos.Carry.CommittedThrough && !pos.keptStart
		if skipsWindows {
			*pos.Carry = Carry{CommittedThrough: pos.Checkpoint.CommittedThrough, Table: carry.New(), Baselines: windowsSkipped}
		}
		pos.Carry.noteStaleColumns(pos.Lacks)
	}
	return r.loadCarries(byShard, o.AcceptOffsets, loader)
}

// noteStaleColumns notes the columns for which the snapshot of a partition lacks samples. Windows that end by
// c.CommittedThrough are final, so what they lack does not matter. lacks.Through is the end of the last window that
// lacks samples, and lacks is zero if the partition has no snapshot.
func (c *Carry) noteStaleColumns(lacks Lacks) {
	if lacks.Through <= c.CommittedThrough {
		return
	}
	for _, name := range lacks.Columns {
		if !slices.Contains(c.staleColumns, name) {
			c.staleColumns = append(c.staleColumns, name)
		}
		c.firstSampleTime = max(c.firstSampleTime, lacks.Through)
	}
}

// checkCarry returns a Stop if a carry that is needed lies beyond the end of the state topic, which has then been
// recreated or truncated. It does not load anything. Under --accept-offsets, a lost carry is no error.
func (r Rules) checkCarry(committed map[stream.Partition]Committed, o Origin) error {
	// o.State has the offsets of the state topic, if they are known. A pointer's First is where its chain begins there.
	if o.State == nil || o.AcceptOffsets {
		return nil
	}
	last := r.lastCheckpoints(committed)
	changes := r.carryChanges(committed, last)
	for _, shard := range slices.Sorted(maps.Keys(last)) {
		_, pointer := last[shard].Carried()
		needed := changes[shard].KeepsSeries(o.KeepOpen) && !pointer.IsZero()
		if needed && pointer.First >= o.State.End {
			return carryGone(shard)
		}
	}
	return nil
}

// carryGone returns the Stop for a shard whose carry cannot be loaded.
func carryGone(shard string) error {
	return stream.Stopf("the last samples of the series of %s are gone from the state topic, damaged, or were "+
		"written by a later release. To continue without them, use --accept-offsets once. Each series then "+
		"starts over at its next sample, and the growth before that sample is not counted", shard)
}

// lastCheckpoints returns the checkpoint with the latest carry of each shard for which aggrun has made commits. Of
// equal ones it takes that of the first partition, so that the choice is the same each time.
func (r Rules) lastCheckpoints(committed map[stream.Partition]Committed) map[string]*Checkpoint {
	last := map[string]*Checkpoint{}
	for _, p := range slices.SortedFunc(maps.Keys(committed), stream.Partition.Compare) {
		commit := committed[p]
		shard := r.Shard(p)
		stored, err := DecodeCheckpoint(commit.Metadata, commit.Offset)
		if err != nil || commit.Offset < 0 {
			continue
		}
		if last[shard] == nil || laterCarry(&stored, last[shard]) {
			last[shard] = &stored
		}
	}
	return last
}

// laterCarry reports whether a has a later carry than b. A carry can be written again at the same committed-through
// time, for example so that retention does not remove it. Then the one that was written last counts.
func laterCarry(a, b *Checkpoint) bool {
	_, pointerA := a.Carried()
	_, pointerB := b.Carried()
	// Written is the clock time at which the base of a chain was written.
	return cmp.Or(cmp.Compare(a.CommittedThrough, b.CommittedThrough), cmp.Compare(pointerA.Written, pointerB.Written)) > 0
}

// carryChanges returns, by shard, the difference from the version that stored its last carry. last is the result of
// lastCheckpoints. The sources of a shard share one carry, so the largest of their differences counts. A shard in which
// nothing has changed has no entry, which reads as SameRows.
func (r Rules) carryChanges(
	committed map[stream.Partition]Committed, last map[string]*Checkpoint,
) map[string]Difference {
	changes := map[string]Difference{}
	for p, commit := range committed {
		shard := r.Shard(p)
		stored, err := DecodeCheckpoint(commit.Metadata, commit.Offset)
		if err != nil || last[shard] == nil {
			continue
		}
		lastMark, _ := last[shard].Carried()
		commitMark, _ := stored.Carried()

		// topicsHash covers which topics each source reads, and an Identity has the hashes of the partition's own
		// source. The mark does not cover topics. So under the same mark, a topic can be in a source with other
		// settings now. Only a commit with an Identity can show that, and only one that has the topics of the last
		// carry counts.
		topics := stored.Settings.topicsHash()
		topicsChanged := topics == last[shard].Settings.topicsHash() && topics != r.Settings.topicsHash()
		mayHaveMoved := r.Sources.several() && stored.Identity() != (Identity{}) && topicsChanged

		switch {
		case lastMark == r.Carry.Mark && !mayHaveMoved:
			// Nothing has changed that matters to series.
		case commitMark != lastMark:
			// This commit is not of the version that stored the carry, so it says nothing about that version.
		case lastMark == 0:
			changes[shard] = OtherFrame // That version had no carry, so no series continues.
		default:
			changes[shard] = max(changes[shard], r.changeFrom(p, &stored))
		}
	}
	return changes
}

// carryOf returns the carry that a shard's last checkpoint points to, without its samples. last is nil if aggrun has
// made no commit for the shard. Then pos, which is one of its positions, tells whether windows came before. change is
// the difference from the version that stored last, and keepOpen is --keep-open-windows.
func (r Rules) carryOf(last *Checkpoint, change Difference, pos *Position, keepOpen bool) *Carry {
	c := &Carry{CommittedThrough: stream.None, Table: carry.New(), firstSampleTime: stream.None}
	if last == nil {
		if pos.Takeover != nil { // The shard resumes after the last window in its sink.
			c.Baselines = noCommits
		} else if pos.missesRecords { // Another program has committed the offset.
			c.Baselines = windowsSkipped
		}
		return c
	}

	mark, pointer := last.Carried()
	c.CommittedThrough = last.CommittedThrough
	if change.KeepsSeries(keepOpen) {
		c.Chain.Pointer = pointer
		c.change = change
		c.Rewrite = mark != r.Carry.Mark && !pointer.IsZero() // The chain of another version is not extended.
		c.firstSampleTime = last.FirstSample()
		if pointer.IsZero() { // An upgrade can have set this time before the first samples are stored.
			c.restoreFirstSample(c.firstSampleTime)
		}
	} else if c.CommittedThrough != stream.None {
		c.Baselines = otherSeries
	}
	return c
}

// loadCarries reads the samples of all shards at once, and removes the shards that have none to read from byShard.
// Nothing can replace a carry that is lost, so that is a Stop unless acceptLoss (--accept-offsets) is set.
func (r Rules) loadCarries(byShard map[string]*Carry, acceptLoss bool, loader state.Loader) error {
	maps.DeleteFunc(byShard, func(_ string, c *Carry) bool { return c.Chain.IsZero() })
	if len(byShard) == 0 {
		return nil
	}
	shards := slices.Sorted(maps.Keys(byShard))
	var pointers []state.Pointer
	for _, shard := range shards {
		pointers = append(pointers, byShard[shard].Chain.Pointer)
	}
	found, err := loader.Load(pointers)
	if err != nil {
		return err
	}
	for i, shard := range shards {
		c := byShard[shard]
		restored := r.restoreCarry(c, found[pointers[i]])
		if restored {
			continue
		}
		if !acceptLoss {
			return carryGone(shard)
		}
		c.Rewrite = true
		c.Baselines = lostCarry
	}
	return nil
}

// restoreCarry gives c the samples in links, which are the base and the deltas of its chain. It reports false, and
// leaves c as it is, if there are no links or they cannot be decoded. After a change of the spec, the table gets only
// those columns of this version that continue a stored one and are not stale.
func (r Rules) restoreCarry(c *Carry, links [][]byte) bool {
	isStale := func(own carry.Continuation) bool { return slices.Contains(c.staleColumns, own.Name) }
	otherFields := c.change >= OtherFields
	continues := func(stored carry.Column) []carry.Continuation {
		return slices.DeleteFunc(r.Carry.Continues(stored, otherFields, c.moves), isStale)
	}
	table, extendable, err := carry.Load(links, continues)
	if links == nil || err != nil {
		return false
	}
	c.Table = table
	c.Chain = state.Resume(c.Chain.Pointer, links)
	// A chain can take further deltas only if each stored column is continued by itself, and by nothing else.
	c.Rewrite = c.Rewrite || !extendable

	// The stored first-sample time holds only if this version follows no counter that the other one did not. Otherwise
	// old counters would pass for new ones, so the table finds a new time by itself. With stale columns, the time has
	// been raised already.
	followsSameCounters := !otherFields && r.Carry.Baselines(table) == nil
	if c.staleColumns != nil || followsSameCounters {
		c.restoreFirstSample(c.firstSampleTime)
	}
	return true
}
