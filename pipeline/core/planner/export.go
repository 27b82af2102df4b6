package planner

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file finds the groups and aggregates of a pipeline with an export that could not have a column of their own name.
// The results of operations are named after the fields of records, so the export gives those another name instead.

// ExportColumns returns the names of the columns that an export fills in itself.
func ExportColumns() []string {
	return []string{"window_start", "window_end", stream.StatusField, "aggrun_warnings", "aggrun_sink", "aggrun_id"}
}

// SystemColumns returns the names of the columns that PostgreSQL gives every table.
func SystemColumns() []string { return []string{"tableoid", "xmin", "cmin", "xmax", "cmax", "ctid"} }

func (p *Plan) checkExport() (errs spec.Errors) {
	if !p.Spec.Export.Enabled() {
		return nil
	}
	check := func(name, path, remedy string) {
		switch {
		case slices.Contains(ExportColumns(), name):
			errs = append(errs, p.Spec.Errorf(path, "the table of the export has a column %s of its own. %s", name, remedy))
		case slices.Contains(SystemColumns(), name):
			errs = append(errs, p.Spec.Errorf(path, "PostgreSQL reserves the name %s for a system column, so the table of "+
				"the export cannot have it. %s", name, remedy))
		case len(name) > spec.MaxTableName:
			errs = append(errs, p.Spec.Errorf(path, "the name %s has %d bytes, but PostgreSQL allows at most %d for a "+
				"column of the export. %s", name, len(name), spec.MaxTableName, remedy))
		}
	}
	for _, g := range p.kept() {
		check(g.Name, "window.keep", "Rename the field with map")
	}
	for _, g := range p.Groups {
		check(g.Name, "group_by", "Rename the field with map")
	}
	for i, a := range p.Spec.Aggregates {
		if !p.isOwnBound(i) {
			check(a.Name, "aggregates."+a.Name, "Choose another name")
		}
	}
	if rank := p.RankField(); rank != "" {
		check(rank, "top.rank", "Choose another name")
	}
	return errs
}

// isOwnBound reports whether an aggregate is the start or the end of its window under the name of that column, so
// that the table loses nothing by having only the column.
func (p *Plan) isOwnBound(aggregate int) bool {
	name := p.Spec.Aggregates[aggregate].Name
	isBareCall := p.Aggregates[aggregate].SoleFunction() == name
	return stream.IsBound(name) && (isBareCall || p.Spec.Window.Kind() == spec.KindSessions)
}
