package plan

import (
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/startup/openwindows"
)

// This file finds the changes after which a group that has a partial result may no longer meet having. It then gets no
// final result, so the partial one stays its latest version.

// checkEarlyAlerts compares the next version with the base, and with the deployed version if that is another one.
func (c *change) checkEarlyAlerts() {
	if c.next.Plan.Lasting == nil {
		return
	}
	cause := ""
	if c.base != nil && !c.same && c.base.writesPartials() {
		cause = c.whyAlertsMayLapse()
	}
	d := c.next.deployed
	isOtherThanBase := d != nil && (c.base == nil || !d.isOf(c.base))
	// A commit does not show whether its version had updates, or what its threshold was.
	if cause == "" && isOtherThanBase && c.next.writesPartials() && (len(d.dropped) > 0 || changesRecords(d.differsIn(c.next))) {
		cause = "The deployed version may have another having condition, or other values in its open windows " +
			"(pass the deployed specs as --base to find out)"
	}
	if cause == "" {
		return
	}
	where := "the updates topic"
	if c.next.Spec.Export.Enabled() {
		where += " and in the exported table"
	}
	c.report(finding.New(finding.ValuesChanged, "%s, so a group that already has a partial result may no longer qualify. "+
		"It then gets no final result, and its partial result stays in %s. To remove such results, backfill the windows "+
		"with --overwrite and --withdraw after they have closed.", cause, where), "having")
}

func (v *version) writesPartials() bool {
	return slices.ContainsFunc(v.Sizes(), func(size *planner.Plan) bool { return size.PartialEvery() > 0 })
}

// whyAlertsMayLapse returns the beginning of a sentence, or "" if all that has qualified under the base still does.
func (c *change) whyAlertsMayLapse() string {
	old := c.base.Plan
	next := c.next.Plan
	isRedefined := func(read planner.ResultRead) bool {
		_, was := c.base.definition(column{name: read.Name})
		_, is := c.next.definition(column{name: read.Name})
		return c.isRedefined(was, is)
	}
	switch {
	case old.Lasting == nil || !old.Lasting.Implies(next.Lasting):
		return "The new having condition can be stricter than before"
	case slices.ContainsFunc(old.Having.Reads, isRedefined):
		return "A value in the having condition gets another meaning"
	case slices.ContainsFunc(c.stateChanges(), recomputes):
		return "The open windows may be computed again with other values"
	}
	return ""
}

// recomputes reports whether a change can give the open windows of one size other records. Even a new aggregate can do
// that, because it may read a field whose value makes a record bad.
func recomputes(size openwindows.Change) bool {
	if size.Difference != checkpoint.SameRows || len(size.Lacks) > 0 || len(size.Left) > 0 {
		return true
	}
	// Difference compares the identities of stored state, which short windows do not have.
	hasIdentity := size.Next.Snapshots.Enabled
	changed := size.Next.Fingerprint.Changed(size.Old.Fingerprint)
	return !hasIdentity && changesRecords(without(changed, []string{specfields.HashAggregates}))
}

// changesRecords reports whether one of some parts of the fingerprint can decide which records a window has.
func changesRecords(hashes []string) bool {
	return slices.ContainsFunc(hashes, func(hash string) bool { return specfields.EffectOf(hash) >= specfields.Records })
}
