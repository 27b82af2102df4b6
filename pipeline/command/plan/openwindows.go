package plan

import (
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/startup/openwindows"
)

// This file finds what a deploy does to open windows and series. Online, the checks of startup have found that. Offline,
// and if the state topic cannot be read, it follows from the two specs.

// checkOpenWindows returns the costs that are no findings.
func (c *change) checkOpenWindows() (harmless []openwindows.Cost) {
	costs, unread := c.next.costs, c.next.has(finding.StateUnread)
	if c.base == nil || c.same || c.base.id() != c.next.id() {
		return costs
	}
	if unread && c.next.deployed != nil && c.next.deployed.isOf(c.base) {
		c.next.findings = slices.DeleteFunc(c.next.findings, func(f finding.Finding) bool { return f.Code == finding.StateUnread })
	}
	// Commits do not say whether the deployed version has revisions that could end, but the base does.
	if c.base.Spec.Updates.Revise == 0 && c.next.deployed != nil && c.next.deployed.isOf(c.base) {
		c.next.findings = slices.DeleteFunc(c.next.findings, func(f finding.Finding) bool { return f.Code == finding.RevisionsEnded })
	}
	var found []openwindows.Cost
	if c.Offline {
		found = slices.Concat(openwindows.OfEdits(c.next.Plan, c.editedTables()), c.backdating())
	}
	for _, size := range c.stateChanges() {
		switch {
		case c.Offline:
			found = slices.Concat(found, openwindows.OfChange(size), openwindows.OfSeries(size))
			if !openwindows.HasEndedRevisions(found) {
				found = append(found, openwindows.OfRevisions(size)...)
			}
		case unread:
			lacking := slices.DeleteFunc(openwindows.OfChange(size), func(k openwindows.Cost) bool { return k.Code != finding.ValuesMissing })
			found = slices.Concat(found, lacking, openwindows.OfSeries(size))
		}
	}
	for _, k := range found {
		if k.Code == "" {
			costs = append(costs, k)
		} else {
			c.findings = append(c.findings, k.Finding(c.next.Plan))
		}
	}
	return costs
}

// stateChanges compares each window size with the one of the base that it continues.
func (c *change) stateChanges() (all []openwindows.Change) {
	for i, next := range c.next.sizes() {
		old := c.base.size(next.Spec.Window.Size)
		if old == nil && i == 0 {
			old = c.base
		}
		if old != nil {
			all = append(all, c.stateChange(old, next))
		}
	}
	return slices.DeleteFunc(all, func(size openwindows.Change) bool {
		// Under the same fingerprint, a topic can still have moved to a source with other settings.
		same := size.Old.Fingerprint == size.Next.Fingerprint && size.Difference == checkpoint.SameRows && len(size.Lacks) == 0
		return len(size.Sinks) == 0 || same && len(size.Left) == 0 && !size.Unchecked && openwindows.OfRevisions(size) == nil
	})
}

func (c *change) stateChange(old, next *version) openwindows.Change {
	size := openwindows.Change{Old: old.Plan, Next: next.Plan, KeepOpen: c.KeepOpen}
	var kept []*topic
	for _, t := range realOnes(old.topics) {
		source, ok := next.sourceOf(t)
		if !ok {
			continue
		}
		if old.Plan.Sources[t.source].Basis != next.Plan.Sources[source].Basis {
			size.OtherBasis = true
		}
		stored := old.NewLayout(t.source)
		_, _ = old.addFields(stored, t, next) // startup reports fields that cannot be used
		difference, lacks := next.Plan.ChangeFrom(source, stored)
		size.Difference = max(size.Difference, difference)
		size.Lacks = append(size.Lacks, lacks...)
		size.Unchecked = size.Unchecked || next.Plan.LacksAfter(source, stored).Unchecked
		kept = append(kept, t)
	}
	if c.editedTables() != nil {
		size.Difference = max(size.Difference, checkpoint.OtherTables)
	}
	if splitsSource(kept, next) {
		size.Difference = checkpoint.OtherFrame
	}
	dropped, _ := onlyIn(c.base, c.next)
	shared := old.sinksOf(kept)
	size.Left = namesOf(slices.DeleteFunc(dropped, func(t *topic) bool { return !slices.Contains(shared, old.sinkOf(t)) }))
	size.Sinks, size.Lacks = next.sinksOf(kept), sorted(size.Lacks)
	return size
}

// splitsSource reports whether some topics of one old source are in different sources of next, which share a sink and
// have operations. A start cannot tell then which of the stored fields belong to which of them.
func splitsSource(kept []*topic, next *version) bool {
	type former struct {
		source int
		sink   string
	}
	destinations := map[former]int{}
	for _, t := range kept {
		key := former{t.source, next.sinkOf(t)}
		source, _ := next.sourceOf(t)
		if other, ok := destinations[key]; ok && other != source {
			return len(next.Spec.Operations) > 0
		}
		destinations[key] = source
	}
	return false
}
