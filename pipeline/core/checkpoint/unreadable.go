package checkpoint

import (
	"errors"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file handles records that have counted, and that a replay cannot read again because the registry has lost their
// schema.
//
// Say that a commit at offset 940 replays from offset 900, and that the largest event time is 12:05:40. The schema of
// the records up to offset 920 is deleted. Nobody can read their event times any more, but none was after 12:05:40. So
// --accept-offsets skips the windows up to 12:06, and the replay passes over these records.

// Unreadable is the error for such a record. It wraps a Stop.
type Unreadable struct {
	stream.Partition
	Offset int64
	Schema int32
}

func (u *Unreadable) Error() string { return u.Unwrap().Error() }

func (u *Unreadable) Unwrap() error {
	return stream.StopIn(u.Partition, "the registry no longer knows schema id %d, which is needed to read the record "+
		"at offset %d again for its open window. Restore the schema with this id, or use --accept-offsets once to skip "+
		"the affected windows and continue with the next complete one", u.Schema, u.Offset)
}

// CountedOffsets returns the range of those replayed records of a position whose schemas have to be known, in any
// window size. It is empty if there are none.
func (pos *Position) CountedOffsets() Range {
	counted := Range{From: pos.Offset, To: pos.Offset}
	for _, size := range pos.Sizes() {
		counted.From = min(counted.From, max(size.Checkpoint.Replay, size.Checkpoint.Forgotten+1))
	}
	return counted
}

// NeedsRecord reports whether the replay of a position would stop at a record whose schema the registry does not know.
func (pos *Position) NeedsRecord(u *Unreadable) bool {
	for _, size := range pos.Sizes() {
		refused := Recall(size.Checkpoint.Unknown, size.Checkpoint.Forgotten)
		if size.replays(u.Offset) && !refused.Explains(u.Schema, u.Offset) {
			return true
		}
	}
	return false
}

func (pos *Position) replays(offset int64) bool {
	return pos.Checkpoint.Replay <= offset && offset < pos.Offset
}

// IsAccepted reports whether err is about an unreadable record whose windows Locate now skips.
func (o Origin) IsAccepted(err error) bool {
	met, ok := errors.AsType[*Unreadable](err)
	return ok && o.Unreadable[met.Partition] != nil && o.Unreadable[met.Partition].Offset >= met.Offset
}

// skipUnreadable makes the shards whose replay has unreadable records skip all windows that can hold these.
func (r Rules) skipUnreadable(positions []Position, bounds map[stream.Partition]Bounds, o Origin) {
	skippedThrough := map[string]int64{} // by shard
	for i := range positions {
		pos := &positions[i]
		last := o.Unreadable[pos.Partition]
		ofEarlierTopic := o.Recreated[pos.Topic] != 0 // The origin outlives a topic, whose offsets are then used again.
		if last == nil || ofEarlierTopic || !pos.replays(last.Offset) {
			continue
		}
		if pos.commit != nil && pos.commit.Forgotten >= last.Offset { // The loss is committed, and a session has stayed open.
			continue
		}
		pos.passesUnreadable = true
		pos.Checkpoint.Forgotten = max(pos.Checkpoint.Forgotten, last.Offset) // The replay does not stop for these records.
		latest := pos.Checkpoint.Largest
		if latest == stream.None { // The spec takes the event time from elsewhere now.
			latest = o.latestClock(bounds[pos.Partition])
		}
		raiseTime(skippedThrough, r.Shard(pos.Partition), r.lastEndOf(latest))
	}
	for i := range positions {
		if end, ok := skippedThrough[r.Shard(positions[i].Partition)]; ok {
			positions[i].skipThrough(end)
		}
	}
}
