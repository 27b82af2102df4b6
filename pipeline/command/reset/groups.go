package reset

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/aggrun/aggrun/internal/groupname"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// This file finds the consumer groups of the pipelines, and the other groups that have a stake in their topics.

// groupsOf returns the groups in which a pipeline can have checkpoints: that of its workers, and that of its backfills.
func (l *List) groupsOf(p *planner.Plan) []string {
	return []string{groupname.Of(l.request.Prefix, p.Spec.Identity()), groupname.OfBackfill(l.request.Prefix, p.Spec.Identity())}
}

func (l *List) isOwn(group string) bool {
	return slices.ContainsFunc(l.request.Plans, func(p *planner.Plan) bool {
		return slices.Contains(l.groupsOf(p), group) || group == l.exportGroupOf(p)
	})
}

func (l *List) readCommits(ctx context.Context) error {
	groups, err := l.request.Cluster.Groups(ctx)
	if err != nil {
		return cluster.Denied(err, "list consumer groups")
	}
	var mu sync.Mutex
	l.commits = map[string]cluster.Commits{}
	cluster.Each(groups, func(group string) {
		commits, failed := l.request.Cluster.Commits(ctx, group)
		mu.Lock()
		defer mu.Unlock()
		if l.commits[group] = commits; !cluster.IsStop(failed) || l.isOwn(group) { // a stranger's group may be denied, or of another type
			err = cmp.Or(err, failed)
		}
	})
	return err
}

func (l *List) findGroups(ctx context.Context) error {
	for _, p := range l.request.Plans {
		for _, group := range l.groupsOf(p) {
			if _, exists := l.commits[group]; exists {
				l.add(p, Group, group)
			}
		}
		if _, exists := l.commits[l.exportGroupOf(p)]; exists {
			l.add(p, ExportGroup, l.exportGroupOf(p))
		}
	}
	return l.refuseWorkers(ctx)
}

// refuseWorkers fails if a group of the pipelines has a member, or may have one.
func (l *List) refuseWorkers(ctx context.Context) error {
	for _, p := range l.request.Plans {
		for _, group := range l.groupsOf(p) {
			if err := l.refuseMembers(ctx, p, group); err != nil {
				return err
			}
		}
		if err := l.refuseExporters(ctx, p); err != nil {
			return err
		}
	}
	return nil
}

func (l *List) refuseMembers(ctx context.Context, p *planner.Plan, group string) error {
	g, err := l.request.Cluster.DescribeGroup(ctx, group)
	if err != nil {
		return cluster.Denied(err, "find out whether workers run in group "+group)
	}
	if len(g.Members) > 0 {
		return fmt.Errorf("pipeline %s is running: consumer group %s has a member at %s. Stop its workers first. A "+
			"worker that was killed remains a member until its --session-timeout expires",
			p.Spec.Name, group, g.Members[0].ClientHost)
	}
	return nil
}

// checkOtherGroups looks for the pipelines that the spec files do not show.
func (l *List) checkOtherGroups(ctx context.Context) error {
	for _, group := range slices.Sorted(maps.Keys(l.commits)) {
		if l.isOwn(group) {
			continue
		}
		if err := cmp.Or(l.checkTwin(ctx, group), l.checkReader(group)); err != nil {
			return err
		}
	}
	return nil
}

// checkTwin keeps the topics that the same pipeline writes under another --group. Its records cannot be
// told from ours, and without this check a forgotten flag would delete the results of production.
func (l *List) checkTwin(ctx context.Context, group string) error {
	if l.isExportOfAnother(group) {
		return nil
	}
	for _, p := range l.request.Plans {
		prefix, ok := groupname.Prefix(group, p.Spec.Identity())
		sinks, letters := l.sharedWith(p, group)
		if !ok || !sinks && !letters {
			continue
		}
		if sinks {
			if err := l.refuseMembers(ctx, p, group); err != nil {
				return err
			}
		}
		for _, item := range l.doomedTopics() {
			if item.Plan == p && item.Kind != State && (sinks || item.Kind == DeadLetters) {
				item.keep("the pipeline has also run with --group %s; reset that group too", prefix)
			}
		}
	}
	return nil
}

// sharedWith reports whether a group with the id of a pipeline may write its sinks, and its dead letters.
// The name of the latter follows from the id alone, unless a spec says otherwise.
func (l *List) sharedWith(p *planner.Plan, group string) (sinks, letters bool) {
	sinks = len(l.commits[group]) == 0 // it has only just joined
	for id, commit := range l.commits[group] {
		k, err := checkpoint.DecodeCheckpoint(commit.Metadata, commit.Offset)
		_, reads := p.SourceOf(id.Topic)
		sameTemplate := !slices.Contains(checkpoint.SettingsOf(p.Spec).Changed(k.Settings), specfields.HashSink)
		sinks = sinks || sameTemplate && (reads || err == nil && p.OneSink())
		letters = letters || err == nil
	}
	return sinks, letters
}

// checkReader refuses to delete the source of a pipeline in other files. Other consumers are only named.
func (l *List) checkReader(group string) error {
	isPipeline := map[string]bool{} // by the topics that the group reads
	for id, commit := range l.commits[group] {
		_, err := checkpoint.DecodeCheckpoint(commit.Metadata, commit.Offset)
		isPipeline[id.Topic] = isPipeline[id.Topic] || err == nil
	}
	for _, item := range l.doomedTopics() {
		switch ofPipeline, reads := isPipeline[item.Name]; {
		case ofPipeline:
			return fmt.Errorf("%s is a source of the pipeline with the consumer group %s. Reset that pipeline first", item.Name, group)
		case reads:
			item.Readers = append(item.Readers, group)
		}
	}
	return nil
}
