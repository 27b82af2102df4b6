package planner

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file compiles what results are called. No state depends on it, and neither does which fields are taken.

// compileNaming compiles sink.fields, and checks that the placeholders of sink.name stand for groups.
func (p *Plan) compileNaming() (errs spec.Errors) {
	if sink := p.Spec.Sink; sink.Fields != "" {
		p.Naming = stream.Naming{Template: sink.Fields, Verbatim: sink.Format == spec.FormatInflux, Taken: p.takenWithAggregates()}
	}
	for _, name := range p.Spec.Sink.NamedBy() {
		if !slices.ContainsFunc(p.ResultGroups(), func(g stream.GroupField) bool { return g.Name == name && !g.Entries }) {
			errs = append(errs, p.Spec.Errorf("sink.name",
				"found {%s}, but the results are not grouped by a field of that name; %s", name, p.namingAdvice(name)))
		}
	}
	return errs
}

// namingAdvice says what to do about a placeholder of sink.name that stands for no group.
func (p *Plan) namingAdvice(name string) string {
	switch from := p.Spec.Sources[0].Format; {
	case from == spec.FormatOTLP && name != "name":
		return "write `{name}` for the name of an OTLP metric"
	case from == spec.FormatInflux && name == "name":
		return "write `{measurement}` for the measurement of a line"
	case from == spec.FormatInflux:
		name = spec.Measurement
	}
	if slices.Contains(p.Spec.Without, name) {
		return "remove " + name + " from without"
	}
	return "add " + name + " to group_by"
}
