package planner

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/spec"
)

// This file finds out which parts of a source depend on which lookup tables, and refuses those that must not.

const timeFromTable = "the event time cannot depend on a lookup table, because editing the table would move records " +
	"to other windows. Use the fields of the record"

// checkLookupNames finds columns where only the fields of a record can stand.
func (d *sourceCompiler) checkLookupNames() (errs spec.Errors) {
	for _, from := range sortedKeys(d.Spec.Map) {
		if d.inTable(from) || d.inTable(d.Spec.Map[from]) {
			errs = append(errs, d.plan.Spec.Errorf(d.Spec.Path+".map."+from, "map applies only to the fields of a record. "+
				"To give a column of a lookup table another name, use a derived field, as in `derive: {site: meter.site}`"))
		}
	}
	if d.Spec.Time != nil && d.inTable(d.Spec.Time.Field) {
		errs = append(errs, d.plan.Spec.Errorf(d.Spec.Path+".time.field", timeFromTable))
	}
	return errs
}

// noteLookupUses completes the lookups of a source once all its expressions and groups are known.
func (d *sourceCompiler) noteLookupUses() {
	if len(d.Lookups) == 0 {
		return
	}
	if i := d.TimeIndex(); i >= 0 && d.lookupsOf(d.Derived[i].checked) != nil {
		d.errs = append(d.errs, d.plan.Spec.Errorf(d.Spec.Path+".time.field", timeFromTable))
	}
	if d.lookupsOfGroups(d.Unique.by) != nil {
		d.errs = append(d.errs, d.plan.Spec.Errorf(d.Spec.Path+".unique", "deduplication cannot depend on a lookup table, "+
			"because editing the table would change which records are duplicates. Use the fields of the lookup's key instead"))
	}
	groups := min(len(d.plan.Groups), len(d.Groups)) // There are fewer after an error.
	for _, l := range d.Lookups {
		l.InWhere = d.where != nil && slices.Contains(d.lookupsOf(d.where.checked), l)
		l.InGroups = slices.Contains(d.lookupsOfGroups(slices.Concat(d.Groups[:groups], d.Matches)), l)
		l.InSeries = slices.Contains(d.lookupsOfGroups(d.Groups[groups:]), l)
	}
	d.noteReliance()
}

// lookupsOf returns the lookups on which an expression depends.
func (s *Source) lookupsOf(c *expression.Checked) (all []*Lookup) {
	s.eachRead(c, func(r expression.Read) {
		if l, _ := s.lookupOf(r.Name); l != nil {
			all = appendNew(all, l)
		}
	})
	return all
}

// lookupsOfGroups returns the lookups on which some group values depend.
func (s *Source) lookupsOfGroups(groups []GroupColumn) []*Lookup {
	return s.lookupsOf(&expression.Checked{Reads: derivedReads(groups)})
}

func derivedReads(groups []GroupColumn) (reads []expression.Read) {
	for _, g := range groups {
		reads = append(reads, expression.Read{Name: g.derived.name, Type: g.derived.as})
	}
	return reads
}

// feedsLookupKey reports whether the key of a lookup reads a field, itself or through derived fields.
func (s *Source) feedsLookupKey(path string) (feeds bool) {
	for _, l := range s.Lookups {
		s.eachRead(&expression.Checked{Reads: l.reads}, func(r expression.Read) { feeds = feeds || r.Name == path })
	}
	return feeds
}

// UnreadLookups finds the lookups of which the spec reads no column. The error is spec.Errors.
func (p *Plan) UnreadLookups() error {
	var errs spec.Errors
	for _, s := range p.Sources {
		for _, l := range s.Lookups {
			if len(l.Columns) == 0 {
				errs = append(errs, p.Spec.Errorf(l.Path, "no column of lookup %s is used. Refer to a column as %[1]s.COLUMN, "+
					"or remove the lookup", l.Spec.Name))
			}
		}
	}
	return errs.Err()
}

// suggestColumn returns a hint if a name lacks only its lookup, as site does for meter.site, and otherwise "".
func (s *Source) suggestColumn(n fieldReference) string {
	for _, l := range s.Lookups {
		isOwnKey := strings.HasPrefix(n.at, l.Path+".")
		if !isOwnKey && l.Spec.Table.Column(n.name) >= 0 {
			return " (did you mean " + l.Spec.Name + "." + n.name + "?)"
		}
	}
	return ""
}
