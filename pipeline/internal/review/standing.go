package review

import (
	"regexp"
	"slices"

	"github.com/aggrun/aggrun/internal/finding"
	"github.com/aggrun/aggrun/internal/preview"
	"github.com/aggrun/aggrun/spec"
)

// This file collects what is to be said of a version whatever came before it. A warning of that kind
// would fail every later pull request, so it is a note unless this change brings it. What startup
// refuses stays an error.

func (c *change) checkState() {
	observed := slices.Concat(c.next.findings, c.next.sampleFindings())
	written := slices.Concat(c.next.ignoredSettings(), c.next.ignoredAtSinks())
	c.state = observed
	c.checkBadRecords()
	if c.base == nil && c.runsAlready() {
		c.demote(func(f finding.Finding) bool { return f.Code != finding.PatternUnused }) // a fingerprint has no topics
	}
	if c.base == nil && c.next.deployed != nil && c.next.Spec.Start.Kind != spec.StartEarliest {
		written = append(written, as(finding.Note, c.next.ignored("start", onlyAtFirst, c.name()))) // it may have had its effect
	}
	c.state = append(c.state, written...)
	switch {
	case c.same:
		c.demote(func(finding.Finding) bool { return true })
	case c.base != nil:
		before := slices.Concat(c.base.findings, c.base.sampleFindings(), c.base.ignoredSettings(), c.base.ignoredAtSinks())
		c.demote(func(f finding.Finding) bool {
			return slices.ContainsFunc(before, func(old finding.Finding) bool { return isSame(old, f) })
		})
	}
}

// runsAlready reports whether the deployed version reads the same records and fields.
func (c *change) runsAlready() bool {
	d := c.next.deployed
	return d != nil && (c.entry.Action == preview.Keep || len(c.findings) == 0 && len(without(d.differsIn(c.next), []string{aspectOperations, aspectGrace})) == 0)
}

// demote makes standing warnings notes. Bad records alone refuse nothing, so they become a warning.
func (c *change) demote(stands func(finding.Finding) bool) {
	for i, f := range c.state {
		if (f.Severity == finding.Warning || f.Code == finding.OnlyBadRecords) && stands(f) {
			c.state[i].Severity--
		}
	}
}

// varying matches the parts of a message that differ between two versions of a file, or two moments.
var varying = regexp.MustCompile(`\S+:\d+:\d+|\d{4}-\d\d-\d\dT\S+`)

func isSame(a, b finding.Finding) bool {
	if a.Code == finding.NumbersNotAggregated { // it lists fewer when a field is added
		return a.Code == b.Code
	}
	return a.Code == b.Code && a.Topic == b.Topic && varying.ReplaceAllString(a.Message, "") == varying.ReplaceAllString(b.Message, "")
}
