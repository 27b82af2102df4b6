package cluster

import (
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file works around a wrong answer of Kafka. It looks a time up in the first segment whose largest timestamp is
// late enough, and only there. DeleteRecords leaves whole segments before the start of the log until the next check of
// retention, up to 5 minutes later. Meanwhile Kafka says that there is no record at or after an early time.

// behindDeleted corrects the answers for partitions that were said to have no record at or after some times, ms.
// ends has where their logs end. A corrected answer is the start of the log, with a timestamp that no deleted
// segment reaches.
func (l Logs) behindDeleted(ms map[stream.Partition]int64, ends map[stream.Partition]listed) (map[stream.Partition]listed, error) {
	ids := slices.Collect(maps.Keys(ends))
	starts, err := l.list(ids, readUncommitted, atStart)
	if err != nil {
		return nil, err
	}
	ids = slices.DeleteFunc(ids, func(id stream.Partition) bool { return starts[id].offset == 0 || starts[id].offset >= ends[id].offset })
	first, err := l.list(ids, readUncommitted, 0)
	if err != nil {
		return nil, err
	}
	ids = slices.DeleteFunc(ids, func(id stream.Partition) bool { return first[id].offset >= 0 })
	newest, err := l.Newest(ids)
	if err != nil {
		return nil, err
	}
	corrected, left := map[stream.Partition]listed{}, map[stream.Partition]interval{}
	for _, id := range ids {
		switch last := newest[id]; {
		case last == stream.None:
			corrected[id] = listed{offset: starts[id].offset, timestamp: -1}
		case last/1e6 >= ms[id]:
			corrected[id], left[id] = listed{offset: starts[id].offset, timestamp: last / 1e6}, interval{ms[id], last / 1e6}
		}
	}
	return corrected, l.searchFirst(left, corrected)
}

// interval is a range of timestamps, ms.
type interval struct{ low, high int64 }

// searchFirst lowers the timestamps in first to those of the earliest answers. A partition has no answer at the low
// end of its interval.
func (l Logs) searchFirst(left map[stream.Partition]interval, first map[stream.Partition]listed) error {
	for {
		at := map[stream.Partition]int64{}
		for id, i := range left {
			if i.low+1 < i.high {
				at[id] = i.low + (i.high-i.low)/2
			}
		}
		found := l.client.offsets(l.ctx, readUncommitted, at)
		if err := failed(found); err != nil || len(at) == 0 {
			return err
		}
		for id, o := range found {
			if o.offset < 0 {
				left[id] = interval{at[id], left[id].high}
			} else {
				left[id], first[id] = interval{left[id].low, at[id]}, listed{offset: first[id].offset, timestamp: o.timestamp}
			}
		}
	}
}
