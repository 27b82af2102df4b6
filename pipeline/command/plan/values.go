package plan

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/startup/localrun"
)

// This file finds result fields that keep their names, but not their meaning.

// checkValues compares how the fields that both versions have are computed.
func (c *change) checkValues(sinks []string, kept []both) {
	differences, compared := c.differences(sinks)
	if len(differences) > 0 {
		detail := Detail{Name: "values", Text: differencesText(differences), WithoutValues: differingFields(differences)}
		c.addDetail(detail)
	}
	v := valueChanges{c, sinks, differences, compared}
	for _, pair := range c.pairSources() {
		v.checkSource(pair[0], pair[1])
	}
	old, next := c.base.Spec, c.next.Spec
	if len(next.Operations) > 0 && len(old.Operations) > 0 {
		v.checkSetting("min_sample_size", fmt.Sprint(old.MinSample), fmt.Sprint(next.MinSample))
		v.checkSetting("small_sample", string(old.SmallSample), string(next.SmallSample))
	}
	v.checkColumns(kept)
	if len(differences) > 0 && !slices.ContainsFunc(c.findings, func(f finding.Finding) bool { return f.Severity > finding.Note }) {
		f := finding.New(finding.ValuesChanged, "Recent records give different results with this change: %s.", differencesText(differences))
		c.report(f.Quoting(differencesText(differences), differingFields(differences)), "")
	}
}

// valueChanges reports the settings that change values.
type valueChanges struct {
	*change
	sinks       []string
	differences []localrun.Difference
	compared    bool // both versions were tried on recent records
}

// pairSources returns the sources of the base and of the next version that read the same topic.
func (c *change) pairSources() (pairs [][2]*planner.Source) {
	seen := map[[2]int]bool{}
	for _, t := range c.next.topics {
		if source, ok := c.base.sourceOf(t); ok && !seen[[2]int{source, t.source}] {
			seen[[2]int{source, t.source}] = true
			pairs = append(pairs, [2]*planner.Source{c.base.Plan.Sources[source], c.next.Plan.Sources[t.source]})
		}
	}
	return pairs
}

func (v valueChanges) checkSource(was, is *planner.Source) {
	old := was.Spec
	next := is.Spec
	v.check(next.Path+".where", v.base.inSource(was, was.WhereTree()), v.next.inSource(is, is.WhereTree()), nil)
	v.check(next.Path+".unique", v.base.uniqueMeaning(was), v.next.uniqueMeaning(is), nil)
	v.checkSetting(next.Path+".missing", specfields.MissingText(old), specfields.MissingText(next))
	v.check(next.Path+".time", v.base.timeMeaning(was), v.next.timeMeaning(is), nil)
	v.checkSetting(next.Path+".within", old.Within, next.Within)
	v.checkSetting(next.Path+".key", string(old.Key), string(next.Key))
	v.checkSetting(next.Path+".format", specfields.FormatText(old.Format), specfields.FormatText(next.Format))
	if old.Schema != nil && next.Schema != nil {
		v.checkSetting(next.Path+".format.message", old.Schema.Message, next.Schema.Message)
	}
	v.checkSetting(next.Path+".registry", old.Registry, next.Registry)
}

// checkColumns reports each aggregate, and each field with operations, whose definition changes.
func (v valueChanges) checkColumns(kept []both) {
	type change struct{ path, old, next string }
	var order []change
	names := map[change][]string{}
	meanings := map[change][2]meaning{}
	for _, k := range kept {
		_, old := v.base.definition(k.old)
		path, next := v.next.definition(k.next)
		if k.old.op != k.next.op {
			old, next = v.base.asAggregate(k.old, old), v.next.asAggregate(k.next, next)
			if k.old.op != "" && k.next.op != "" { // sink.fields does not have the operation
				path = "operations"
			}
		}
		if v.isRedefined(old, next) {
			key := change{path, old.String(), next.String()}
			meanings[key] = [2]meaning{old, next}
			if names[key] == nil {
				order = append(order, key)
			}
			names[key] = append(names[key], k.next.name)
		}
	}
	for _, key := range order {
		v.check(key.path, meanings[key][0], meanings[key][1], without(names[key], nil))
	}
}

// checkSetting is check for a setting that holds no expression.
func (v valueChanges) checkSetting(path, old, next string) {
	v.check(path, literal(old), literal(next), nil)
}

// check reports a setting whose meaning changes. It affects some fields, or with nil all.
func (v valueChanges) check(path string, old, next meaning, fields []string) {
	if !v.isRedefined(old, next) {
		return
	}
	old.legend, next.legend = without(old.legend, next.legend), without(next.legend, old.legend) // The rest is no news.
	differences := slices.DeleteFunc(slices.Clone(v.differences), func(d localrun.Difference) bool { return fields != nil && !slices.Contains(fields, d.Name) })
	f := finding.New(finding.ValuesChanged, "The setting %s changes from %s to %s, which affects the values in %s.",
		path, shown(old.String()), shown(next.String()), list(v.sinks))
	if fields != nil {
		f.Message = fmt.Sprintf("The values of %s in %s will be computed from %s instead of %s, under the same name.",
			list(fields), list(v.sinks), next, old)
	}
	switch {
	case len(differences) > 0:
		f.Message += " In recent records: " + differencesText(differences) + "."
		f = f.Quoting(differencesText(differences), differingFields(differences))
	case v.compared && v.base.sample.Used == v.next.sample.Used && v.base.sample.Results() == v.next.sample.Results():
		f.Message += " Recent records give the same results."
		if isRearranged(old, next) {
			f.Severity = finding.Note
		}
	}
	if v.base.sample != nil && v.base.sample.Used == 0 && v.next.sample != nil && v.next.sample.Used > 0 {
		f.Severity = finding.Note // it fixes a pipeline that makes nothing
	}
	v.report(f, path)
}

// differences returns the fields whose values differ when both versions are tried on recent records.
// compared is false if either has no results.
func (c *change) differences(sinks []string) (all []localrun.Difference, compared bool) {
	if c.base.sample == nil || c.next.sample == nil {
		return nil, false
	}
	for _, sink := range sinks {
		old, next := c.base.sample.Sinks[sink], c.next.sample.Sinks[sink]
		if old == nil || next == nil || len(old.Results) == 0 || len(next.Results) == 0 {
			continue
		}
		compared = true
		for _, d := range next.Differences(old) {
			if !slices.ContainsFunc(all, func(known localrun.Difference) bool { return known.Name == d.Name }) {
				all = append(all, d)
			}
		}
	}
	return all, compared
}

// differingFields is differencesText without the examples.
func differingFields(all []localrun.Difference) string {
	var names []string
	for _, d := range all {
		names = append(names, d.Name)
	}
	return "other values of " + list(names)
}

// differencesText has an example of each of the first few fields.
func differencesText(all []localrun.Difference) string {
	const examples = 3
	var parts []string
	for i, d := range all {
		if i < examples {
			d.Name += d.Element + " " + shortened(d.Old) + " -> " + shortened(d.New)
		}
		parts = append(parts, d.Name)
	}
	return list(parts)
}
