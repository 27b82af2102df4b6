package plan

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
)

// This file finds out what is deployed, from a group's commits and the last results in its sinks.

// deployed is the version of a pipeline that has committed last.
type deployed struct {
	fingerprint checkpoint.Fingerprint
	settings    checkpoint.Settings // zero if one of the first releases has committed
	rollups     []checkpoint.Nested
	commits     map[string]checkpoint.Checkpoint // by topic: the one that has come furthest
	dropped     []string                         // topics that it reads, and the next version does not
	last        map[string]*lastResult           // by sink
	empty       map[string]bool                  // the sinks that exist, and never had a record
}

func (w *online) readDeployed(ctx context.Context, versions []*version, reports map[*version]preflight.Report) error {
	var sinks []string
	for _, v := range versions {
		sinks = append(sinks, sortedKeys(v.existing)...)
	}
	tails := w.Cluster().Tails(ctx, sorted(sinks), 1)
	w.lookPastBackfills(ctx, tails)
	var mu sync.Mutex
	var errs []error
	cluster.Each(versions, func(v *version) {
		v.findings = append(v.findings, v.foreignRecords(tails, reports[v].Commits)...)
		if v.deployed = deployedOf(v, reports[v].Commits); v.deployed == nil {
			return
		}
		v.deployed.dropped = w.stillRead(ctx, v, reports[v].Commits)
		err := w.readLastResults(ctx, v, tails)
		mu.Lock()
		defer mu.Unlock()
		errs = append(errs, err)
	})
	return errors.Join(errs...)
}

// deployedOf returns nil if the group has no commit of aggrun. Partitions that are no longer read keep
// the fingerprints of older versions, so the commit that has closed the latest window counts, and
// among equals one that v could have made.
func deployedOf(v *version, commits cluster.Commits) *deployed {
	d := &deployed{commits: map[string]checkpoint.Checkpoint{}, last: map[string]*lastResult{}, empty: map[string]bool{}}
	var newest *checkpoint.Checkpoint
	settings := checkpoint.SettingsOf(v.Spec)
	for id, commit := range commits {
		k, err := checkpoint.DecodeCheckpoint(commit.Metadata, commit.Offset)
		if err != nil || commit.Offset < 0 {
			continue
		}
		if known, ok := d.commits[id.Topic]; !ok || k.Largest > known.Largest {
			d.commits[id.Topic] = k
		}
		if newest == nil || k.CommittedThrough > newest.CommittedThrough || k.CommittedThrough == newest.CommittedThrough && k.Fingerprint == v.Fingerprint && len(settings.Changed(k.Settings)) == 0 {
			newest = &k
		}
	}
	if newest == nil {
		return nil
	}
	d.fingerprint, d.settings, d.rollups = newest.Fingerprint, newest.Settings, newest.Rollups()
	return d
}

// stillRead returns the topics that the deployed version reads and v does not. A group keeps the offsets
// of topics for days after they were dropped. So its members are asked. Without any, a topic
// counts unless it was left behind: it has unread records, and another one was read further.
func (w *online) stillRead(ctx context.Context, v *version, commits cluster.Commits) []string {
	d := v.deployed
	others := slices.DeleteFunc(sortedKeys(d.commits), func(name string) bool { return !w.listed.Has(name) || v.reads(&topic{name: name}) })
	if len(others) == 0 || d.namesSameTopics(v) {
		return nil
	}
	if assigned := w.assigned(ctx, v); len(assigned) > 0 {
		return without(others, without(others, assigned))
	}
	furthest := int64(stream.None)
	for _, t := range v.topics {
		if k, ok := d.commits[t.name]; ok {
			furthest = max(furthest, k.Largest)
		}
	}
	bounds, _ := w.Cluster().Bounds(ctx, others) // without them, no topic seems to be left behind
	unread := map[string]bool{}
	for id, b := range bounds {
		unread[id.Topic] = unread[id.Topic] || b.End.Stable > commits[id].Offset
	}
	return slices.DeleteFunc(others, func(name string) bool {
		k := d.commits[name]
		return k.Fingerprint != d.fingerprint || k.Settings != d.settings || unread[name] && furthest > stream.Plus(k.Largest, int64(v.Spec.Window.Longest()), int64(v.Spec.Window.Grace))
	})
}

// assigned returns the topics that the members of a group have.
func (w *online) assigned(ctx context.Context, v *version) (topics []string) {
	members, _ := w.Cluster().Members(ctx, w.Config.GroupOf(v.Plan))
	for _, m := range members {
		if assignment, ok := m.Assigned.AsConsumer(); ok {
			for _, t := range assignment.Topics {
				topics = append(topics, t.Topic)
			}
		}
	}
	return topics
}
