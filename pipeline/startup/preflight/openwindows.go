package preflight

import (
	"fmt"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/startup/openwindows"
)

// This file finds what a start does to open windows.

// locate finds the positions of some topics. Their state can be large, so it is loaded only after a change of the
// spec. unloaded reports that this has failed.
func (c *check) locate(all Topics, logs cluster.Sampler) (positions []checkpoint.Position, unloaded bool, err error) {
	ids, commits := all.partitions(), c.commitsOf(all)
	positions, err = c.plan.Locate(ids, commits, c.report.Origin, logs)
	changed := slices.ContainsFunc(positions, func(pos checkpoint.Position) bool { return pos.Takeover != nil })
	changed = changed || err == nil && openwindows.MayLackChecks(c.plan, positions)
	if err != nil || !changed || c.State == nil || !c.plan.UsesState() {
		return positions, false, err
	}
	with := &stateLog{Sampler: logs, from: c.State}
	loaded, err := c.plan.Locate(ids, commits, c.report.Origin, with)
	if with.failed {
		return positions, true, nil
	}
	return loaded, false, err
}

// stateLog is a log that loads state, and remembers whether that has failed.
type stateLog struct {
	cluster.Sampler
	from   state.Loader
	failed bool
}

// Load implements state.Loader.
func (l *stateLog) Load(wanted []state.Pointer) (map[state.Pointer][][]byte, error) {
	found, err := l.from.Load(wanted)
	l.failed = l.failed || err != nil
	return found, err
}

// findCosts reports the costs of a start. If all windows are short, only those that matter are worth their lines.
func (c *check) findCosts(start openwindows.Start) {
	long := slices.ContainsFunc(c.plan.Sizes(), func(size *planner.Plan) bool { return size.Snapshots.Enabled })
	for _, k := range openwindows.Of(c.plan, start) {
		matters := k.Code == finding.RecordsMissing || k.Code == finding.TableBackdated || k.NamesWarning
		switch {
		case k.Severity == finding.Note && !long && !matters:
		case k.Code == "":
			c.report.Harmless = append(c.report.Harmless, k)
		default:
			c.report.Findings = append(c.report.Findings, k.Finding(c.plan))
		}
	}
}

// withStakes adds to the refusal of a takeover which windows --accept-offsets would skip, if that is a way on.
func (c *check) withStakes(refusal error, all Topics, l cluster.Logs) error {
	if !cluster.IsUserError(refusal) {
		return refusal
	}
	o, commits := c.report.Origin, c.commitsOf(all)
	o.AcceptOffsets = true
	positions, _ := c.plan.Locate(slices.SortedFunc(maps.Keys(commits), stream.Partition.Compare), commits, o, l.Decoding(c.schemas.Trial)) // after an error there are none
	if skipped := openwindows.Skipped(c.plan, positions); skipped != "" {
		return fmt.Errorf("%w. Skipping loses %s", refusal, skipped)
	}
	return refusal
}
