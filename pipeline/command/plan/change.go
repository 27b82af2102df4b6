package plan

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/specfields"
)

// change is what a deploy does to one pipeline.
type change struct {
	*review
	next *version // nil: the pipeline is removed
	base *version // nil: the base does not have it, or there is no base
	same bool     // both have the same settings, and their topics have the same schemas

	otherSchemas bool // the base has other schemas for its topics

	fields   []specfields.Change // those that differ from the base
	entry    Pipeline
	findings []finding.Finding   // about the change
	state    []finding.Finding   // about next, whatever came before it
	lost     map[string][]column // the fields that results lose, by sink

	formerTables []*exportTable // those of the base, once baseTables has found them
}

// pairByID makes a change for each id.
func (r *review) pairByID(versions, base []*version) {
	byID := map[string]*change{}
	for _, v := range versions {
		byID[v.id()] = &change{review: r, next: v}
		r.changes = append(r.changes, byID[v.id()])
	}
	for _, v := range base {
		v.isBase = true
		if c := byID[v.id()]; c != nil {
			c.base, c.same = v, len(specfields.Changes(v.Spec, c.next.Spec)) == 0
		} else {
			r.changes = append(r.changes, &change{review: r, base: v})
		}
	}
}

// compare runs the checks that concern this pipeline alone.
func (c *change) compare() {
	c.lost = map[string][]column{}
	if c.next == nil {
		c.describeRemoved()
		return
	}
	c.entry = Pipeline{Name: c.next.Spec.Name}
	if c.base != nil && !c.same {
		c.compareWithBase()
	}
	if d := c.next.deployed; d != nil && (c.base == nil || !d.isOf(c.base)) {
		c.compareWithDeployed(d)
	}
	if d := c.next.deployed; d != nil {
		c.checkDeployedRollups(d)
	}
	c.checkEarlyAlerts()
	c.entry.Action = c.action()
	harmless := c.checkOpenWindows()
	c.checkState()
	c.checkCarry()
	c.placeResets()
	c.describe(harmless)
	c.checkExport()
}

func (c *change) compareWithBase() {
	c.fields = specfields.Changes(c.base.Spec, c.next.Spec)
	c.entry.Details = detailsOf(c.fields)
	c.describeEdits()
	c.describeDismissals()
	c.checkIdentity()
	c.checkTopics()
	c.checkLimits()
	c.checkDeadLetters()
	c.checkUpdates()
	c.checkRollups()
	c.checkIgnoredChanges()
	if kept := c.checkSinks(); len(kept) > 0 {
		c.checkFormat(kept)
		c.checkSinkTime(kept)
		c.checkWindows(kept)
		c.checkHaving(kept)
		c.checkResults(kept)
		c.checkSinkTypes(kept, c.base.Spec.Sink, c.base.writes)
	}
	c.checkMergedSeries()
}

// hasBase reports whether the base is known to have the pipeline, or not to have it.
func (c *change) hasBase() bool {
	return c.base != nil || c.Based && !slices.Contains(c.Invalid, c.next.id())
}

func (c *change) action() Action {
	switch {
	case c.Offline && !c.hasBase():
		return Unknown
	case c.base == nil && c.next.deployed == nil:
		return Add
	case len(c.entry.Details) > 0:
		return Change
	case c.base == nil && c.hasBase(): // it was removed from the base, or another spec has it
		return Add
	}
	return Keep
}

// report adds a finding about the change, at a path of the new version.
func (c *change) report(f finding.Finding, path string) {
	c.findings = append(c.findings, f.At(c.next.Spec, path))
}

func (c *change) has(code finding.Code) bool {
	return slices.ContainsFunc(c.findings, func(f finding.Finding) bool { return f.Code == code })
}

func (c *change) detail(name, format string, args ...any) {
	c.addDetail(Detail{Name: name, Text: fmt.Sprintf(format, args...)})
}

func (c *change) addDetail(d Detail) {
	if !slices.Contains(c.entry.Details, d) {
		c.entry.Details = append(c.entry.Details, d)
	}
}

func (c *change) name() string { return c.next.Spec.Name }

// as returns a finding with another severity than the usual one.
func as(s finding.Severity, f finding.Finding) finding.Finding {
	f.Severity = s
	return f
}
