package supervisor

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/worker/member"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// This file handles source topics that are deleted, and perhaps recreated, while a pipeline reads them. The offsets of
// a deleted topic say nothing about the records of a new topic with the same name.

// deletions keeps the topics and the origin of a pipeline in line with the topics that exist.
type deletions struct{ work *member.Pipeline }

// replaced returns the source topics that were deleted, using a topic list that is at most age old. A recreated topic
// maps to its new topic id, and any other to nil. If all topics of the pipeline are gone, they are not returned and the
// pipeline waits for them, because a member of a consumer group needs a subscription.
func (d *deletions) replaced(ctx context.Context, age time.Duration) (map[string]*kadm.TopicID, error) {
	list, err := d.work.Cluster.List(ctx, age)
	if err != nil {
		return nil, cluster.Denied(err, "list topics")
	}
	found, all := map[string]*kadm.TopicID{}, d.work.Topics.IDs()
	var unlisted []string
	for name, id := range all {
		if now, listed := list[name]; !listed {
			unlisted = append(unlisted, name)
		} else if none := (kadm.TopicID{}); id != none && now.ID != none && now.ID != id {
			found[name] = &now.ID
		}
	}
	missing, _ := d.work.Cluster.Missing(ctx, unlisted) // brokers also omit topics that we may not describe
	for name, err := range missing {
		if errors.Is(err, kerr.UnknownTopicOrPartition) && len(missing) < len(all) {
			found[name] = nil
		}
	}
	return found, nil
}

// check returns an error if a source topic was deleted. Unlike the other methods, it may be called during a membership.
func (d *deletions) check(ctx context.Context, age time.Duration) error {
	found, _ := d.replaced(ctx, age) // after an error, the next call tries again
	if len(found) == 0 {
		return nil
	}
	// More may be going at this moment, so it is left to followReplaced to count them.
	return fmt.Errorf("source topic %s was deleted", slices.Min(slices.Collect(maps.Keys(found))))
}

// followReplaced updates the pipeline's topics for any that were deleted or recreated. It runs before each new
// membership, whatever ended the previous one, and retries until it succeeds. It calls failed before each retry.
func (d *deletions) followReplaced(ctx context.Context, failed func(error)) error {
	for wait := (connect.Backoff{Least: d.work.Timing.MetadataMin, Most: d.work.Timing.Discover / 2}); ; wait.Sleep(ctx) {
		found, err := d.replaced(ctx, 0)
		var replaced []finding.Finding
		for _, name := range slices.Sorted(maps.Keys(found)) { // Workers with the same examples count as one in aggrun status.
			failure := d.replace(ctx, name, found[name])
			if failure == nil {
				replaced = append(replaced, deleted(name, found[name] != nil))
			}
			err = errors.Join(err, failure)
		}
		d.work.Problems.Observe(replaced...)
		if err == nil || ctx.Err() != nil || cluster.IsStop(err) {
			return err
		}
		failed(err)
	}
}

// replace forgets what the pipeline knows about a deleted topic. id is the topic id of the recreated topic, or nil if
// there is none. Brokers delete the committed offsets together with the topic, so its shards continue after the last
// results in their sinks.
func (d *deletions) replace(ctx context.Context, topic string, id *kadm.TopicID) error {
	written, err := d.work.WrittenOfDeleted(ctx, topic)
	if err != nil {
		return fmt.Errorf("source topic %s was deleted, and its sink could not be read to find out where to continue: %w", topic, err)
	}
	recreated := map[string]int64{topic: time.Now().UnixNano()}
	for name, at := range d.work.Origin.Recreated { // checks may be reading the old map
		recreated[name] = max(recreated[name], at)
	}
	d.work.Origin.Written, d.work.Origin.Recreated = written, recreated
	maps.DeleteFunc(d.work.Origin.Present, func(p stream.Partition, _ bool) bool { return p.Topic == topic })
	maps.DeleteFunc(d.work.Origin.Stops, func(p stream.Partition, _ int64) bool { return p.Topic == topic })
	if id == nil {
		d.work.Topics.Remove(topic)
	} else {
		d.work.Topics.Add(topic, *id)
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
