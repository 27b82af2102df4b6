package planner

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file finds the means of a first stage that a second stage averages again.

// AveragedMean returns a field of which the plan takes the mean, although it is a mean itself, or else "". The source
// gets the field from the writer, which has the given results. If the specs do not name it, it is a pattern such as mean_*.
func (p *Plan) AveragedMean(source int, writer *Plan, results ResultFields) string {
	for _, name := range p.averaged(source, results.All()) {
		if i := slices.IndexFunc(writer.Aggregates, func(a aggregate) bool { return a.at == "aggregates."+name }); i >= 0 {
			if writer.Aggregates[i].SoleFunction() == "mean" {
				return name
			}
		} else if op, _ := writer.ResultOperation(name); op == "mean" && results.MayCompute(name) {
			return name
		}
	}
	return ""
}

// averaged returns the paths that the plan's means read in a source, whose records have the given names and patterns.
func (p *Plan) averaged(source int, names []string) (paths []string) {
	s := p.Sources[source]
	for _, a := range p.Aggregates {
		for _, c := range a.written {
			if c.Function.Name != "mean" {
				continue
			}
			for _, read := range c.Arg.Names() {
				if _, isDerived := s.find(read.Name); !isDerived {
					paths = append(paths, s.path(read.Name))
				}
			}
		}
	}
	if !slices.Contains(p.Spec.Operations, "mean") {
		return paths
	}
	var numbers []stream.Field
	for _, name := range slices.Concat(names, s.globs()) { // A glob such as mean_t* takes a part of the pattern mean_*.
		numbers = append(numbers, stream.Field{Path: name})
	}
	anyListed := func(path string) (stream.Field, bool) { return stream.Field{Path: path}, true }
	for _, f := range slices.Concat(p.Select(source, numbers, anyListed), p.ListedArrays(source)) {
		paths = append(paths, f.ArrayPath())
	}
	return paths
}
