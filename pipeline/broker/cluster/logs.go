package cluster

import (
	"context"
	"errors"
	"maps"
	"math"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kerr"
)

// Logs answers the planner's questions about partitions from the brokers. It implements checkpoint.Log.
type Logs struct {
	ctx    context.Context
	client *Client
	clock  Clock
}

// Logs returns the logs of partitions, to be asked until ctx ends.
func (c *Client) Logs(ctx context.Context, clock Clock) Logs { return Logs{ctx, c, clock} }

// Bounds returns the parts of logs from which windows can be computed. That is less than a compacted log has.
func (l Logs) Bounds(ids []stream.Partition) (map[stream.Partition]checkpoint.Bounds, error) {
	bounds, err := l.Stored(ids)
	if err != nil {
		return nil, err
	}
	return bounds, l.trust(bounds)
}

// Stored returns what logs have, compacted or not. It asks for the ends first and for the starts after, so that no start lies beyond
// its end.
func (l Logs) Stored(ids []stream.Partition) (map[stream.Partition]checkpoint.Bounds, error) {
	ends, err := l.Ends(ids)
	if err != nil {
		return nil, err
	}
	starts, err := l.list(ids, readUncommitted, atStart)
	if err != nil {
		return nil, err
	}
	bounds := map[stream.Partition]checkpoint.Bounds{}
	for _, id := range ids {
		bounds[id] = checkpoint.Bounds{Start: starts[id].offset, End: ends[id]}
	}
	return bounds, nil
}

// Ends returns where partitions end, for readers of committed data and for readers of
// all data.
func (l Logs) Ends(ids []stream.Partition) (map[stream.Partition]stream.End, error) {
	asked := l.clock.Now()
	stable, err := l.list(ids, readCommitted, atEnd)
	if err != nil {
		return nil, err
	}
	high, err := l.list(ids, readUncommitted, atEnd)
	if err != nil {
		return nil, err
	}
	ends := map[stream.Partition]stream.End{}
	for _, id := range ids {
		ends[id] = stream.End{Stable: stable[id].offset, High: high[id].offset, Asked: asked}
	}
	return ends, nil
}

// AtTime returns the first offsets at or after a time.
func (l Logs) AtTime(ids []stream.Partition, t int64) (map[stream.Partition]checkpoint.TimedOffset, error) {
	at := make(map[stream.Partition]int64, len(ids))
	for _, id := range ids {
		at[id] = t
	}
	return l.AtTimes(at)
}

// AtTimes returns the first offset of each partition at or after its time, ns. Kafka's
// times are milliseconds since 1970. If there is no such record, it returns the end.
func (l Logs) AtTimes(at map[stream.Partition]int64) (map[stream.Partition]checkpoint.TimedOffset, error) {
	ms := make(map[stream.Partition]int64, len(at))
	for id, t := range at {
		ms[id] = max(ceilDiv(t, 1e6), 0)
	}
	found := l.client.offsets(l.ctx, readUncommitted, ms)
	if err := failed(found); err != nil {
		return nil, err
	}
	var beyond []stream.Partition
	for id, o := range found {
		if o.offset < 0 {
			beyond = append(beyond, id)
		}
	}
	ends, err := l.list(beyond, readUncommitted, atEnd)
	if err != nil {
		return nil, err
	}
	corrected, err := l.findHidden(ms, ends)
	if err != nil {
		return nil, err
	}
	maps.Copy(found, ends)
	maps.Copy(found, corrected)
	out := make(map[stream.Partition]checkpoint.TimedOffset, len(found))
	for id, o := range found {
		out[id] = checkpoint.TimedOffset{Offset: o.offset, Time: nanoseconds(o.timestamp)}
	}
	return out, nil
}

// Newest returns the largest timestamps. Brokers before 3.0 do not know them, and neither do some
// services: then they are searched for.
func (l Logs) Newest(ids []stream.Partition) (map[stream.Partition]int64, error) {
	found, err := l.list(ids, readUncommitted, atNewest)
	if errors.Is(err, kerr.UnsupportedVersion) {
		return l.searchNewest(ids)
	}
	if err != nil {
		return nil, err
	}
	out := map[stream.Partition]int64{}
	for id, o := range found {
		out[id] = nanoseconds(o.timestamp)
	}
	return out, nil
}

// interval is a range of timestamps, ms.
type interval struct{ low, high int64 }

// searchNewest finds the largest timestamps by looking up times, all partitions at once. If a record
// is ahead of the clock, it gives the time of the clock.
func (l Logs) searchNewest(ids []stream.Partition) (map[stream.Partition]int64, error) {
	ends, err := l.list(ids, readUncommitted, atEnd)
	if err != nil {
		return nil, err
	}
	hidden, err := l.newestOfTails(ends) // the lookups below may not find these records
	if err != nil {
		return nil, err
	}
	// The largest timestamp lies in [low, high). -1: there is no record.
	now, out, left := l.clock.Now()/1e6, map[stream.Partition]int64{}, map[stream.Partition]interval{}
	for _, id := range ids {
		left[id] = interval{-1, now + 1}
	}
	for id, last := range hidden {
		left[id] = interval{min(last, now), now + 1}
	}
	for len(left) > 0 {
		at := map[stream.Partition]int64{}
		for id, s := range left {
			at[id] = s.low + (s.high-s.low)/2
		}
		found := l.client.offsets(l.ctx, readUncommitted, at)
		if err := failed(found); err != nil {
			return nil, err
		}
		for id, o := range found {
			s := left[id]
			if o.offset < 0 {
				s.high = at[id]
			} else {
				s.low = max(at[id], min(o.timestamp, now))
			}
			if left[id] = s; s.low+1 >= s.high {
				out[id] = nanoseconds(s.low)
				delete(left, id)
			}
		}
	}
	return out, nil
}

// Retention implements checkpoint.Retainer.
func (l Logs) Retention(topic string) int64 {
	kept, setting := l.client.Settings(l.ctx, []string{topic})[topic].Whole()
	if setting == CompactionLag {
		return checkpoint.WithMargin(int64(kept))
	}
	return int64(kept)
}

// list asks for the same time in all partitions.
func (l Logs) list(ids []stream.Partition, isolation int8, at int64) (map[stream.Partition]listed, error) {
	all := make(map[stream.Partition]int64, len(ids))
	for _, id := range ids {
		all[id] = at
	}
	found := l.client.offsets(l.ctx, isolation, all)
	return found, failed(found)
}

// nanoseconds converts a timestamp of Kafka's. -1 means none. A producer's timestamp
// may be too large for nanoseconds: then it becomes the largest possible.
func nanoseconds(ms int64) int64 {
	if ms < 0 {
		return stream.None
	}
	return min(ms, math.MaxInt64/1_000_000) * 1e6
}

func ceilDiv(a, b int64) int64 {
	q := a / b
	if a%b > 0 {
		q++
	}
	return q
}
