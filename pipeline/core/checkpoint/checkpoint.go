package checkpoint

import "encoding/binary"

// This file defines the checkpoint. encoding.go has its stored form.
//
// A replay reads records below the committed offset again, to rebuild the open windows. A shard is the set of
// partitions that are aggregated together. Its committed-through time says that all windows which end by then are
// final: they were written, were empty or were skipped.

// Checkpoint is what a commit remembers about a partition beside its offset. It travels in the commit's metadata.
//
// Times and durations are in nanoseconds. None is the smallest int64, so it is less than every real time or offset.
// "The committed offset" is the offset that is committed together with the checkpoint: that of the first record which
// has not been applied. CheckCommit and CheckPosition assert the invariants below.
type Checkpoint struct {
	// Which version of the pipeline made the commit, and for which topic.

	// Fingerprint has the hashes of the parts of the spec that change results.
	Fingerprint Fingerprint
	// Settings has the hashes of the parts that say what is read and where it is written. It is zero in the commits of
	// the first releases, which did not store it.
	Settings Settings
	// Start is a hash of the spec's start, or 0 if it is not known.
	Start StartMark
	// Topic identifies the topic that the offsets belong to, since a recreated topic has the same name. It is 0 if the
	// topic's id is not known.
	Topic TopicMark

	// Which windows are final.

	// CommittedThrough is the committed-through time of the shard. It is an event time, or
	// None if no window is final yet. The offsets of a shard can be split over several transactions, so its
	// partitions can have different values, of which the largest counts.
	CommittedThrough int64
	// Skipped is the skipped-through time, an event time. The windows that end at or before it are not written from
	// this partition's records, because they lack earlier ones, for example from before the start. It is None if no
	// window was skipped.
	//
	// Invariant: Skipped <= CommittedThrough, because a skipped window is final, except in the lead-in of a carry (leadin.go).
	Skipped int64

	// Where a replay begins, and what it needs to repeat the decisions of the first reading.

	// Replay is the offset of the first record that an open window needs, or the committed offset if there is no such
	// record. The manual calls it replay_from. In a commit, it says where to read without a snapshot.
	//
	// Invariant: 0 <= Replay <= the committed offset.
	Replay int64
	// Ticks are the clock readings against which max_future was checked, from the first record that a replay reads.
	// That record is before Replay if the source is deduplicated.
	//
	// Deduplication also adds ticks for records that wait for their spans, so a From can be beyond the committed
	// offset. Earlier releases could then add a tick with a lower From, once unique was removed. Their commits are
	// still read, and the last tick whose From is at or before an offset is in force there.
	//
	// Invariant: from each tick to the next, Minute rises. From does not fall in the ticks that this release adds.
	// Invariant: if Replay is below the committed offset, there is a tick with From <= Replay.
	Ticks []Tick
	// Unknown lists the schema ids for which a replay has to refuse records, because the registry did not know them
	// at the first reading. If there were too many, it has those that were refused last.
	//
	// Invariant: it has at most maxUnknown entries, in ascending order of Schema.
	// Invariant: each Last is below the committed offset.
	Unknown []Unknown
	// Forgotten is the last offset that may have been refused for a schema id which Unknown does not list, or None.
	// It is set when Unknown has no room, when a takeover moves Replay back to records of which nothing is known, and
	// when the windows of records that have lost their schema are skipped.
	//
	// Invariant: Forgotten is below the committed offset.
	Forgotten int64

	// What is known about the event times of the partition's records.

	// Largest is the largest event time that was read, or None before the first record. It can be before
	// CommittedThrough, if the partition is quiet, and ahead of the clock, if a producer's clock is fast.
	Largest int64
	// Delay is a duration: how long after their event time the records usually arrive.
	//
	// Invariant: Delay is a whole number of seconds, and is not negative.
	Delay int64
	// HistoryAge is a duration: how old Largest was when its record arrived. It is set only while old history is being
	// written to the topic, and is 0 otherwise.
	//
	// Invariant: HistoryAge is a whole number of seconds, and is not negative. It is 0 if Largest is None.
	HistoryAge int64
	// Leads says where the records are whose event time is ahead of their timestamp, which a search by time can miss.
	//
	// Invariant: it has at most maxLeads entries. From each to the next, Largest rises and From does not fall.
	// Invariant: each From is below the committed offset.
	Leads Leads
	// Strict is set if the commit was made by an early release, which refused records that were more than max_future
	// ahead of their timestamps, and kept no Leads.
	Strict bool

	// What only some pipelines store.

	// Sections holds encoded parts, which methods such as Snapshot, Written and Rollups decode.
	//
	// Invariant: a snapshot ends at or before the committed offset.
	// Invariant: in a commit, Written().Through <= CommittedThrough. It can be after Skipped, because it is a value of
	// the whole shard, and a partition that has joined later skips nothing itself.
	// Invariant: the windows that wait for a revision end at or before CommittedThrough.
	// Invariant: each of Rollups() is a checkpoint of the same offset and Topic, without rollups of its own.
	Sections Sections
}

// TopicMark is a hash of a topic's id. It tells the topic from others that had its name before or will have it later.
// 0 means that the id is not known.
type TopicMark uint32

// MarkOf returns the TopicMark of a topic's id.
func MarkOf(id [16]byte) TopicMark {
	var mark TopicMark
	for i := 0; i < len(id); i += 4 {
		mark ^= TopicMark(binary.BigEndian.Uint32(id[i:]))
	}
	return mark
}

// Tick is a reading of the clock, rounded up to a whole minute. A record is refused if its event time is more than
// max_future after the tick that is in force at its offset. A replay uses the stored ticks instead of its own clock,
// so it refuses the same records.
type Tick struct {
	From   int64 // the offset from which the tick is in force, until the From of the next tick
	Minute int64 // the clock time, in minutes since the epoch
}

// Minute is the unit of Tick.Minute, in nanoseconds.
const Minute = int64(60e9)

// TicksFrom returns the ticks that are in force at an offset or later. The result shares its memory with ticks.
func TicksFrom(ticks []Tick, offset int64) []Tick {
	first := 0
	for first+1 < len(ticks) && ticks[first+1].From <= offset {
		first++
	}
	return ticks[first:]
}

// Unknown is a schema id that the registry did not know.
type Unknown struct {
	Schema int32 // the id
	Last   int64 // the offset of the last record that was refused for it
}

// maxUnknown limits the length of Checkpoint.Unknown, so that bad records cannot fill the metadata.
const maxUnknown = 32
