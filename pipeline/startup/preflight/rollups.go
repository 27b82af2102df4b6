package preflight

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file repeats the checks that depend on the window or the sink for each rollup.

// eachSize runs a check for each window size. Meanwhile the plan is that of the size alone, and the topics
// have its sinks. What is wrong with a topic in any size excludes it in all.
func (c *check) eachSize(all Topics, run func(usable Topics) error) error {
	whole := c.plan
	defer c.become(whole)
	for i, size := range whole.Alone() {
		c.become(size)
		known := map[*Topic]int{}
		for _, a := range all {
			known[a] = len(a.unsuitable)
		}
		if err := run(all.Usable()); err != nil {
			return err
		}
		for a, n := range known {
			if i > 0 {
				a.unsuitable = append(a.unsuitable[:n], ofRollup(whole.Spec.Rollups[i-1].Name, a.unsuitable[n:], a.unsuitable[:n])...)
			}
		}
	}
	return nil
}

// forSizes is eachSize for a check that cannot fail.
func (c *check) forSizes(all Topics, run func(usable Topics)) {
	_ = c.eachSize(all, func(usable Topics) error { run(usable); return nil })
}

func (c *check) become(plan *planner.Plan) {
	if c.plan == plan {
		return
	}
	c.plan = plan
	for _, a := range c.report.Topics {
		a.Sink = plan.Sink(a.Name)
	}
}

// ofRollup names the rollup in its errors, and leaves out those that the first size has too.
func ofRollup(name string, errs, known []error) (named []error) {
	for _, err := range errs {
		if !slices.ContainsFunc(known, func(k error) bool { return k.Error() == err.Error() }) {
			named = append(named, fmt.Errorf("rollup %s: %w", name, err))
		}
	}
	return named
}

// checkAdded finds the last results in the sinks of rollups that the group's commits lack, whoever wrote them.
// A pipeline that has computed the same windows must have stopped, or both would write them.
func (c *check) checkAdded(ctx context.Context, all Topics) error {
	added := c.plan.Added(c.commitsOf(all))
	if len(added) == 0 {
		return nil
	}
	if err := c.noteRecreatedEarlier(ctx, all.Usable()); err != nil {
		return err
	}
	return c.eachSize(all, func(usable Topics) error {
		sinks := c.existing(slices.DeleteFunc(slices.Clone(added), func(sink string) bool {
			return !slices.ContainsFunc(usable, func(a *Topic) bool { return a.Sink == sink })
		}))
		if len(sinks) == 0 {
			return nil
		}
		found, _, err := findWritten(ctx, c, usable, sinks)
		if err != nil {
			return err
		}
		for _, sink := range sinks {
			w := found[sink]
			warnOfShared(c, sink, w)
			if w.end == stream.None || w.by == nil || !isAtWork(ctx, c, w) {
				continue
			}
			busy := stream.Stopf("%s still writes its results into %s, the sink of the new rollup %s, so windows would "+
				"be written twice. Stop that writer first. The rollup then continues after its last result",
				w.by, sink, c.plan.Spec.Window.Length())
			if err := c.refuse(finding.SinkBusy, "rollups", busy); err != nil {
				return err
			}
		}
		return c.notesShards(ctx, found)
	})
}

// notesShards adds to the origin how far each shard has written in the sinks in which results were found.
func (c *check) notesShards(ctx context.Context, found map[string]*written) error {
	ends, err := c.cluster.ByShard(ctx, c.plan, latestWindows(found), func(f finding.Finding) {
		c.warn("", f.Run(c.Commands.Backfill("", "", "--only-missing")))
	})
	c.notesWritten(ends)
	return err
}

// latestWindows returns the end of the latest window of each sink in which results were found.
func latestWindows(found map[string]*written) map[string]int64 {
	latest := map[string]int64{}
	for sink, w := range found {
		if w.end != stream.None {
			latest[sink] = w.end
		}
	}
	return latest
}

// notesWritten adds the last windows of some sinks to the origin.
func (c *check) notesWritten(ends map[string]int64) {
	if c.report.Origin.Written == nil {
		c.report.Origin.Written = map[string]int64{}
	}
	maps.Copy(c.report.Origin.Written, ends)
}

// warnOfSharedName tells of window sizes that a database cannot tell apart.
func (c *check) warnOfSharedName() {
	if p := c.plan.Spec; p.Sink.Name != "" && len(p.Rollups) > 0 && p.Rollups[0].SinkName == "" {
		c.warn("sink.name", finding.New(finding.SinkNameShared, "The results of all window sizes have the same name, "+
			"so a database would store them in one measurement. Sums would count twice, and points with the same time "+
			"would overwrite each other. Write %s.", c.set("sink.name", p.Sink.Name+"_{size}")))
	}
}
