package checkpoint

import (
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file continues from offsets behind which records are missing: another program committed
// them, or retention has removed records that open windows need. Only --accept-offsets allows
// that. The pipeline then begins with the next whole window.

// skipIncomplete makes the shards of such positions skip the windows that would lack records.
func (p Rules) skipIncomplete(positions []Position, bounds map[stream.Partition]Bounds, o Origin, log Log) error {
	cut := map[string]map[stream.Partition]int64{} // where partitions continue, by shard
	for _, pos := range positions {
		if !pos.cut {
			continue
		}
		shard := p.Shard(pos.Partition)
		if cut[shard] == nil {
			cut[shard] = map[stream.Partition]int64{}
		}
		cut[shard][pos.Partition] = pos.Checkpoint.Replay
	}
	for _, shard := range slices.Sorted(maps.Keys(cut)) {
		through, err := p.startedBefore(cut[shard], bounds, o, log)
		if err != nil {
			return err
		}
		for i := range positions {
			pos := &positions[i]
			if pos.cut && p.Shard(pos.Partition) == shard && through > pos.Checkpoint.Closed {
				pos.Incomplete, pos.Checkpoint.Closed, pos.Checkpoint.Skipped = through, through, through
			}
		}
	}
	return nil
}

// startedBefore gives the end of the last window that may have records before these offsets. The
// log tells the first offset of a time, but not the time of an offset. So this searches for the
// first boundary of windows at which no partition has an earlier record. The clock bounds the
// search: a record ahead of it must not cause windows up to there to be skipped.
func (p Rules) startedBefore(at map[stream.Partition]int64, bounds map[stream.Partition]Bounds, o Origin, log Log) (int64, error) {
	var ids []stream.Partition
	last := int64(0)
	for id := range at {
		if at[id] > 0 {
			ids, last = append(ids, id), max(last, p.Ceil(o.latestClock(bounds[id])))
		}
	}
	if len(ids) == 0 {
		return stream.None, nil
	}
	trimmed, err := p.trimmed(ids, at, bounds, o, log)
	if err != nil {
		return stream.None, err
	}
	low, high := p.Ceil(0), p.FirstEnd(p.Ceil(last)) // boundaries
	for low < high {
		middle := p.Pane(low + (high-low)/2)
		found, err := log.AtTime(ids, middle)
		if err != nil {
			return stream.None, err
		}
		if earlier(found, at) {
			low = p.FirstEnd(middle)
		} else {
			high = middle
		}
	}
	boundary := low
	end := max(trimmed, p.Lacking(boundary))
	for _, id := range ids {
		clock := o.latestClock(bounds[id])
		switch b := bounds[id]; {
		case at[id] == b.Start && b.Start == b.End.High: // what was there can be as new as the clock
			end = max(end, p.Lacking(clock))
		case p.timed(id):
			end = max(end, p.Lacking(p.unreadThrough(id, boundary, clock)))
		}
	}
	return end, nil
}

// earlier reports whether one of the found offsets lies before its partition's in at.
func earlier(found map[stream.Partition]TimedOffset, at map[stream.Partition]int64) bool {
	for id, f := range found {
		if f.Offset < at[id] {
			return true
		}
	}
	return false
}
