package checkpoint

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file tells from the group's commits when a run under --until-end is done. A worker with nothing left to do waits
// for that, since it may still get shards that another member gives up or has not read as far.
//
// A shard is the set of partitions that are aggregated together. Its committed-through time (Checkpoint.CommittedThrough) says
// that all windows which end by then are final. A window closes when the watermark, which is how far event time has
// come, has passed its end by the grace period. The stop of a partition is the offset at which its log ended when the
// run started. Times are in nanoseconds, and None is less than every real time.

// shardAtEnd is what the commits of a shard say once all its partitions have reached their stops.
type shardAtEnd struct {
	committedThrough int64 // the latest committed-through time in the commits, or None
	watermark        int64 // the event time that its watermark must have reached, or None if it has read no record
	owesResults      bool  // an open window has records, and will be written
	aheadOfClock     bool  // a record is ahead of the clock, which keeps --close-open from closing any window
	followsStage     bool  // a first stage decides which windows close, so its own records do not show that
	readsOn          bool  // its owner has read beyond a stop, so it does not end where this run does
}

// Reached reports whether the group has committed every record that was there at the start, and every window that
// these records close. Under closeOpen, which is --close-open, the remaining results must be committed too.
//
// Offsets alone do not show that, because a commit with too many results leaves some windows for the next one.
func (r Rules) Reached(o Origin, committed map[stream.Partition]Committed, closeOpen bool) bool {
	shards := map[string]shardAtEnd{}
	for p, stop := range o.Stops {
		c, ok := committed[p]
		k, err := DecodeCheckpoint(c.Metadata, c.Offset)
		// Records that wait for a span to be declared stay uncommitted. Front is the offset up to which they were
		// looked at, and is 0 for other kinds of windows.
		beforeStop := c.Offset < stop && k.Spans().Front < stop
		if !ok || c.ofEarlierTopic() || beforeStop {
			return false
		}
		if !r.kind().followsFromCommittedThrough() {
			continue // Another topic declares the windows, so the commits cannot show which there are.
		}
		if err != nil || k.Fingerprint != r.Fingerprint {
			continue // The commit is of another program or another version. The owner of the shard takes it over.
		}

		name := r.Shard(p)
		shard, seen := shards[name]
		if !seen {
			shard = shardAtEnd{committedThrough: stream.None, watermark: stream.None}
		}
		shard.committedThrough = max(shard.committedThrough, k.CommittedThrough)
		// A partition is idle at its stop, so it does not hold back the others.
		shard.watermark = max(shard.watermark, k.leastWatermark(o.Now))
		if OwesResults(r.Windows, &k, c.Offset) {
			shard.owesResults = true
		}
		if slices.Contains(o.FollowedSinks, p.Topic) {
			shard.followsStage = true
		}
		if Ahead(k.Largest, o.Now) {
			shard.aheadOfClock = true
		}
		// A stop lies before any open transaction, so a partition can begin beyond it. Then it has read nothing, and
		// has no largest event time.
		if c.Offset > stop && k.Largest != stream.None {
			shard.readsOn = true
		}
		shards[name] = shard
	}

	for _, shard := range shards {
		if shard.readsOn || shard.followsStage {
			continue // Its windows are not waited for.
		}
		if closeOpen && shard.owesResults && !shard.aheadOfClock {
			return false
		}
		if shard.watermark == stream.None {
			continue
		}
		lastClosedEnd := r.Pane(shard.watermark - r.Grace) // Pane rounds down to a window boundary.
		if shard.committedThrough < lastClosedEnd {
			return false
		}
	}
	return true
}

// leastWatermark returns a lower bound of the watermark that a partition has at the clock time now, once it is read to
// its end. That is its largest event time, but no more than the clock minus the usual delay of its records.
//
// The clock of the partition's owner may be behind ours, so the result allows clocksDiffer (5 s) for that. If we
// expected more windows of that worker than it closes, two workers could wait for each other forever.
func (c *Checkpoint) leastWatermark(now int64) int64 { return min(c.Largest, now-c.Delay-clocksDiffer) }
