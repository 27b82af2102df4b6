package feed

import (
	"context"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file reads the topics of a feed one after the other, each up to an end that keeps their records in order.

// CatchUp applies the records that can be read now.
func (f *Feed) CatchUp(ctx context.Context) error {
	// The first pass over moved records has to see all that were written before the partitions were added.
	return f.round(ctx, !f.hasCaughtUp)
}

// Finish is like CatchUp, but it also waits for the transactions that are open, and for those whose commit the brokers
// have not made visible yet.
func (f *Feed) Finish(ctx context.Context) error { return f.round(ctx, true) }

// leg is the reading of one topic in a round.
type leg struct {
	lane
	stops map[stream.Partition]int64 // the offset up to which each partition is read
	// awaitsFormer says that the reading stops at the first record of a backfill that has no twin.
	awaitsFormer bool
}

// legs returns the legs of a round, in their order.
//
// A backfill that has written to the sink alone has run while the spec had no updates. That was before the present
// updates topic was written to, and after a former one. So a former topic is read between two legs of the sink.
func (f *Feed) legs() (all []leg) {
	if f.lanes[0].role == formerUpdates {
		isSink := func(l lane) bool { return l.role == sink }
		all = append(all, leg{lane: f.lanes[slices.IndexFunc(f.lanes, isSink)], awaitsFormer: true})
	}
	for _, l := range f.lanes {
		all = append(all, leg{lane: l})
	}
	return all
}

func (f *Feed) round(ctx context.Context, awaitsOpen bool) error {
	legs := f.legs()
	if err := f.chooseStops(ctx, legs, awaitsOpen); err != nil {
		return err
	}
	// The partitions are counted after their ends were sampled. Otherwise a new record of a topic that has just grown
	// would look like a moved one, and be applied before its older version.
	if err := f.checkTopics(ctx, awaitsOpen); err != nil {
		return err
	}
	f.report(nil)
	for _, l := range legs {
		if !f.hasCaughtUp && len(l.partitions) > 1 {
			if err := f.copy(ctx, l, movedPass); err != nil {
				return err
			}
		}
		if err := f.copy(ctx, l, mainPass); err != nil {
			return err
		}
	}
	f.hasCaughtUp = true
	return nil
}

// chooseStops sets the stops of the legs.
//
// Once a leg has records to apply, the ends for the legs before it are sampled again, so that they include whatever was
// written before these records. They are the high watermarks, because an open transaction may hide such a record.
func (f *Feed) chooseStops(ctx context.Context, legs []leg, awaitsOpen bool) error {
	ends, err := f.Log.Ends(ctx, f.Partitions(), false)
	if err != nil {
		return err
	}
	for i, l := range slices.Backward(legs) {
		if awaitsOpen {
			fresh, err := f.Log.Ends(ctx, l.partitions, true)
			if err != nil {
				return err
			}
			maps.Copy(ends, fresh)
		}
		stops := map[stream.Partition]int64{}
		hasRecords := false
		for _, id := range l.partitions {
			stops[id] = ends[id].Stable
			if awaitsOpen {
				stops[id] = ends[id].High
			}
			hasRecords = hasRecords || stops[id] > f.positions[id].Next
		}
		legs[i].stops = stops
		awaitsOpen = awaitsOpen || hasRecords
	}
	f.ends = ends
	return nil
}

// checkTopics returns ErrStale if a topic has been created, deleted or given more partitions since the Feed was opened.
func (f *Feed) checkTopics(ctx context.Context, fresh bool) error {
	topics, err := f.Log.Topics(ctx, f.names, fresh)
	switch {
	case err != nil:
		return err
	case !maps.Equal(topics, f.topics) && !fresh:
		return f.checkTopics(ctx, true) // The answer may be older than the Feed.
	case !maps.Equal(topics, f.topics):
		return ErrStale
	}
	return nil
}
