package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file handles source topics that are deleted, and perhaps recreated, while a pipeline reads them. The offsets of
// a deleted topic say nothing about the records of a new topic with the same name.

// replaced returns the source topics that were deleted, using a topic list that is at most age old. A recreated topic
// maps to its new topic id, and any other to nil. If all topics of the pipeline are gone, they are not returned and the
// pipeline waits for them, because a member of a consumer group needs a subscription.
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
	missing, _ := r.cluster.Missing(ctx, unlisted) // brokers also omit topics that we may not describe
	for name, err := range missing {
		if errors.Is(err, kerr.UnknownTopicOrPartition) && len(missing) < len(all) {
			found[name] = nil
		}
	}
	return found, nil
}

// CheckDeleted implements member.Owner.
func (r *run) CheckDeleted(ctx context.Context, age time.Duration) error {
	found, _ := r.replaced(ctx, age) // after an error, the next call tries again
	if len(found) == 0 {
		return nil
	}
	// More may be going at this moment, so it is left to followReplaced to count them.
	return fmt.Errorf("source topic %s was deleted", slices.Min(slices.Collect(maps.Keys(found))))
}

// followReplaced updates the pipeline's topics for any that were deleted or recreated. It runs before each new
// membership, whatever ended the previous one, and retries until it succeeds.
func (r *run) followReplaced(ctx context.Context) error {
	for wait := (connect.Backoff{Least: r.cfg.Timing.MetadataMin, Most: r.cfg.Timing.Discover / 2}); ; wait.Sleep(ctx) {
		found, err := r.replaced(ctx, 0)
		var replaced []finding.Finding
		for _, name := range slices.Sorted(maps.Keys(found)) { // Workers with the same examples count as one in aggrun status.
			failure := r.replace(ctx, name, found[name])
			if failure == nil {
				replaced = append(replaced, deleted(name, found[name] != nil))
			}
			err = errors.Join(err, failure)
		}
		r.problems.Observe(replaced...)
		if err == nil || ctx.Err() != nil || cluster.IsStop(err) {
			return err
		}
		r.rejoins(err)
	}
}

// replace forgets what the pipeline knows about a deleted topic. id is the topic id of the recreated topic, or nil if
// there is none. Brokers delete the committed offsets together with the topic, so its shards continue after the last
// results in their sinks.
func (r *run) replace(ctx context.Context, topic string, id *kadm.TopicID) error {
	written, err := r.work.WrittenOfDeleted(ctx, topic)
	if err != nil {
		return fmt.Errorf("source topic %s was deleted, and its sink could not be read to find out where to continue: %w", topic, err)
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
	} else {
		r.work.Topics.Add(topic, *id)
	}
	return nil
}

func deleted(topic string, isRecreated bool) finding.Finding {
	what, next, title := "was deleted", "The other topics continue.", ""
	if isRecreated {
		what, next, title = "was deleted and recreated", "The new topic is read from its beginning.", "A source topic was recreated"
	}
	return finding.Problem(finding.TopicDeleted, "Topic %s %s, so the records of its open windows are lost. %s", topic, what, next).
		Titled(title).On(topic).Do("If this was not intended, find out who deleted the topic.")
}
