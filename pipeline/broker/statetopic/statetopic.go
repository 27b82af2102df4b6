// Package statetopic writes and reads the state topic of a pipeline's consumer group, which holds snapshots of open
// windows and the series state, or carry. Package state defines the records, and this package only moves them to and
// from Kafka. Each membership of the consumer group uses one Topic:
//
//	state.Link -> Topic.Write -> partition 0 of the topic -> Topic.Loader -> the data of the links
//
// The producer is not transactional, so a large write is not limited by the transaction timeout. Records that a retry
// duplicates are harmless. The producer is only created for the first write, so a pipeline without state never opens
// that connection.
package statetopic

import (
	"context"
	"errors"
	"sync"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Config says where a state topic is.
type Config struct {
	Name    string
	Options []kgo.Opt // of the producer, with the brokers
	Cluster *cluster.Client
	Clock   cluster.Clock
	Create  func(context.Context) error // creates the topic, unless it exists
}

// Topic is a state topic as one membership uses it. Several goroutines can use it at once.
type Topic struct {
	Config

	writing  sync.Mutex // held while a portion is written; guards the producer
	producer *kgo.Client
	chunk    int // bytes

	mu     sync.Mutex
	extent state.Extent
}

// Extent returns what is known of the topic's offsets.
func (t *Topic) Extent() state.Extent {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.extent
}

// Refresh asks brokers for the topic's offsets.
func (t *Topic) Refresh(ctx context.Context) error {
	before := t.Extent()
	start, end, err := t.bounds(ctx)
	if err == nil {
		t.learn(before, start, end)
	}
	return err
}

// bounds returns the topic's offsets. One that does not exist is empty.
func (t *Topic) bounds(ctx context.Context) (start, end int64, err error) {
	missing, errs := t.Cluster.Missing(ctx, []string{t.Name})
	if errs[t.Name] != nil || errors.Is(missing[t.Name], kerr.UnknownTopicOrPartition) {
		return 0, 0, errs[t.Name]
	}
	bounds, err := t.Cluster.Logs(ctx, t.Clock).Stored([]stream.Partition{t.partition()})
	b := bounds[t.partition()]
	return b.Start, b.End.High, err
}

func (t *Topic) partition() stream.Partition { return stream.Partition{Topic: t.Name} }

// learn takes offsets that the topic had after before was known. It reports whether they have gone back.
func (t *Topic) learn(before state.Extent, start, end int64) (lost bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch lost = end < before.End; {
	case before.Lost != t.extent.Lost: // they may be of the old topic
	case lost:
		t.extent = state.Extent{Start: start, End: end, Lost: t.Clock.Now()}
	default:
		t.extent.Start, t.extent.End = max(t.extent.Start, start), max(t.extent.End, end)
	}
	return lost
}

// Close closes the producer.
func (t *Topic) Close() {
	t.writing.Lock()
	defer t.writing.Unlock()
	t.disconnect()
}
