package planner

import (
	"slices"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file compiles sink.types and sink.timestamps. Both change only how results are written, so no state depends on
// them.

// keyTypes has the type of values that each type of the spec stands for.
var keyTypes = map[spec.ValueType]stream.KeyType{
	spec.TypeString:  stream.KeyText,
	spec.TypeLong:    stream.KeyInteger,
	spec.TypeDouble:  stream.KeyNumber,
	spec.TypeBoolean: stream.KeyBoolean,
}

// sinkTypes returns Output.Types.
func (p *Plan) sinkTypes() map[string]stream.KeyType {
	rank := p.RankField()
	if len(p.Spec.Sink.Types) == 0 && rank == "" {
		return nil
	}
	types := map[string]stream.KeyType{}
	if rank != "" {
		types[rank] = stream.KeyInteger
	}
	for name, typ := range p.Spec.Sink.Types {
		types[name] = keyTypes[typ]
	}
	return types
}

// NamesOf returns the names and the sink.types of results that have the operations of some fields of each source.
func (p *Plan) NamesOf(fields [][]stream.Field) stream.Output {
	out, _ := p.Output(nil) // Without fields, no names can clash in a plan that has compiled.
	for source := range fields {
		out.Sources[source] = slices.Clone(fields[source])
	}
	if !out.Naming.Verbatim {
		out.Twins = nameTwins(out.Sources)
	}
	return out
}

// checkTimestamps finds groups and aggregates that have the name of a field of sink.timestamps.
func (p *Plan) checkTimestamps() (errs spec.Errors) {
	if !p.Spec.Sink.Timestamps {
		return nil
	}
	for _, g := range p.ResultGroups() {
		if stream.IsBound(g.Name) {
			errs = append(errs, p.Spec.Errorf("sink.timestamps", "adds the field %s, but the results already have a "+
				"group of that name. Rename the group with map, or remove sink.timestamps", g.Name))
		}
	}
	for i, a := range p.Spec.Aggregates {
		// Load gives sessions these aggregates, and the timestamps are written in their place.
		isOfSession := p.Spec.Window.Kind() == spec.KindSessions && p.Aggregates[i].SoleFunction() == a.Name
		if stream.IsBound(a.Name) && !isOfSession {
			errs = append(errs, p.Spec.Errorf("aggregates."+a.Name, "this name is already used by sink.timestamps. "+
				"Remove or rename the aggregate"))
		}
	}
	return errs
}

// checkSinkTypes finds the names in sink.types that cannot be given a type.
func (p *Plan) checkSinkTypes() (errs spec.Errors) {
	for _, name := range sortedKeys(p.Spec.Sink.Types) {
		if wrong := p.whyUntypable(name); wrong != "" {
			errs = append(errs, p.Spec.Errorf("sink.types."+name, "%s", wrong))
		}
	}
	return errs
}

// whyUntypable returns what is wrong with a name in sink.types, or "".
func (p *Plan) whyUntypable(name string) string {
	isTimestamp := p.Spec.Sink.Timestamps && stream.IsBound(name)
	isStatus := p.Spec.Updates.Enabled() && name == stream.StatusField
	if slices.Contains(reserved, name) || isTimestamp || isStatus {
		return "the type of " + name + " is fixed. Only groups, aggregates and the results of operations can be given a type"
	}
	var names []string
	for _, g := range p.ResultGroups() {
		switch {
		case g.Name != name:
			names = append(names, g.Name)
		case g.Entries:
			return "this group holds all entries of an object, so it cannot have a single type. " +
				"List the entries that you need in group_by, or remove this type"
		case p.Spec.Sink.Format == spec.FormatInflux:
			return "line protocol writes a group as a tag, which has no type. Remove this type"
		default:
			return ""
		}
	}
	for _, a := range p.Spec.Aggregates {
		names = append(names, a.Name)
	}
	if rank := p.RankField(); rank != "" {
		names = append(names, rank)
	}
	fields := p.ResultFields("", func(int) []string { return nil })
	if !slices.Contains(names, name) && p.isArrayResult(name) {
		return "a result of [:] is always an array of doubles. Remove this type"
	}
	if slices.Contains(names, name) || fields.MayCompute(name) {
		return ""
	}
	return "the results have no group, aggregate or operation of this name" + p.otherTypedName(name, names, fields.Operations)
}

// otherTypedName says what to write instead of an unknown name. names are those of the groups and aggregates, and
// operations is ResultFields.Operations.
func (p *Plan) otherTypedName(name string, names, operations []string) string {
	keys := p.Spec.Keys()
	if groups := p.ResultGroups(); len(groups) == len(keys) && slices.Contains(keys, name) {
		return " (did you mean " + groups[slices.Index(keys, name)].Name + "?)"
	}
	if near := DidYouMean(name, slices.Concat(names, operations)); near != "" {
		return near
	}
	for _, op := range p.Operations { // The name may be that of a source field, without its operation.
		result := p.Naming.Of(op.Name, name)
		if slices.Contains(operations, result) {
			return " (did you mean " + result + "?)"
		}
	}
	return "; expected one of " + words.List(slices.Concat(names, operations), 12)
}
