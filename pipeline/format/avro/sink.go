package avro

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/spec"
)

// SinkSchema derives the schema of a sink topic's records from the spec and the
// output alone, so equal ones give equal text:
//
//	time         double  the window's midpoint, start or end, seconds since the epoch
//	window_size  double  seconds
//	count        long    records in the window, of one group
//
// These are followed by the group's values, the timestamps, then for each source, field and
// operation a field that out.Naming names, in that order, then the aggregates. The
// record has the name sink.Name or else that of the topic, in sink.Namespace. Names that
// it had before are its aliases.
//
// A result is ["null","double"] with default null, so a schema with more fields can
// read older records. With nulls: nan it is a plain double. Its default is 0,
// because Avro's JSON has no NaN. That default is visible only to a reader that
// resolves old records against a newer schema, in fields that the old records lack.
// Most clients read by the writer schema and never see it.
//
// An aggregate that may be a string is ["null","string"] with either setting, or
// ["null","double","string"] if it may be a number too. A list is a union of null and an array, whereas a
// result of [:] is a bare array (sinklists.go).
//
// With either setting a group value is a union of null and the types of its field.
// Their order does not depend on the order in which they were found. While no
// schema has shown a type, the union is ["null","string"]. A caller that has
// registered this union must keep KeyText among the types found later. A caller
// that derives a schema again must add the types that a registered one has, which
// Field returns for it. Otherwise the new schema cannot read what the old one
// wrote. None of this applies to a field with a type in out.Types, which has only that type and null.
func SinkSchema(topic string, sink spec.Sink, out stream.Output) (*format.Schema, error) {
	r := avroRecord{
		Type: "record", Name: cmp.Or(sink.Name, stream.AvroName(topic)), Namespace: sink.Namespace,
		Fields: []avroField{
			{Name: "time", Type: "double", Doc: "midpoint of the window, seconds since the epoch", Units: "s"},
			{Name: "window_size", Type: "double", Doc: "size of the window", Units: "s"},
			{Name: "count", Type: "long", Doc: "records in the window"},
		},
	}
	switch format.DatingOf(out) {
	case format.ByStart:
		r.Fields[0].Doc = "start of the window, seconds since the epoch"
	case format.ByEnd:
		r.Fields[0].Doc = "end of the window, seconds since the epoch"
	}
	r.Aliases = r.aliases(out.Formerly)
	for _, g := range out.Group {
		r.Fields = append(r.Fields, groupField(g))
	}
	if out.Timestamps {
		r.Fields = append(r.Fields, timestampFields()...)
	}
	for _, fields := range out.Sources {
		for _, f := range fields {
			for _, op := range out.Operations {
				r.Fields = append(r.Fields, resultField(out.Naming.Of(op.Name, f.Name), f, op, sink.Nulls))
			}
		}
	}
	for i, f := range r.Fields {
		r.Fields[i] = withType(f, out.Types)
	}
	for _, a := range out.Aggregates {
		switch {
		case out.IsTimestamp(a):
		case a.List:
			r.Fields = append(r.Fields, listField(a, out.Types[a.Name]))
		default:
			r.Fields = append(r.Fields, withType(aggregateField(a, sink.Nulls), out.Types))
		}
	}
	s, err := r.schema()
	if err != nil {
		return nil, fmt.Errorf("schema of sink %s: %w", topic, err)
	}
	return s, nil
}

// groupTypes are the types of group values, in the order in which a union has them.
var groupTypes = []struct {
	key  stream.KeyType
	name string
}{
	{stream.KeyInteger, "long"},
	{stream.KeyNumber, "double"},
	{stream.KeyBoolean, "boolean"},
	{stream.KeyText, "string"},
}

// groupBranches returns the types of a group field, in the order in which its union
// has them after null.
func groupBranches(g stream.GroupField) (branches []stream.KeyType) {
	for _, t := range groupTypes {
		if slices.Contains(g.Types, t.key) {
			branches = append(branches, t.key)
		}
	}
	if branches == nil {
		return []stream.KeyType{stream.KeyText}
	}
	return branches
}

func groupField(g stream.GroupField) avroField {
	union := []string{"null"}
	branches := groupBranches(g)
	for _, t := range groupTypes {
		if slices.Contains(branches, t.key) {
			union = append(union, t.name)
		}
	}
	out := avroField{
		Name: g.Name, Type: union, Default: json.RawMessage("null"),
		Doc: "group", Units: g.Units, Description: g.Description,
	}
	if g.Entries {
		out.Type = []any{"null", mapOf(union[1:])}
	}
	if g.Doc != "" {
		out.Doc += ": " + g.Doc
	}
	return out
}

// valueField is a double, nullable or not as nulls says.
func valueField(name, doc, units string, nulls spec.Nulls) avroField {
	out := avroField{Name: name, Type: []string{"null", "double"}, Default: json.RawMessage("null"), Doc: doc, Units: units}
	if nulls == spec.NullsNaN {
		out.Type, out.Default = "double", json.RawMessage("0")
	}
	return out
}

func resultField(name string, f stream.Field, op functions.Function, nulls spec.Nulls) avroField {
	what := op.Name + " of " + f.Name
	out := valueField(name, what, unit(f.Units, op.Unit), nulls)
	if f.Elements == stream.EachElement {
		out.Type = arrayOf("double")
		out.Default = json.RawMessage("[]")
	}
	if f.Doc != "" {
		out.Doc += ": " + f.Doc
	}
	if f.Description != "" {
		out.Description = what + ": " + f.Description
	}
	return out
}

func unit(units string, u functions.Unit) string {
	switch {
	case u == functions.SecondsUnit:
		return "s"
	case units == "" || u == functions.NoUnit:
		return ""
	case u == functions.SquaredUnit:
		return "(" + units + ")^2"
	case u == functions.PerSecondUnit:
		return "(" + units + ")/s"
	case u == functions.TimesSecondsUnit:
		return "(" + units + ")*s"
	}
	return units
}
