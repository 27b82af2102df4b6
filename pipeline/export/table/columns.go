package table

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file chooses the name and the type of each column. A type follows from the spec and from schemas, and never from
// a value, because the next value may be of another type. ColumnFor explains the one exception.

// Column is a column of a table, with its type as PostgreSQL prints it.
type Column struct{ Name, Type string }

// The types that aggrun chooses.
const (
	Bigint    = "bigint"
	Boolean   = "boolean"
	Double    = "double precision"
	Doubles   = Double + Array
	JSONB     = "jsonb"
	Text      = "text"
	Texts     = "text[]"
	Timestamp = "timestamp with time zone"
	UUID      = "uuid"
)

// Array follows the type of the items in the type of a list.
const Array = "[]"

// The names of the columns that the export fills in itself.
const (
	WindowStart = "window_start"
	WindowEnd   = "window_end"
	Status      = stream.StatusField
	Warnings    = "aggrun_warnings"
	Sink        = "aggrun_sink"
	ID          = "aggrun_id"
)

// Own returns the columns that the export fills in itself. A new table has the first two before its groups and results,
// and the others after them.
func Own() []Column {
	return []Column{
		{WindowStart, Timestamp}, {WindowEnd, Timestamp},
		{Status, Text}, {Warnings, Texts}, {Sink, Text}, {ID, UUID},
	}
}

// IsOwn reports whether a name is that of one of the Own columns.
func IsOwn(name string) bool {
	return slices.ContainsFunc(Own(), func(c Column) bool { return c.Name == name })
}

// IsSystemColumn reports whether PostgreSQL gives every table a column with this name.
func IsSystemColumn(name string) bool {
	return slices.Contains(planner.SystemColumns(), name)
}

// DescribesWindow reports whether a field of a result has no column of its own, because window_start and window_end
// say the same. isText says that its value is a string.
func (l Layout) DescribesWindow(field string, isText bool) bool {
	if field != WindowStart && field != WindowEnd {
		return field == "time" || field == "window_size"
	}
	// With sink.fields: "{field}", the operation on a source's own window_start has that name too.
	s := &l.plan.Spec
	op, _ := l.plan.Naming.Split(field, s.Operations)
	return op == "" || isText || s.Sink.Timestamps || s.Window.Kind() == spec.KindSessions
}

// ColumnName returns the name of the column for a field of a result. PostgreSQL would silently cut a long name short,
// and two fields could then share a column. So such a name ends in a hash of the whole name instead, and so does the name
// of a system column or of one of the export's own.
func ColumnName(field string) string {
	if len(field) <= spec.MaxTableName && !IsSystemColumn(field) && !IsOwn(field) {
		return field
	}
	hash := sha256.Sum256([]byte(field))
	suffix := fmt.Sprintf("_%x", hash[:4])
	return strings.ToValidUTF8(field[:min(len(field), spec.MaxTableName-len(suffix))], "") + suffix
}

// Layout says which columns the groups and results of a sink get.
type Layout struct {
	plan   *planner.Plan
	fields []string          // those that are known in advance, in the order of their columns
	types  map[string]string // of these fields
}

// LayoutOf returns the layout of a plan's results. If output is nil, only the spec is used.
func LayoutOf(plan *planner.Plan, output *stream.Output) Layout {
	lacksSchemas := output == nil
	if lacksSchemas {
		output = outputOfSpec(plan)
	}
	l := Layout{plan: plan, types: map[string]string{}}
	for _, g := range output.Group {
		l.add(g.Name, typeOfGroup(g))
	}
	l.add("count", Bigint)
	expected := *output
	expected.Sources = slices.Clone(output.Sources)
	for source, fields := range output.Sources {
		if lacksSchemas || plan.Spec.Sources[source].Format.Schemaless() {
			// The output has a field only once a record has brought it, but the spec may list the field by its name.
			asNumber := func(path string) (stream.Field, bool) { return stream.Field{Path: path}, true }
			expected.Sources[source] = slices.Concat(fields, plan.Select(source, nil, asNumber))
		}
	}
	for _, f := range expected.ResultFields() {
		switch {
		case f.Of.Elements == stream.EachElement:
			l.add(f.Name, Doubles)
		case f.Operation != "":
			l.add(f.Name, typeOfFunction(f.Operation))
		case f.Aggregate != nil:
			l.add(f.Name, typeOfAggregate(plan, *f.Aggregate))
			if f.Aggregate.List {
				l.types[f.Name] += Array
			}
		}
	}
	return l
}

func outputOfSpec(plan *planner.Plan) *stream.Output {
	var layouts []*planner.Layout
	for source := range plan.Spec.Sources {
		layouts = append(layouts, plan.NewLayout(source))
	}
	output, _ := plan.Output(layouts) // Names that clash stop the pipeline, which reports them.
	return &output
}

func (l *Layout) add(field, inferred string) {
	if _, isAdded := l.types[field]; isAdded || l.DescribesWindow(field, false) {
		return
	}
	l.fields = append(l.fields, field)
	l.types[field] = l.declaredOr(field, inferred)
}

// declaredTypes has the type of a column for each value of sink.types.
var declaredTypes = map[string]string{"string": Text, "long": Bigint, "double": Double, "boolean": Boolean}

func (l Layout) declaredOr(field, inferred string) string {
	if declared, ok := declaredTypes[string(l.plan.Spec.Sink.Types[field])]; ok {
		return declared
	}
	return inferred
}

// Columns returns the columns that are known before any result is read. The records of a source without a schema may
// bring further ones.
func (l Layout) Columns() []Column {
	own := Own()
	columns := slices.Clone(own[:2])
	for _, field := range l.fields {
		columns = append(columns, Column{ColumnName(field), l.types[field]})
	}
	return append(columns, own[2:]...)
}

// Groups returns the fields that name the group of a result.
func (l Layout) Groups() []string { return l.fields[:slices.Index(l.fields, "count")] }

// ColumnOf returns the column for a field of a result. isKnown is false if this spec cannot have written the field, and
// the column is then of the type text, which can hold any value.
func (l Layout) ColumnOf(field string) (c Column, isKnown bool) {
	if typ, ok := l.types[field]; ok {
		return Column{ColumnName(field), typ}, true
	}
	op, _ := l.plan.ResultOperation(field)
	if op == "" {
		return Column{ColumnName(field), Text}, false
	}
	return Column{ColumnName(field), l.declaredOr(field, typeOfFunction(op))}, true
}

// ColumnFor is ColumnOf for a field whose column is about to be added. value is one of its values as JSON writes it, or
// nil if all have been null so far.
//
// If a field was not known in advance, its name does not settle the type: mean_price_each can be of the array price or of
// the number price_each. So the value decides. While that is null, a spec that selects arrays gives the column no Type,
// and it has to be added later.
func ColumnFor(l Layout, field string, value []byte) (c Column, isKnown bool) {
	c, isKnown = l.ColumnOf(field)
	_, isForeseen := l.types[field]
	_, mayBeArray := l.plan.ResultOperation(field)
	isArray := bytes.HasPrefix(value, []byte("["))
	if isForeseen || !mayBeArray || value != nil && !isArray {
		return c, isKnown
	}
	selectsArrays := slices.ContainsFunc(l.plan.Sources, (*planner.Source).HasArrays)
	if isArray {
		c.Type = Doubles
	} else if selectsArrays {
		c.Type = ""
	}
	return c, selectsArrays
}

func typeOfGroup(g stream.GroupField) string {
	hasOnly := func(allowed ...stream.KeyType) bool {
		isOther := func(t stream.KeyType) bool { return !slices.Contains(allowed, t) }
		return len(g.Types) > 0 && !slices.ContainsFunc(g.Types, isOther)
	}
	switch {
	case g.Entries:
		return JSONB
	case hasOnly(stream.KeyInteger):
		return Bigint
	case hasOnly(stream.KeyInteger, stream.KeyNumber):
		return Double
	case hasOnly(stream.KeyBoolean):
		return Boolean
	}
	return Text
}

func typeOfFunction(name string) string {
	if planner.TraitsOf(name).Result == functions.Whole {
		return Bigint
	}
	return Double
}

// typeOfAggregate returns the type of an aggregate. For a list, that is the type of its items.
func typeOfAggregate(plan *planner.Plan, a stream.Aggregate) string {
	if a.Name == plan.RankField() {
		return Bigint
	}
	i := slices.IndexFunc(plan.Spec.Aggregates, func(named spec.Named) bool { return named.Name == a.Name })
	// An aggregate such as last(x) has the type of its field, and only a schema can promise that this is a number.
	followsField := plan.Aggregates[i].Type() == expression.Value
	lacksSchema := slices.ContainsFunc(plan.Spec.Sources, func(s spec.Source) bool { return s.Format.Schemaless() })
	if a.Strings || !a.Numbers || followsField && lacksSchema {
		return Text
	}
	return typeOfFunction(plan.Aggregates[i].SoleFunction()) // A formula over counts can give a fraction.
}
