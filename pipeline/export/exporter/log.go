package exporter

import (
	"context"
	"encoding/base64"
	"errors"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/export/feed"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// This file reads Kafka for a feed, through the client that all pipelines of the process share.

// fetchBytes limits a fetch, as it is compressed. With the limits of a batch, it bounds the memory of a feed.
const fetchBytes = 512 << 10

// followerPause is how long only leaders are read after a follower has failed, so that it does not delay every fetch.
const followerPause = 30 * time.Second

// topicLog implements feed.Log. Only one goroutine may use it.
type topicLog struct {
	cluster *cluster.Client
	group   string
	listAge time.Duration // how old the shared list of topics may be

	leaders  map[string]cluster.Leaders // as of the last fresh answer
	batches  *cluster.Decompressor
	marks    map[stream.Partition]mark // what has been read, by this feed and by those before it (epochs.go)
	fellBack time.Time                 // when a follower last failed
}

func (l *topicLog) Topics(ctx context.Context, names []string, fresh bool) (map[string]feed.Topic, error) {
	topics := map[string]feed.Topic{}
	if !fresh {
		list, err := l.cluster.List(ctx, l.listAge)
		for _, name := range names {
			if details, exists := list[name]; exists && details.Err == nil {
				topic := feed.Topic{ID: textOf(details.ID), Partitions: len(details.Partitions)}
				for _, p := range details.Partitions {
					topic.Elections += int64(p.LeaderEpoch)
				}
				topics[name] = topic
			}
		}
		return topics, err
	}

	all, err := l.cluster.LeadersOf(ctx, names)
	if err != nil {
		return nil, err
	}
	l.leaders = all
	for name, leaders := range all {
		topic := feed.Topic{ID: textOf(leaders.ID), Partitions: len(leaders.Nodes)}
		for _, epoch := range leaders.Epochs {
			topic.Elections += int64(epoch)
		}
		topics[name] = topic
	}
	return topics, nil
}

// textOf returns a topic id as Kafka's tools print it, or "" if the brokers have no ids.
func textOf(id kadm.TopicID) string {
	if id == (kadm.TopicID{}) {
		return ""
	}
	return base64.RawURLEncoding.EncodeToString(id[:])
}

func (l *topicLog) Starts(ctx context.Context, ids []stream.Partition) (map[stream.Partition]int64, error) {
	bounds, err := l.cluster.Logs(ctx, cluster.NewClock()).Stored(ids)
	starts := map[stream.Partition]int64{}
	for id, b := range bounds {
		starts[id] = b.Start
	}
	return starts, err
}

func (l *topicLog) Ends(ctx context.Context, ids []stream.Partition, fresh bool) (map[stream.Partition]stream.End, error) {
	if fresh {
		return l.cluster.Logs(ctx, cluster.NewClock()).Ends(ids)
	}
	return l.cluster.Ends(ctx, ids, pollEvery*3/4, cluster.NewClock())
}

func (l *topicLog) Committed(ctx context.Context) (map[stream.Partition]int64, error) {
	return l.cluster.PlainOffsets(ctx, l.group)
}

func (l *topicLog) Fetch(ctx context.Context, from map[stream.Partition]int64) (map[stream.Partition]feed.Fetched, error) {
	fetched, err := l.fetch(ctx, from, fetchBytes)
	if errors.Is(err, kerr.OffsetOutOfRange) || errors.Is(err, kerr.FencedLeaderEpoch) {
		return nil, feed.ErrStale
	}
	return fetched, err
}

// fetch reads about the given number of bytes, and returns the errors of the brokers as they are.
func (l *topicLog) fetch(ctx context.Context, from map[stream.Partition]int64, bytes int32) (_ map[stream.Partition]feed.Fetched, err error) {
	if l.batches == nil {
		if l.batches, err = cluster.NewDecompressor(); err != nil {
			return nil, err
		}
	}
	topic := l.leaders[partitionsOf(from)[0].Topic]
	if time.Since(l.fellBack) < followerPause {
		topic.Rack = ""
	}
	parts, err := l.cluster.Fetch(ctx, topic, from, bytes, l.batches)
	fetched := map[stream.Partition]feed.Fetched{}
	for id, part := range parts {
		if part.FellBack {
			l.fellBack = time.Now()
		}
		l.remember(id, part)
		fetched[id] = feed.Fetched{Records: part.Records, Next: part.Next}
	}
	return fetched, err
}
