package planner

import (
	"cmp"
	"slices"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file makes sure that a counter or a held value can be followed when a lookup table moves it to another group.
//
// With group_by: meter.site and series: device, the series (A, m1) and (B, m1) are the same device, and package windows
// joins their samples. That is right only if the values that come from no table identify the device, so they have to
// include the lookup's key. Otherwise the meters of two sites would be taken for one.

// compileMoving sets Moving, and refuses the uses of tables under which a series cannot be followed. The plan must have
// no other errors.
func (p *Plan) compileMoving(compilers []*sourceCompiler) (errs spec.Errors) {
	functions := p.CarriedFunctions()
	if len(functions) == 0 {
		return nil
	}
	moving := make([]bool, p.Keys)
	for _, d := range compilers {
		if len(d.Lookups) == 0 {
			continue
		}
		errs = append(errs, d.refuseDatedRows(functions[0])...)
		for part := range moving {
			moving[part] = moving[part] || d.lookupsOfGroups(d.Groups[part:part+1]) != nil
		}
	}
	// Sessions and spans are always recomputed after an edit, so without dated rows nothing moves in them.
	if errs != nil || !p.Carries || !slices.Contains(moving, true) {
		return errs
	}
	p.Moving = moving
	for _, d := range compilers {
		if errs = d.checkDevices(functions[0]); errs != nil {
			break
		}
	}
	return errs
}

// refuseDatedRows refuses since where a row could take a series away and bring it back without anyone noticing.
func (d *sourceCompiler) refuseDatedRows(function string) (errs spec.Errors) {
	for _, l := range d.Lookups {
		switch {
		case l.Spec.Since == "":
		case l.InWhere:
			errs = append(errs, d.plan.Spec.Errorf(d.Spec.Path+".where", "where cannot use the lookup %s, which has since, "+
				"together with %s. If a dated row left a series out for a while, that time would still count. "+
				"Put the column into group_by and select the results with having, or move it to a table without since",
				l.Spec.Name, function))
		case (l.InGroups || l.InSeries) && d.plan.FollowsInside:
			errs = append(errs, d.plan.Spec.Errorf(l.Path+".since", "with session windows or window.from, %s cannot follow "+
				"a series that a dated row moves to another group, and would count it in both. "+
				"Take the columns of group_by and series from a table without since", function))
		}
	}
	return errs
}

// checkDevices refuses a moving value that depends on a field which is no part of the key of a series.
func (d *sourceCompiler) checkDevices(function string) spec.Errors {
	p := d.plan
	var fixed, moving []string
	for part, name := range p.KeyNames() {
		if p.Moving[part] {
			moving = append(moving, name)
		} else {
			fixed = append(fixed, name)
		}
	}
	for _, name := range moving {
		at := "group_by"
		if slices.Contains(p.Spec.Series, name) {
			at = "series"
		}
		lacking := d.fieldsBeyond(fixed, name, map[string]bool{})
		if slices.Contains(lacking, name) {
			return spec.Errors{p.Spec.Errorf(at, "%s comes from a lookup table in one source and from the records in another, "+
				"so %s cannot follow a series that changes its group. Give each source the lookup", name, function)}
		}
		if lacking != nil {
			ofPrices := ""
			if p.isDatedColumn(name) {
				ofPrices = ". " + PriceAdvice
			}
			return spec.Errors{p.Spec.Errorf(at, "%s comes from a lookup table and depends on %s, which %s needs to tell "+
				"series apart and to follow one that changes its group. If that is the same in all records of a series, write %s. "+
				"Otherwise do not group by %[1]s, and use a condition such as that of increase_if instead%[5]s",
				name, words.List(lacking, 8), function, p.Spec.Advise(advice.Set("series", slices.Concat(p.Spec.Series, lacking))), ofPrices)}
		}
	}
	return nil
}

// fieldsBeyond returns the fields of a record on which a value depends, apart from the known ones and the event time. All
// names are as outside the source. seen has those that were visited already.
func (s *Source) fieldsBeyond(known []string, name string, seen map[string]bool) (fields []string) {
	covers := func(other string) bool {
		_, isEntry := spec.EntryOf(other, name)
		return isEntry || s.digestOutside(other) == s.digestOutside(name)
	}
	isTime := s.isEventTime(name) || s.Spec.Time != nil && s.path(name) == s.Spec.Time.Field
	if seen[name] || slices.ContainsFunc(known, covers) || isTime {
		return nil
	}
	seen[name] = true
	if l, _ := s.lookupOf(name); l != nil {
		for _, key := range l.Spec.Key {
			fields = append(fields, s.fieldsBeyond(known, s.keyName(key), seen)...)
		}
		return fields
	}
	f, isDerived := s.find(name)
	if !isDerived {
		return []string{name}
	}
	for _, r := range f.tree.Names() {
		fields = append(fields, s.fieldsBeyond(known, cmp.Or(s.Spec.Map[r.Name], r.Name), seen)...)
	}
	return fields
}

// feedsCounter reports whether differences are taken of a value that depends on a lookup.
func (d *sourceCompiler) feedsCounter(l *Lookup) bool {
	for i, in := range d.plan.Inputs {
		if slices.ContainsFunc(in.Kinds, stream.IsDifference) && d.inputDependsOn(i, l) {
			return true
		}
	}
	return false
}
