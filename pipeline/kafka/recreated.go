package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/internal/words"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file follows source topics that are deleted while they are read, and perhaps recreated. The
// offsets of a deleted topic say nothing about the records of the next topic with its name.

// replaced returns the source topics that were deleted, as of no longer than age ago. Those that were
// recreated have their new id. The last topics of a pipeline are waited for: a member needs a subscription.
func (r *run) replaced(ctx context.Context, age time.Duration) (map[string]*kadm.TopicID, error) {
	list, err := r.cluster.List(ctx, age)
	if err != nil {
		return nil, cluster.Denied(err, "list topics")
	}
	found, all := map[string]*kadm.TopicID{}, r.work.Topics.IDs()
	var unlisted []string
	for name, id := range all {
		if now, listed := list[name]; !listed {
			unlisted = append(unlisted, name)
		} else if none := (kadm.TopicID{}); id != none && now.ID != none && now.ID != id {
			found[name] = &now.ID
		}
	}
	missing, _ := r.cluster.Missing(ctx, unlisted) // brokers do not list a topic that is denied to us, either
	for name, err := range missing {
		if errors.Is(err, kerr.UnknownTopicOrPartition) && len(missing) < len(all) {
			found[name] = nil
		}
	}
	return found, nil
}

// CheckDeleted implements member.Owner.
func (r *run) CheckDeleted(ctx context.Context, age time.Duration) error {
	found, _ := r.replaced(ctx, age) // after an error, the next look finds out
	if len(found) == 0 {
		return nil
	}
	return fmt.Errorf("source topics were deleted: %s", strings.Join(words.Few(slices.Sorted(maps.Keys(found))), ", "))
}

// followReplaced prepares the next membership for topics that were deleted, whatever has ended the last one.
func (r *run) followReplaced(ctx context.Context) error {
	for wait := (connect.Backoff{Least: r.cfg.Timing.MetadataMin, Most: r.cfg.Timing.Discover / 2}); ; wait.Sleep(ctx) {
		found, err := r.replaced(ctx, 0)
		for name, id := range found {
			err = errors.Join(err, r.replace(ctx, name, id))
		}
		if err == nil || ctx.Err() != nil || cluster.IsStop(err) {
			return err
		}
		if r.waiting.Due(err.Error()) {
			r.log.Warn("the pipeline cannot join its group yet; trying again", "error", r.cfg.explain(err))
		}
	}
}

// replace forgets where a deleted topic began. id is that of the next topic with its name, or nil.
// Brokers forget the group's offsets of a deleted topic, so its shards continue after the results in their sinks.
func (r *run) replace(ctx context.Context, topic string, id *kadm.TopicID) error {
	written, err := r.work.WrittenOfDeleted(ctx, topic)
	if err != nil {
		return fmt.Errorf("source topic %s was deleted, and where to continue depends on its results: %w", topic, err)
	}
	recreated := map[string]int64{topic: time.Now().UnixNano()}
	for name, at := range r.work.Origin.Recreated { // checks may be reading the old map
		recreated[name] = max(recreated[name], at)
	}
	r.work.Origin.Written, r.work.Origin.Recreated = written, recreated
	maps.DeleteFunc(r.work.Origin.Present, func(p stream.Partition, _ bool) bool { return p.Topic == topic })
	maps.DeleteFunc(r.work.Origin.Stops, func(p stream.Partition, _ int64) bool { return p.Topic == topic })
	if id == nil {
		r.work.Topics.Remove(topic)
		r.log.Warn("a topic was deleted: the records of its open windows are lost, and the other topics continue", "topic", topic)
		return nil
	}
	r.work.Topics.Add(topic, *id)
	r.log.Warn("a topic was deleted and made anew: the records of its open windows are lost, and all of the new topic is read", "topic", topic)
	return nil
}
