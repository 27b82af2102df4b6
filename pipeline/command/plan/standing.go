package plan

import (
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/spec"
)

// This file collects what is to be said of a version whatever came before it. A warning of that kind
// would fail every later pull request, so it is a note unless this change brings it. What startup
// refuses stays an error.

func (c *change) checkState() {
	observed := slices.Concat(c.next.findings, c.next.sampleFindings())
	written := slices.Concat(c.next.ignoredAtSinks(), c.atFirstStart(c.next), preflight.SpecFindings(c.next.Plan, c.next.writers))
	c.state = observed
	c.checkBadRecords()
	if c.base == nil && c.next.deployed != nil {
		c.demote(c.deployedHas)
	}
	if c.base == nil && c.next.deployed != nil && c.next.Spec.Start.Kind != spec.StartEarliest {
		written = append(written, c.next.ignoredStart(finding.Note)...) // it may have had its effect
	}
	c.state = append(c.state, written...)
	switch {
	case c.same:
		c.demote(func(finding.Finding) bool { return true })
	case c.base != nil:
		before := slices.Concat(c.base.findings, c.base.sampleFindings(), c.base.ignoredAtSinks(), c.atFirstStart(c.base), preflight.SpecFindings(c.base.Plan, c.base.writers))
		c.demote(among(before))
	}
}

// ofTopics are the codes that say more about topics than about what a spec computes of them.
var ofTopics = []finding.Code{
	finding.NumbersNotAggregated, finding.HistogramsLeftOut, finding.LinesBatched, finding.DecimalsUnread, finding.SinkTimestamps, finding.SinkShared, finding.SourceMirrored,
}

// ofOpenWindows are the codes that only a takeover has.
var ofOpenWindows = []finding.Code{finding.ValuesMissing, finding.WindowsMixed, finding.SeriesReset, finding.StateUnread}

// ofLimits are the codes of limits that stop or block a worker. Any edit can be what exceeds them, even one more operation.
var ofLimits = []finding.Code{finding.TooManySamples, finding.SinkBlocked, finding.ListTooLarge}

// deployedHas guesses, without a base, whether the deployed version has a finding too.
func (c *change) deployedHas(f finding.Finding) bool {
	d := c.next.deployed
	switch {
	case f.Code == finding.PatternUnused, f.Code == finding.WindowsPartial:
		return d.namesSameTopics(c.next)
	case c.entry.Action == Keep:
		return true
	case len(c.findings) > 0 || slices.Contains(ofOpenWindows, f.Code) || slices.Contains(ofLimits, f.Code) || f.Code == finding.SchemaUnusable:
		return false
	}
	harmless := []string{specfields.HashOperations, specfields.HashGrace, specfields.HashErrors, specfields.HashLimits, checkpoint.OrderOfSources}
	return slices.Contains(ofTopics, f.Code) || len(without(slices.Concat(d.differsIn(c.next), d.otherSettings(c.next)), harmless)) == 0
}

// ofLostResults are the codes of results that are removed, refused or null. They stay warnings even if they are not
// new, because the loss shows late or not at all, and is easy to end.
var ofLostResults = []finding.Code{
	finding.ResultsShortLived, finding.ResultsCompacted, finding.ResultsRefused, finding.FieldTypeChanged,
}

// demote makes standing warnings notes. Bad records alone refuse nothing, so they become a warning.
func (c *change) demote(stands func(finding.Finding) bool) {
	for i, f := range c.state {
		staysWarning := slices.Contains(ofLostResults, f.Code) || f.AlwaysNews
		if (f.Severity == finding.Warning || f.Code == finding.OnlyBadRecords) && !staysWarning && stands(f) {
			c.state[i].Severity--
		}
	}
}

// among returns a function that reports whether a finding is the same as one of those before.
func among(before []finding.Finding) func(finding.Finding) bool {
	byTopic := map[string][]finding.Finding{}
	hadUnaggregated := false
	for _, f := range before {
		byTopic[f.Topic] = append(byTopic[f.Topic], f)
		hadUnaggregated = hadUnaggregated || f.Code == finding.NumbersNotAggregated
	}
	return func(f finding.Finding) bool {
		if f.Code == finding.NumbersNotAggregated {
			return hadUnaggregated // Its key changes when a field is added, because it then lists fewer.
		}
		return slices.ContainsFunc(byTopic[f.Topic], f.Same)
	}
}
