package reset

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
)

// patience bounds the wait for one answer of brokers or the registry.
const patience = 30 * time.Second

// Delete deletes the items that are not kept, and stops at the first error. The same reset then finds
// the rest, because evidence is deleted after what it proves: subjects come before the records that use
// their schemas, and the groups with their checkpoints come last. The records of a topic can still be
// decoded in between, since a subject is only soft-deleted.
func (l *List) Delete(ctx context.Context) error {
	if err := l.checkUnchanged(ctx); err != nil {
		return fmt.Errorf("nothing was deleted: %w", err)
	}
	exportGroups := l.where(func(i *Item) bool { return i.Kind == ExportGroup && i.Kept == "" })
	otherGroups := l.where(func(i *Item) bool { return i.isGroup() && i.Kind != ExportGroup && i.Kept == "" })
	groups := slices.Concat(exportGroups, otherGroups)
	if err := l.checkPermitted(ctx, groups); err != nil {
		return fmt.Errorf("nothing was deleted: %w", err)
	}
	subjects := l.where(func(i *Item) bool { return i.Kind == Subject && i.Kept == "" })
	states := l.where(func(i *Item) bool { return i.Kind == State && i.Kept == "" })
	for _, item := range slices.Concat(subjects, states, l.doomedOutputs(), groups) {
		if err := l.delete(ctx, item); err != nil {
			return fmt.Errorf("%w; run the command again to delete the remaining items", cluster.Denied(err, fmt.Sprintf("delete %s %s", item.Kind, item.Name)))
		}
	}
	return l.awaitGone(ctx)
}

// checkUnchanged fails if a worker has started or a record was written since Run: a question can wait long for its answer.
func (l *List) checkUnchanged(ctx context.Context) error {
	if err := l.refuseWorkers(ctx); err != nil {
		return err
	}
	bounds, err := l.request.Cluster.Bounds(ctx, namesOf(l.doomedOutputs()))
	for id, b := range bounds {
		if b.End.High != l.checked[id].End.High {
			return fmt.Errorf("topic %s has received new records since it was checked. Stop its producers, and "+
				"run the command again", id.Topic)
		}
	}
	return err
}

// checkPermitted fails if brokers say that we may not delete one of the groups. Otherwise the results would be gone
// by the time that we find out, and the next run would continue from the old offsets.
func (l *List) checkPermitted(ctx context.Context, groups []*Item) error {
	for _, item := range groups {
		described, err := l.request.Admin.DescribeGroups(ctx, item.Name)
		if err != nil {
			return cluster.Denied(err, "describe consumer group "+item.Name)
		}
		permitted := described[item.Name].AuthorizedOperations // empty if brokers do not tell
		if len(permitted) > 0 && !slices.Contains(permitted, kadm.OpDelete) {
			return cluster.Denied(kerr.GroupAuthorizationFailed, "delete consumer group "+item.Name)
		}
	}
	return nil
}

func (l *List) delete(ctx context.Context, item *Item) (err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	switch item.Kind {
	case Group, ExportGroup:
		_, err = l.request.Admin.DeleteGroup(ctx, item.Name)
	case Offsets:
		err = l.deleteOffsets(ctx, item)
	case Subject:
		err = l.request.Registry.Delete(ctx, item.Name)
	default:
		_, err = l.request.Admin.DeleteTopic(ctx, item.Name)
	}
	if errors.Is(err, kerr.GroupIDNotFound) || errors.Is(err, kerr.UnknownTopicOrPartition) {
		return nil
	}
	return err
}

func (l *List) deleteOffsets(ctx context.Context, item *Item) error {
	var partitions kadm.TopicsSet
	for id := range l.commits[item.Name] {
		if slices.Contains(item.sources, id.Topic) {
			partitions.Add(id.Topic, id.ID)
		}
	}
	answers, err := l.request.Admin.DeleteOffsets(ctx, item.Name, partitions)
	answers.EachError(func(_ string, _ int32, failed error) {
		if !errors.Is(failed, kerr.UnknownTopicOrPartition) { // the source was the sink of a pipeline that is reset too
			err = failed
		}
	})
	return err
}

// awaitGone waits until brokers no longer list the topics, so that a start right after the reset does not find them.
func (l *List) awaitGone(ctx context.Context) error {
	names := namesOf(l.doomedTopics())
	for deadline := time.Now().Add(patience); len(names) > 0; {
		missing, _ := l.request.Cluster.Missing(ctx, names) // one that cannot be asked for is asked for again
		switch names = slices.DeleteFunc(names, func(name string) bool { return missing[name] != nil }); {
		case len(names) == 0:
		case time.Now().After(deadline):
			return fmt.Errorf("topic %s was deleted, but still exists. Check whether a client is recreating it "+
				"through auto.create.topics.enable", names[0])
		default:
			if err := cluster.Pause(ctx, 100*time.Millisecond); err != nil {
				return err
			}
		}
	}
	return nil
}
