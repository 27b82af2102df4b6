package feed

import (
	"context"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file finds where to begin in an updates topic that comes into the spec after the sink has been exported. The topic
// may have records from an earlier period with updates. If a backfill has run since, without updates, the table already
// has its results, and the older versions in the topic must not replace them.

// offsetsAfterLone returns the offset of the first record in each partition of a lane that was written after all the
// lone records that have been applied (round.go). It returns nil if there are no such lone records.
func (f *Feed) offsetsAfterLone(ctx context.Context, l lane) (map[stream.Partition]int64, error) {
	release, err := f.takeSlot(ctx)
	if err != nil {
		return nil, err
	}
	defer release()
	var newestLone int64
	for _, id := range f.lanes[0].partitions {
		p := f.positions[id]
		applied := min(max(p.Next, p.Moved), f.ends[id].Stable)
		_, err := f.search(ctx, id, 0, applied, func(r *kgo.Record) bool {
			if records.UpdatesTopicOf(r) == "" {
				newestLone = max(newestLone, records.WrittenAt(r))
			}
			return false
		})
		if err != nil {
			return nil, err
		}
	}
	if newestLone == 0 {
		return nil, nil
	}

	offsets := map[stream.Partition]int64{}
	for _, id := range l.partitions {
		offset, err := f.search(ctx, id, 0, f.ends[id].Stable, func(r *kgo.Record) bool { return records.WrittenAt(r) > newestLone })
		if err != nil {
			return nil, err
		}
		offsets[id] = offset
	}
	return offsets, nil
}

// search returns the offset of the first record of a partition that matches and is in a range, or the end of the range
// if there is none. The caller has to hold a slot.
func (f *Feed) search(ctx context.Context, id stream.Partition, from, end int64, matches func(*kgo.Record) bool) (int64, error) {
	for offset := max(from, f.starts[id]); offset < end; {
		fetched, err := f.Log.Fetch(ctx, map[stream.Partition]int64{id: offset})
		if err == nil && fetched[id].Next <= offset {
			<-f.Slots // An open transaction must not hold up the other feeds.
			err = cluster.Pause(ctx, transactionPause)
			f.Slots <- struct{}{}
		}
		if err != nil {
			return 0, err
		}
		for _, r := range fetched[id].Records {
			if r.Offset < end && matches(r) {
				return r.Offset, nil
			}
		}
		offset = max(offset, fetched[id].Next)
	}
	return end, nil
}
