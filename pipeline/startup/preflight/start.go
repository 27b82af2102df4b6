package preflight

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/spec"
)

// This file warns of a start that has no effect because the group has offsets, and says how to start over. It also
// notices a pipeline that does start over on a sink with results.

// ignoredStart returns the warning about a flag or a setting, which what names.
func (c *check) ignoredStart(what string) finding.Finding {
	f := finding.New(finding.StartIgnored, "%s has no effect, because consumer group %s has offsets and the "+
		"pipeline continues from them. To start over, stop its workers, and delete its results and offsets with "+
		"`%s`. To keep the existing results as well, give the pipeline a new id and a new sink instead.",
		what, c.Group, c.Commands.Reset())
	return f.Keyed(what, c.Group).With("group", c.Group)
}

// warnOfStart warns of --start, and of a start that was changed in the spec. One that stays in the spec
// has had its effect.
func warnOfStart(c *check, usable Topics) {
	switch {
	case c.report.First || c.report.Refusal != nil || !c.Began.IsZero():
	case c.Start == nil:
		if hasNewStart(c, usable) {
			c.warn("start", c.ignoredStart("The changed start"))
		}
	case c.Start.Kind == spec.StartEarliest && len(c.uncommitted(usable.partitions(), c.report.Commits)) > 0:
		// Topics without offsets do begin there, whatever their sinks have.
	default:
		c.warn("", c.ignoredStart("--start"))
	}
}

// howToStartOver advises a pipeline without offsets whose sink has its results. aggrun reset keeps a sink that others
// write too, so it would not help there. A start reads only the last records of a sink and may miss the other
// writers, which is why the usual advice mentions that case as well.
func (c *check) howToStartOver(sink string, w *written) string {
	const again = "start once with `--start earliest`, which writes the windows again after the old results"
	writesToo := func(p *planner.Plan) bool { return p.Spec.Identity() != c.plan.Spec.Identity() && p.Writes(sink) }
	if len(w.others) > 0 || len(w.writers) > 0 || slices.ContainsFunc(c.Writers, writesToo) {
		return "Others write to this sink too, so its old results cannot be deleted. To start over, " + again
	}
	return "To start over, delete the results with `" + c.Commands.Reset() + "`. If that command keeps the sink, " + again
}

// startOverLimit is how long noteStartingOver may search. --start is also the way out if a sink is too long to be searched.
const startOverLimit = 10 * time.Second

// noteStartingOver finds the sinks whose windows --start may write a second time, so that these results can be labelled for
// a second stage, and so that a start after the last of them gives windows-uncertain. A sink that cannot be searched does
// not keep the pipeline from starting, but then there is neither a label nor a warning.
func (c *check) noteStartingOver(ctx context.Context, usable Topics) {
	sinks := c.existing(c.uncommitted(usable.partitions(), c.report.Commits))
	if len(sinks) == 0 {
		return
	}
	lastEnds, _, _ := c.cluster.LastWindows(ctx, c.plan, sinks, startOverLimit, c.Log)
	o := &c.report.Origin
	o.StartsOver = maps.Clone(o.StartsOver) // A membership may be reading the old map.
	if o.StartsOver == nil {
		o.StartsOver = map[string]int64{}
	}
	maps.Copy(o.StartsOver, lastEnds)
}

// hasNewStart reports whether the spec has a start, and all commits that know of one know another. A
// partition without new records may keep an old commit, so one with this start is enough.
func hasNewStart(c *check, usable Topics) (differs bool) {
	if !specfields.IsSet(c.plan.Spec, "start") {
		return false // removing a start that has had its effect asks for nothing
	}
	for _, commit := range c.commitsOf(usable) {
		switch k, err := checkpoint.DecodeCheckpoint(commit.Metadata, commit.Offset); {
		case err != nil || k.Start == 0:
		case k.Start == c.plan.Start:
			return false
		default:
			differs = true
		}
	}
	return differs
}
