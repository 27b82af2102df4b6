package plan

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file finds rollups that are added, removed or moved. All else that changes is the same for each
// window size, and is found in the first.

// sizes returns v with the plan of each window size.
func (v *version) sizes() (all []*version) {
	for _, plan := range v.Sizes() {
		all = append(all, &version{Plan: plan, writers: v.writers, topics: v.topics})
	}
	return all
}

// size returns the version of a window size, or nil.
func (v *version) size(length time.Duration) *version {
	all := v.sizes()
	if i := slices.IndexFunc(all, func(size *version) bool { return size.Spec.Window.Size == length }); i >= 0 {
		return all[i]
	}
	return nil
}

// allSinksOf is sinksOf for all window sizes.
func (v *version) allSinksOf(topics []*topic) (sinks []string) {
	for _, size := range v.sizes() {
		sinks = append(sinks, without(size.sinksOf(topics), sinks)...)
	}
	return sinks
}

// firstSink returns the sink of the first size that has the same fields as a sink of any size.
func (v *version) firstSink(sink string) string {
	for _, size := range v.sizes()[1:] {
		if topics := size.bySink()[sink]; len(topics) > 0 {
			return v.sinkOf(topics[0])
		}
	}
	return sink
}

func rollupNames(p spec.Pipeline) (names []string) {
	for _, r := range p.Rollups {
		names = append(names, r.Name)
	}
	return names
}

// checkRollups compares the rollups of the base with the sizes of the next version.
func (c *change) checkRollups() {
	for _, old := range c.base.sizes()[1:] {
		was := old.sinksOf(realOnes(old.topics))
		if next := c.next.size(old.Spec.Window.Size); next == nil {
			c.reportRemovedRollup(old.Spec.Window.Length(), list(was))
		} else if next.Spec.Sink.Topic != old.Spec.Sink.Topic {
			c.report(finding.New(finding.SinkChanged, "Pipeline %s will write its windows of %s to %s instead of %s. "+
				"Switch its consumers to the new topic. Earlier results are not copied.",
				c.name(), old.Spec.Window.Length(), list(next.sinksOf(realOnes(next.topics))), list(was)), "sink.topic")
		} else if from, to := old.Spec.Sink.Name, next.Spec.Sink.Name; from != to && len(was) > 0 && c.base.Spec.Sink.Name == c.next.Spec.Sink.Name {
			c.report(finding.New(finding.SchemaChanged, "The name of the results in %s changes from %s to %s. "+
				"Check the measurements and generated classes that depend on it.", list(was), from, to), "sink.name")
		}
	}
	for _, next := range c.next.sizes()[1:] {
		if c.base.size(next.Spec.Window.Size) == nil && c.next.deployed == nil {
			c.detail("rollup "+next.Spec.Window.Length(), "new; begins with the open window if the source still has its "+
				"records, and otherwise with the next one")
		}
	}
}

func (c *change) reportRemovedRollup(size, sinks string) {
	c.report(finding.New(finding.RollupRemoved, "Pipeline %s will no longer compute windows of %s, so %s will get no "+
		"more results, not even for the window that is open now.", c.name(), size, sinks), "rollups")
}

// checkDeployedRollups compares the rollups that a group has committed with the sizes of the next version.
func (c *change) checkDeployedRollups(d *deployed) {
	for _, r := range d.rollups {
		if size := time.Duration(r.Label); c.next.size(size) == nil {
			w := spec.NominalWindow(size)
			if c.base == nil || c.base.size(size) == nil {
				c.detail("rollup "+w.Length(), "removed")
				c.reportRemovedRollup(w.Length(), "their sinks")
			}
		}
	}
	for i, size := range c.next.Sizes() {
		if closed, added := addedAfter(c.next.positions, i); added {
			text := "new; begins with the first record"
			if closed != stream.None {
				start := cluster.Moment(closed)
				text = fmt.Sprintf("new; begins with the window that starts at %s. For earlier windows, run `%s`",
					start, c.commands(c.next).Backfill("earliest", start, "--only-missing"))
			}
			c.detail("rollup "+size.Spec.Window.Length(), "%s", text)
		}
	}
}

// addedAfter returns the latest committed-through time with which a size begins, if it is a new rollup.
func addedAfter(positions []checkpoint.Position, size int) (closed int64, added bool) {
	closed = stream.None
	for i := range positions {
		if pos := positions[i].Sizes()[size]; pos.Added {
			closed, added = max(closed, pos.Checkpoint.CommittedThrough), true
		}
	}
	return closed, added
}

// changesOnlyRollups reports whether a deploy adds or removes rollups, and does nothing else.
func (c *change) changesOnlyRollups() bool {
	return !slices.ContainsFunc(c.entry.Details, func(d Detail) bool { return !strings.HasPrefix(d.Name, "rollup") })
}
