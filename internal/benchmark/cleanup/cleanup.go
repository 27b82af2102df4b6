// Package cleanup deletes the topics, groups and subjects that a benchmark or a test has created in a cluster that it
// may share with others. Each function takes a predicate that recognises the caller's own names.
package cleanup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/sr"
)

const (
	topicsPerRequest = 500
	retryInterval    = 200 * time.Millisecond
)

func filter(names []string, isOwn func(string) bool) []string {
	return slices.DeleteFunc(names, func(name string) bool { return !isOwn(name) })
}

// Topics deletes topics, and returns how many it has found.
func Topics(ctx context.Context, admin *kadm.Client, isOwn func(string) bool) (found int, err error) {
	all, err := admin.ListTopics(ctx)
	if err != nil {
		return 0, err
	}
	own := filter(all.Names(), isOwn)
	for some := range slices.Chunk(own, topicsPerRequest) {
		deleted, requestErr := admin.DeleteTopics(ctx, some...)
		err = errors.Join(err, requestErr)
		for _, d := range deleted.Sorted() {
			// The list may still include a topic that was deleted a moment ago, and a deletion goes on after a timeout.
			isHarmless := errors.Is(d.Err, kerr.UnknownTopicOrPartition) || errors.Is(d.Err, kerr.RequestTimedOut)
			if d.Err != nil && !isHarmless {
				err = errors.Join(err, fmt.Errorf("topic %s: %w", d.Topic, d.Err))
			}
		}
	}
	return len(own), err
}

// Groups deletes consumer groups. A member that was killed stays in its group until its session times out, so Groups
// keeps trying until ctx ends.
func Groups(ctx context.Context, admin *kadm.Client, isOwn func(string) bool) error {
	all, err := admin.ListGroups(ctx)
	if err != nil {
		return err
	}
	for _, group := range filter(all.Groups(), isOwn) {
		if err := deleteGroup(ctx, admin, group); err != nil {
			return fmt.Errorf("group %s: %w", group, err)
		}
	}
	return nil
}

func deleteGroup(ctx context.Context, admin *kadm.Client, group string) error {
	for {
		_, err := admin.DeleteGroup(ctx, group)
		switch {
		case errors.Is(err, kerr.GroupIDNotFound): // A broker removes an empty group without offsets by itself.
			return nil
		case !errors.Is(err, kerr.NonEmptyGroup) && !kerr.IsRetriable(err):
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(retryInterval):
		}
	}
}

// Subjects soft-deletes subjects. A permanent delete is not safe in a shared registry: Apicurio 3.0.9 then removes every
// schema that no subject refers to, including one that another client is registering at that moment. That client still
// gets an id, but nobody can decode the records that it writes with it.
func Subjects(ctx context.Context, registry *sr.Client, isOwn func(string) bool) error {
	all, err := registry.Subjects(ctx)
	if err != nil {
		return err
	}
	for _, subject := range filter(all, isOwn) {
		if _, err := registry.DeleteSubject(ctx, subject, sr.SoftDelete); err != nil {
			return err
		}
	}
	return nil
}
