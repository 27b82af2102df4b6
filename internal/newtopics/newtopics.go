// Package newtopics waits for topics that were just created.
package newtopics

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

// Await waits until the topics can be written to. Brokers learn of a new topic only
// a moment after they have confirmed it.
func Await(ctx context.Context, admin *kadm.Client, topics []string) error {
	for {
		found, err := admin.ListTopics(ctx, topics...)
		if err == nil {
			err = ready(found)
		}
		if err == nil || ctx.Err() != nil {
			return err
		}
		select {
		case <-ctx.Done():
		case <-time.After(20 * time.Millisecond):
		}
	}
}

func ready(topics kadm.TopicDetails) error {
	for _, t := range topics {
		if t.Err != nil {
			return fmt.Errorf("topic %s: %w", t.Topic, t.Err)
		}
		for _, p := range t.Partitions {
			if p.Err != nil {
				return fmt.Errorf("topic %s, partition %d: %w", t.Topic, p.Partition, p.Err)
			}
		}
	}
	return nil
}
