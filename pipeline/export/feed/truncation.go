package feed

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file moves positions back after the brokers have lost the end of a log, as they do in an unclean leader election.
//
// Say that a partition was exported up to offset 100, and its new leader has only 80 records. The next results get the
// offsets from 80 on, so the position has to return there. The rows of the lost records stay in the table. Nobody can tell
// whether the former leader had further results after offset 100, so the period after that position is reported as a gap.
//
// Every election ends a Feed, because it changes the Topic. So the logs are compared only when a Feed is opened.

// furthest returns the offset below which either pass has read a partition.
func (p Position) furthest() int64 { return max(p.Next, p.Moved) }

// repairTruncations moves back the positions of logs that were truncated, and returns ErrStale if there were any.
func (f *Feed) repairTruncations(ctx context.Context) error {
	repaired := maps.Clone(f.positions)
	needsRewind := false
	for _, l := range f.lanes {
		for _, id := range l.partitions {
			p := f.positions[id]
			if !f.isOfPresentLog(p) {
				continue
			}
			intact, err := f.Log.Intact(ctx, id, p.furthest())
			if err != nil {
				return err
			}
			if intact == p.furthest() {
				continue
			}
			needsRewind = needsRewind || intact == Unread
			p.Missing = f.periodAfter(l, p)
			p.Next = min(p.Next, intact)
			p.Moved = min(p.Moved, intact)
			repaired[id] = p
		}
	}
	if maps.Equal(repaired, f.positions) {
		return nil
	}

	positions := slices.Collect(maps.Values(repaired))
	if needsRewind {
		// Reading only one partition again would bring back versions that the others have replaced or withdrawn.
		for i := range positions {
			positions[i].Next = Unread
			positions[i].Moved = Unread
		}
	}
	if err := f.write(ctx, &Batch{}, positions); err != nil {
		return err
	}
	return cmp.Or(f.awaitWrite(), ErrStale)
}

// isOfPresentLog reports whether a position has passed any records, and has been overtaken neither by retention nor by a
// new topic of the same name. Those cases are left to reconcile.
func (f *Feed) isOfPresentLog(p Position) bool {
	if p.furthest() <= 0 || p.furthest() < f.starts[p.Partition] {
		return false
	}
	topicID := f.topics[p.Topic].ID
	if topicID == "" {
		return p.Next <= f.ends[p.Partition].High
	}
	return p.TopicID == "" || p.TopicID == topicID
}

// checkEnds returns ErrStale if a log ends before its position. Nothing is fetched from such a log, so no fetch would fail.
func (f *Feed) checkEnds(ctx context.Context) error {
	for _, id := range f.Partitions() {
		if f.ends[id].High >= f.positions[id].furthest() {
			continue
		}
		// The sampled end may merely be older than the position.
		fresh, err := f.Log.Ends(ctx, []stream.Partition{id}, true)
		if err != nil {
			return err
		}
		if fresh[id].High < f.positions[id].furthest() {
			return ErrStale
		}
	}
	return nil
}
