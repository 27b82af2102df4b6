package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/internal/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/stream"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file leaves out topics that cannot be used, so that they do not hold up the others. Each
// look for new topics checks them again.

// errUsable ends an attempt when a topic comes back. The group's offsets of the topic may be gone by
// then, and only a start compares them with the sink.
var errUsable = errors.New("a topic can be used again: restarting the pipeline to take it up")

// errSibling is why a topic is left out that could be used by itself.
var errSibling = errors.New("it waits for another topic of its sink")

// unusable are topics that match the source and are left out, each with its error.
type unusable []*newTopic

// mostNamed limits how many topics an error names.
const mostNamed = 5

// err returns the reasons, or nil if there is no such topic.
func (u unusable) err() error {
	var errs []error
	var unknown wrongRegistry
	for _, a := range u {
		if wrong, ok := errors.AsType[*wrongRegistry](a.err); ok {
			unknown.registry, unknown.topics = wrong.registry, append(unknown.topics, wrong.topics...)
		} else if !errors.Is(a.err, errSibling) {
			errs = append(errs, about(a.Topic, a.err))
		}
	}
	if len(errs) > mostNamed {
		more := retry.Because(errors.Join(errs[mostNamed:]...), fmt.Errorf("and %d more topics", len(errs)-mostNamed))
		errs = append(errs[:mostNamed], more)
	}
	if len(unknown.topics) > 0 {
		errs = append(errs, &unknown)
	}
	return errors.Join(errs...)
}

// passing returns the topics that are left out because of a service's error.
func (u unusable) passing() unusable {
	return slices.DeleteFunc(slices.Clone(u), func(a *newTopic) bool { return !a.mayPass() })
}

func (a *newTopic) mayPass() bool {
	return !isMistake(a.err) && !errors.Is(a.err, errSibling) && !errors.As(a.err, new(*wrongRegistry))
}

func (u unusable) hasOneOf(names []string) bool {
	return slices.ContainsFunc(u, func(a *newTopic) bool { return slices.Contains(names, a.Topic) })
}

// leaveOut reports which topics are not read.
func (r *run) leaveOut(u unusable) {
	err := u.err()
	r.watch.leavesOut(len(u), err)
	if err != nil && r.leaving.due(err.Error()) {
		r.log.Warn("topics cannot be used, and are not read until that is mended; if they are not wanted, exclude them in the source", "topics", len(u), "reason", err)
	}
}

// unread returns the error with which a run under --until-end ends if it has left topics out.
func (r *run) unread() error {
	if len(r.leftOut) == 0 {
		return nil
	}
	return stream.Stopf("%v; the other topics are processed", r.leftOut.err())
}

// checkPermissions refuses the topics that we may not read. Not all services report permissions
// correctly, so they are asked only after a read was denied.
func (r *run) checkPermissions(ctx context.Context, all []*newTopic) {
	if !r.readDenied.Load() {
		return
	}
	denied, err := r.admin.unpermitted(ctx, namesOf(all), kmsg.ACLOperationRead)
	for _, a := range all {
		if why := errors.Join(err, denied[a.Topic]); why != nil {
			a.err = r.denied(why, "fetch topic "+a.Topic)
		}
	}
}

// checkShards refuses the topics of each sink that cannot continue from the group's commits. It
// returns an error that concerns the whole pipeline.
func (r *run) checkShards(ctx context.Context, all []*newTopic) error {
	if len(usable(all)) == 0 {
		return nil
	}
	commits, err := r.commits(ctx)
	if err != nil {
		return err
	}
	r.checkUnits(ctx, usable(all), commits)
	for _, shared := range bySink(all) {
		r.holdSiblings(shared, commits)
	}
	all = usable(all)
	l := logs{ctx, r.admin, newClock()}
	if err := r.plan.CheckTakeover(partitionsOf(all), commitsOf(all, commits), r.origin, l); err != nil {
		return err
	}
	if r.checkPositions(all, commits, l) != nil {
		r.checkEachSink(all, commits, l)
	}
	return r.checkReturning(ctx, usable(all), commits)
}

// checkReturning returns errUsable if a running pipeline finds a topic that only a start can take up:
// one that it has left out, or one without commits whose sink has records already.
func (r *run) checkReturning(ctx context.Context, all []*newTopic, commits map[stream.Partition]checkpoint.Committed) error {
	if r.leftOut.hasOneOf(namesOf(all)) {
		return errUsable
	}
	if !r.prepared || r.cfg.UntilEnd || r.plan.Spec.Shard == spec.ShardPartition {
		return nil
	}
	written := r.sinks()
	bounds, err := r.bounds(ctx, slices.DeleteFunc(r.uncommitted(partitionsOf(all), commits), func(sink string) bool { return written[sink] }))
	for _, b := range bounds {
		if b.End.High > 0 {
			return errUsable
		}
	}
	return err
}

// checkEachSink finds the sinks for whose topics checkPositions fails.
func (r *run) checkEachSink(all []*newTopic, commits map[stream.Partition]checkpoint.Committed, l logs) {
	each(bySink(all), func(shared []*newTopic) {
		if err := r.checkPositions(shared, commits, l); err != nil {
			shared[0].err = &located{err}
			hold(shared)
		}
	})
}

// located is an error that names its topic or shard itself.
type located struct{ error }

func (e *located) Unwrap() error { return e.error }

// checkPositions returns why some topics cannot be read from where the group has left them.
func (r *run) checkPositions(all []*newTopic, commits map[stream.Partition]checkpoint.Committed, l logs) error {
	commits = commitsOf(all, commits)
	if _, err := r.plan.Locate(slices.SortedFunc(maps.Keys(commits), compare), commits, r.origin, l); err != nil {
		return err
	}
	return r.checkReplay(partitionsOf(all), l)
}

// holdSiblings leaves out all topics of a sink if its windows need one that cannot be used. Otherwise
// they would be written without that topic's records. They do not need a topic that only a glob
// matches, that was never read, and that is unsuitable in itself. Nor do they need one that was deleted.
func (r *run) holdSiblings(shared []*newTopic, commits map[stream.Partition]checkpoint.Committed) {
	if slices.ContainsFunc(shared, func(a *newTopic) bool {
		return a.err != nil && !a.deleted && (a.mayPass() || a.spoilsSink || begun(commits, stream.Partition{Topic: a.Topic}) || slices.Contains(r.plan.Exact(), a.Topic))
	}) {
		hold(shared)
	}
}

func hold(shared []*newTopic) {
	for _, a := range usable(shared) {
		a.err = errSibling
	}
}

// commitsOf returns the commits of some topics, each with the topic that has the name today.
func commitsOf(all []*newTopic, commits map[stream.Partition]checkpoint.Committed) map[stream.Partition]checkpoint.Committed {
	some := map[stream.Partition]checkpoint.Committed{}
	for _, a := range all {
		for number := range a.Partitions {
			if id := (stream.Partition{Topic: a.Topic, ID: number}); begun(commits, id) {
				c := commits[id]
				c.Topic = checkpoint.MarkOf(a.ID)
				some[id] = c
			}
		}
	}
	return some
}

func partitionsOf(all []*newTopic) (ids []stream.Partition) {
	for _, a := range all {
		for _, p := range a.Partitions.Sorted() {
			ids = append(ids, stream.Partition{Topic: a.Topic, ID: p.Partition})
		}
	}
	return ids
}

func namesOf(all []*newTopic) (names []string) {
	for _, a := range all {
		names = append(names, a.Topic)
	}
	return names
}
