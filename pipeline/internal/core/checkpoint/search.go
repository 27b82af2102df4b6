package checkpoint

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file asks the log where records of a time begin.

// hasTimeField reports whether a field holds the event time of a partition's records.
func (p Rules) hasTimeField(id stream.Partition) bool { return p.Timed(id.Topic) }

// clocksDiffer is how far apart the clocks of producers and workers may be, ns, and still count
// as right.
const clocksDiffer = int64(5e9)

// Ahead reports whether an event time comes from a producer whose clock is ahead. now is a time
// at which its record was already there.
func Ahead(at, now int64) bool { return at > now+clocksDiffer }

// latestClock is the latest time that a right clock can have shown when the bounds of a partition were
// read.
func (o Origin) latestClock(b Bounds) int64 { return max(o.Now, b.End.Asked) + clocksDiffer }

// startOffsets gives the first offset that the log of each partition still has.
func startOffsets(ids []stream.Partition, bounds map[stream.Partition]Bounds) map[stream.Partition]int64 {
	at := make(map[stream.Partition]int64, len(ids))
	for _, id := range ids {
		at[id] = bounds[id].Start
	}
	return at
}

// searchStart gives the first offsets at or after a time. If a field holds event time, the broker does
// not know it, and the first offsets of the logs are given. Records that were appended after the
// bounds were read can be at or after t, so the answer never exceeds the end in bounds.
func (p Rules) searchStart(ids []stream.Partition, t int64, bounds map[stream.Partition]Bounds, log Log) (map[stream.Partition]int64, error) {
	found, err := log.AtTime(ids, t)
	if err != nil {
		return nil, err
	}
	at := map[stream.Partition]int64{}
	for _, id := range ids {
		at[id] = max(min(found[id].Offset, bounds[id].End.High), bounds[id].Start)
		if p.hasTimeField(id) {
			at[id] = bounds[id].Start
		}
	}
	return at, nil
}

// searchEventTime gives an offset before which no record has an event time at or after t. If a field holds
// event time, this is true of the records that are at most max_future ahead of their timestamps, and
// of those that do not lead them.
func (p Rules) searchEventTime(ids []stream.Partition, t int64, bounds map[stream.Partition]Bounds, log Log) (map[stream.Partition]int64, error) {
	at := map[stream.Partition]int64{}
	for _, timed := range []bool{false, true} {
		since, of := t, []stream.Partition(nil)
		for _, id := range ids {
			if p.hasTimeField(id) == timed {
				of = append(of, id)
			}
		}
		if len(of) == 0 {
			continue
		}
		if timed {
			since -= max(p.MaxFuture, stream.UsualLead) + int64(1e6) // timestamps are compared in ms
		}
		found, err := log.AtTime(of, max(since, 0))
		if err != nil {
			return nil, err
		}
		for _, id := range of {
			at[id] = max(min(found[id].Offset, bounds[id].End.High), bounds[id].Start)
		}
	}
	return at, nil
}
