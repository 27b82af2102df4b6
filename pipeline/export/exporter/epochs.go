package exporter

import (
	"context"
	"errors"
	"fmt"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/export/feed"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// This file finds out whether a new leader still has the records that were read from an earlier one (KIP-320).
//
// Say that a partition was read up to offset 100 in leader epoch 4, and now has the epoch 6. The new leader is asked where
// epoch 4 ends in its log. After an ordinary election, the answer is at least 100. If it is 80, the leader was out of
// sync, and whatever it has from offset 80 on has not been read yet.
//
// The epochs are kept only in memory. Without them, a truncation shows only while the log is shorter than it was.

// mark says how far a partition has been read from the log of one leader.
type mark struct {
	topicID     kadm.TopicID
	leaderEpoch int32
	next        int64 // the highest offset that a fetch has reached
	recordEpoch int32 // the leader epoch in which the newest fetched record was written, or cluster.NoEpoch
}

// remember notes a fetch. It replaces the mark of an earlier leader, which a feed has no use for once it fetches.
func (l *topicLog) remember(id stream.Partition, part cluster.Fetched) {
	if l.marks == nil {
		l.marks = map[stream.Partition]mark{}
	}
	topic := l.leaders[id.Topic]
	m, isKnown := l.marks[id]
	if !isKnown || m.topicID != topic.ID || m.leaderEpoch != topic.Epochs[id.ID] {
		m = mark{topicID: topic.ID, leaderEpoch: topic.Epochs[id.ID], recordEpoch: cluster.NoEpoch}
	}
	m.next = max(m.next, part.Next)
	if n := len(part.Records); n > 0 {
		m.recordEpoch = max(m.recordEpoch, part.Records[n-1].LeaderEpoch)
	}
	l.marks[id] = m
}

func (l *topicLog) Intact(ctx context.Context, id stream.Partition, offset int64) (int64, error) {
	intact, err := l.intactSinceMark(ctx, id, offset)
	if err != nil || intact < offset {
		return intact, err
	}

	// The smallest possible fetch shows whether the present leader has the offset. It also leaves a mark, which a partition
	// needs even if it has no new records before the next election.
	_, err = l.fetch(ctx, map[stream.Partition]int64{id: offset}, 1)
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return offset, nil // A former updates topic needs no permission once it has been read to its end.
	}
	if !errors.Is(err, kerr.OffsetOutOfRange) {
		return offset, err
	}
	starts, err := l.Starts(ctx, []stream.Partition{id})
	if err != nil || offset < starts[id] {
		return offset, err // Retention has passed the offset, which is not a truncation.
	}
	delete(l.marks, id)
	return feed.Unread, nil
}

// intactSinceMark is Intact, as far as the mark of an earlier leader can tell.
func (l *topicLog) intactSinceMark(ctx context.Context, id stream.Partition, offset int64) (int64, error) {
	topic := l.leaders[id.Topic]
	epoch := topic.Epochs[id.ID]
	m, isKnown := l.marks[id]
	isComparable := isKnown && m.topicID == topic.ID && m.leaderEpoch != cluster.NoEpoch && epoch != cluster.NoEpoch
	if !isComparable || epoch == m.leaderEpoch {
		return offset, nil
	}
	if epoch < m.leaderEpoch && textOf(topic.ID) != "" {
		// A broker that has missed an election may still act as the leader, and its log would look truncated.
		return 0, fmt.Errorf("the brokers report leader epoch %d for partition %d of topic %s, which has already had epoch %d. "+
			"If Kafka was restored from a backup, restart this worker", epoch, id.ID, id.Topic, m.leaderEpoch)
	}

	end, err := cluster.EndOfEpoch(ctx, l.cluster, topic, id.ID, m.leaderEpoch)
	switch {
	case err != nil || end.Epoch == cluster.NoEpoch:
		return offset, err
	case end.Epoch < m.recordEpoch:
		// The leader has missed a whole epoch. At the offsets of that epoch, it may have older records that were never read.
		return feed.Unread, nil
	case end.Offset < m.next:
		return min(offset, end.Offset), nil
	}
	m.leaderEpoch = epoch
	l.marks[id] = m
	return offset, nil
}
