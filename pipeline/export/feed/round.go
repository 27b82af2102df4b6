package feed

import (
	"context"
	"maps"
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file reads the topics of a feed one after the other, each up to an end that keeps their records in order.
//
// Usually a round reads the sink and then the updates topics. The exception is a lone record: one that a backfill has
// written to the sink while the spec had no updates. Say that a window was revised at 10:00, updates were removed, a
// backfill corrected the window at 12:00, updates came back, and it was revised again at 14:00. The sink is then read up
// to the lone record, the updates topic up to 12:00, and the sink up to 14:00. The next round reads the rest. Only this
// order depends on clocks, and a deployment lies between any two records that it compares.

// CatchUp applies the records that can be read now.
func (f *Feed) CatchUp(ctx context.Context) error {
	// The first pass over moved records has to see all that were written before the partitions were added.
	return f.rounds(ctx, !f.hasCaughtUp)
}

// Finish is like CatchUp, but it also waits for the transactions that are open, and for those whose commit the brokers
// have not made visible yet.
func (f *Feed) Finish(ctx context.Context) error {
	if err := f.rounds(ctx, true); err != nil {
		return err
	}
	// The markers of these transactions lie beyond the ends that were sampled. The positions have to pass them, because a
	// marker that expires unread cannot be told from a lost result.
	return f.rounds(ctx, true)
}

// leg is the reading of one topic in a round.
type leg struct {
	lane
	stops map[stream.Partition]int64 // the offset up to which each partition is read
	// until is a clock time. Each partition is read only up to its first record that was written later and has to wait.
	until int64
	// waiting is the time at which the earliest of these records was written, or never.
	waiting int64
	// corrected has, for some updates topics, the rows for which they have corrections that are still to be read.
	corrected map[string]map[rowKey]bool
}

const never = math.MaxInt64

// isLimited reports whether a leg reads an updates topic while a part of the sink is waiting.
func (l *leg) isLimited() bool { return l.role != sink && l.until != never }

// holdsBack reports whether a record has to wait for a later leg, and ends this one before it if so.
func (f *Feed) holdsBack(l *leg, id stream.Partition, r *kgo.Record) bool {
	if l.until == never {
		return false
	}
	written := records.WrittenAt(r)
	if written <= l.until || l.role == sink && f.laneOfTwin(r) != nil {
		return false
	}
	l.stops[id] = r.Offset
	l.waiting = min(l.waiting, written)
	return true
}

// rounds runs one round, and further ones for as long as the sink has lone records.
func (f *Feed) rounds(ctx context.Context, awaitsOpen bool) error {
	hasLone := false
	for {
		var legs []*leg
		for _, l := range f.lanes {
			legs = append(legs, &leg{lane: l, until: never, waiting: never})
		}
		if len(legs) > 1 {
			legs[0].until = 0
		}
		if hasLone {
			legs = append(legs, &leg{lane: f.lanes[0], waiting: never})
		}
		if err := f.round(ctx, legs, awaitsOpen); err != nil {
			return err
		}
		hasLone = legs[0].waiting != never
		if !hasLone {
			f.hasCaughtUp = true
			return nil
		}
	}
}

// round reads some legs, of which the first is of the sink.
func (f *Feed) round(ctx context.Context, legs []*leg, awaitsOpen bool) error {
	if err := f.chooseStops(ctx, legs, awaitsOpen); err != nil {
		return err
	}
	// The partitions are counted after their ends were sampled. Otherwise a new record of a topic that has just grown
	// would look like a moved one, and be applied before its older version.
	if err := f.checkTopics(ctx, awaitsOpen); err != nil {
		return err
	}
	if err := f.checkEnds(ctx); err != nil {
		return err
	}
	f.report(0, 0)
	waitingUpdate := int64(never)
	for i, l := range legs {
		if l.role != sink {
			l.until = legs[0].waiting
		} else if i > 0 {
			l.until = waitingUpdate
		}
		if !f.hasCaughtUp && len(l.partitions) > 1 {
			if err := f.copy(ctx, l, movedPass); err != nil {
				return err
			}
		}
		if err := f.copy(ctx, l, mainPass); err != nil {
			return err
		}
		if l.role != sink {
			waitingUpdate = min(waitingUpdate, l.waiting)
		}
	}
	return nil
}

// chooseStops sets the stops of the legs.
//
// Once a leg has records to apply, the ends for the legs before it are sampled again, so that they include whatever was
// written before these records. They are the high watermarks, because an open transaction may hide such a record.
func (f *Feed) chooseStops(ctx context.Context, legs []*leg, awaitsOpen bool) error {
	ends, err := f.Log.Ends(ctx, f.Partitions(), false)
	if err != nil {
		return err
	}
	for _, l := range slices.Backward(legs) {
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
		l.stops = stops
		awaitsOpen = awaitsOpen || hasRecords
	}
	f.ends = ends
	return nil
}

// checkTopics returns ErrStale if a topic has been created, deleted or given more partitions since the Feed was opened,
// or has had a leader election.
func (f *Feed) checkTopics(ctx context.Context, fresh bool) error {
	topics, err := f.Log.Topics(ctx, f.names, fresh)
	switch {
	case err != nil:
		return err
	case !fresh && maps.EqualFunc(topics, f.topics, Topic.isSameOrBeforeElection):
		return nil
	case !fresh:
		return f.checkTopics(ctx, true) // The answer may be older than the Feed.
	case !maps.Equal(topics, f.topics):
		return ErrStale
	}
	return nil
}

// isSameOrBeforeElection spares all feeds a request in each round until the shared list of topics has seen an election.
func (t Topic) isSameOrBeforeElection(known Topic) bool {
	return t.ID == known.ID && t.Partitions == known.Partitions && t.Elections <= known.Elections
}
