package checkpoint

import (
	"cmp"
	"encoding/binary"
	"hash/crc32"
	"maps"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
)

// This file remembers from which window on everything that decides the values of a shard has been as it is now. That is
// the spec, the rows of its lookup tables, and the topics of the shard, which is the set of partitions that are
// aggregated together. Only an audit asks, because a worker's result does not say how it was computed.
//
// Say that sum(v) became sum(amount) when the days up to Tuesday were final. If Monday is computed again and differs, the
// stored result may be the right one. If Thursday differs, records have been added.
//
// The Basis does not serve, because revisions continue across a change of the aggregates. Earlier releases leave this
// section out of their commits, and whatever is not known counts as a change. Times are in nanoseconds.

// Unchanged is the content of SectionUnchanged.
type Unchanged struct {
	// Since is an event time, or None. The windows that end by then may have been computed in another way.
	Since int64
	// Topics is the CommittedTopics.Hash of the shard, or 0 until the engine has seen the commits of a topic.
	Topics uint32
	// Ahead has the event times of the rows that max_future has rejected. Once such a time has passed, nothing else
	// shows that the row must not count.
	Ahead warned.Ranges
}

const (
	// mixedTopics is the Topics of a shard whose checkpoints disagree. No set of topics has this hash.
	mixedTopics = 1
	// mostAhead limits the length of Unchanged.Ahead. Further ranges are joined with their nearest neighbours.
	mostAhead = 4
)

// Hash returns a hash of the names of the topics, or 0 if there are none.
func (t CommittedTopics) Hash() uint32 {
	if len(t) == 0 {
		return 0
	}
	names := strings.Join(slices.Sorted(maps.Keys(t)), " ")
	return max(crc32.ChecksumIEEE([]byte(names)), mixedTopics+1)
}

// NeverChanged returns the Unchanged of a shard that has written all windows in the same way.
func NeverChanged() Unchanged { return Unchanged{Since: stream.None} }

// ChangeThrough notes that the windows up to an event time may have been computed in another way.
func (u *Unchanged) ChangeThrough(through int64) { u.Since = max(u.Since, through) }

// AddAhead notes a range of times that max_future has rejected.
func (u *Unchanged) AddAhead(r warned.Range) {
	ahead := slices.Clone(u.Ahead) // Copies of u share their ranges.
	ahead.Add(warned.Range{Warning: stream.FutureRecords, From: r.From, To: r.To, Offset: warned.NotReplayed}, 0)
	u.Ahead = ahead.Limited(mostAhead)
}

// Merge adds what another checkpoint of the same shard knows. They can differ, because the offsets of a large shard are
// split over several commits.
func (u *Unchanged) Merge(other Unchanged) {
	u.ChangeThrough(other.Since)
	if u.Topics != 0 && other.Topics != 0 && u.Topics != other.Topics {
		u.Topics = mixedTopics
	}
	u.Topics = cmp.Or(u.Topics, other.Topics)
	for _, r := range other.Ahead {
		u.AddAhead(r)
	}
}

// Section returns the encoding of u. In most pipelines, that is only the hash of the topics.
func (u Unchanged) Section() string {
	b := binary.BigEndian.AppendUint32(nil, u.Topics)
	if u.Since == stream.None && len(u.Ahead) == 0 {
		return string(b)
	}
	b = binary.AppendVarint(b, u.Since)
	return string(b) + u.Ahead.Encode()
}

// Unchanged returns the content of SectionUnchanged, and whether the checkpoint has it.
func (c *Checkpoint) Unchanged() (u Unchanged, isKnown bool) {
	r := reader{state.NewReader([]byte(c.Sections[SectionUnchanged]))}
	u = NeverChanged()
	u.Topics = r.word()
	hasRanges := true
	if r.Left() > 0 {
		u.Since = r.Int()
		u.Ahead, hasRanges = warned.Decode(string(r.Bytes(r.Left())))
	}
	if r.Err() != nil || !hasRanges {
		return NeverChanged(), false
	}
	return u, true
}

// locateUnchanged gives each position the section with which it continues. The engine merges those of a shard, and
// notices when its topics change. committedThrough has the time of each shard with commits.
func (r Rules) locateUnchanged(positions []Position, committedThrough map[string]int64, o Origin) {
	for i := range positions {
		pos := &positions[i]
		through := pos.Checkpoint.CommittedThrough
		ofShard, shardHasCommits := committedThrough[r.Shard(pos.Partition)]
		if shardHasCommits {
			through = max(through, ofShard)
		} else {
			_, inSink := r.historyOfSink(pos.Partition, o) // Another version may have left these results.
			through = max(through, inSink)
		}
		if pos.Snapshot != nil { // The open windows continue from what the version of the commit has computed.
			through = max(through, r.lastEndOf(pos.Checkpoint.Largest))
		}

		u := NeverChanged()
		beginsAfterWindows := !shardHasCommits && through != stream.None
		switch {
		case pos.commit != nil:
			u = r.unchangedAfter(pos.Partition, &pos.commit.Checkpoint, through)
		case pos.Committed || pos.Anew || beginsAfterWindows:
			u.ChangeThrough(through)
		}
		pos.Checkpoint.Sections[SectionUnchanged] = u.Section()
	}
}

// Unchanged returns what is known of the windows that the live pipeline has written for the partitions of a shard, as
// seen from this version. live has the checkpoints of that pipeline.
func (r Rules) Unchanged(partitions []stream.Partition, live map[stream.Partition]Checkpoint) Unchanged {
	u := NeverChanged()
	topics := CommittedTopics{}
	committed := CommittedTopics{}
	for _, p := range partitions {
		topics[p.Topic] = true
		if stored, ok := live[p]; ok {
			committed[p.Topic] = true
			u.Merge(r.unchangedAfter(p, &stored, warned.Farthest))
		}
	}
	if len(committed) < len(topics) || u.Topics != 0 && u.Topics != topics.Hash() {
		u.ChangeThrough(warned.Farthest)
	}
	return u
}

// unchangedAfter returns the Unchanged of a partition once this version has taken over a stored checkpoint. The version of
// that checkpoint has had a part in the windows that end by through.
func (r Rules) unchangedAfter(p stream.Partition, stored *Checkpoint, through int64) Unchanged {
	u, isKnown := stored.Unchanged()
	if !isKnown || r.computesOtherwise(p, stored, through) {
		u.ChangeThrough(through)
	}
	return u
}

// computesOtherwise reports whether this version may give other values than the one that has stored a checkpoint, in
// the windows that end by through. Another sink counts too, because the results would then be stored twice.
func (r Rules) computesOtherwise(p stream.Partition, stored *Checkpoint, through int64) bool {
	hasOtherValues := func(hash string) bool {
		switch hash {
		case specfields.HashErrors, specfields.HashLimits:
			return false
		case specfields.HashTopics:
			return r.Sources.several() // The topic may have moved to a source with other settings.
		case specfields.HashTables: // A row for a later date, or a column that the spec does not read, changes nothing.
			return hasUndated(r.editedTables(p.Topic, stored)) || len(r.backdatedTables(p.Topic, stored, through)) > 0
		}
		return true
	}
	return r.otherZoneData(stored) || slices.ContainsFunc(stored.changedHashes(r.Fingerprint, r.Settings), hasOtherValues)
}

// withoutUnchanged returns a checkpoint without its SectionUnchanged, for a commit that would otherwise be too long.
func (c Checkpoint) withoutUnchanged() Checkpoint {
	c.Sections[SectionUnchanged] = ""
	return c
}
