package feed

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

// This file is about the records that a backfill writes to the sink of a pipeline with updates. Each has a twin with the
// same values in the updates topic, and only the twin is in order with the revisions. So the record never replaces a row.
//
// It does insert an absent one. A backfill does not repeat a version that the updates topic already ends with, so the twin
// may have been read long ago, and the user may have deleted the row since.

// laneOfTwin returns the lane to which the backfill that has written a record of the sink has written too, or nil.
func (f *Feed) laneOfTwin(r *kgo.Record) *lane {
	topic := records.UpdatesTopicOf(r)
	if i := slices.IndexFunc(f.lanes, func(l lane) bool { return l.topic == topic }); i >= 0 {
		return &f.lanes[i]
	}
	return nil
}

// hasTwin reports whether the feed also reads a record of the sink in an updates topic. That is not certain if the topic
// had lost records before the export was added or rewound, and has not been read since.
func (f *Feed) hasTwin(r *kgo.Record) bool {
	l := f.laneOfTwin(r)
	hasLostUnread := func(id stream.Partition) bool { return f.positions[id].Next == Unread && f.starts[id] > 0 }
	return l != nil && !slices.ContainsFunc(l.partitions, hasLostUnread)
}

// mostCorrected bounds the memory of correctedIn. A row beyond it still ends with its last version, but if it was absent,
// it may show an earlier one for a moment.
const mostCorrected = 100_000

// correctedIn returns the rows for which the unread part of an updates topic has a revision or a withdrawal. These are
// left to that topic, because a row that was inserted now could go back to an earlier version when the topic is read.
func (c *copier) correctedIn(ctx context.Context, l *lane) (map[rowKey]bool, error) {
	if rows, isKnown := c.leg.corrected[l.topic]; isKnown {
		return rows, nil
	}
	ends, err := c.Log.Ends(ctx, l.partitions, true)
	if err != nil {
		return nil, err
	}
	if err := c.checkTopics(ctx, true); err != nil {
		return nil, err
	}
	rows := map[rowKey]bool{}
	collect := func(r *kgo.Record) (isEnough bool) {
		if isResult(r) && records.BackfillMark(r) != nil && !records.IsSuperseded(r) {
			start, end := cluster.BoundsOf(r)
			rows[rowKey{end, IDOf(&c.Target, r, start, end)}] = true
		}
		return len(rows) >= mostCorrected
	}
	for _, id := range l.partitions {
		if _, err := c.search(ctx, id, c.positions[id].Next, ends[id].High, collect); err != nil {
			return nil, err
		}
	}
	if c.leg.corrected == nil {
		c.leg.corrected = map[string]map[rowKey]bool{}
	}
	c.leg.corrected[l.topic] = rows
	return rows, nil
}

// mayHaveLostRevision reports whether, after a rewind, the table may have a revision that is newer than a record of the
// sink, and that Kafka no longer has.
//
// Say that a backfill wrote 20, a late record made it 21, and the updates topic has lost both. The 20 in the sink must not
// replace the only copy of 21. So it is applied as a final result, which leaves revised rows alone, and which the record of
// a later backfill still replaces.
func (f *Feed) mayHaveLostRevision(r *kgo.Record) bool {
	if f.laneOfTwin(r) == nil && f.positions[stream.Partition{Topic: records.UpdatesTopicOf(r)}].Moved == Unread {
		return true // The topic has been deleted.
	}
	return slices.ContainsFunc(f.lanes[1:], func(l lane) bool {
		hasRevisions := l.role == formerUpdates || f.Target.Plan.Spec.Updates.Revise > 0
		home := max(cluster.HomeOf(r, len(l.partitions)), 0)
		return hasRevisions && f.isRewoundAndCut(l.partitions[home])
	})
}
