package stream

import (
	"cmp"
	"strings"
)

// The placeholders of sink.fields.
const (
	operationPlaceholder = "{operation}"
	fieldPlaceholder     = "{field}"
)

// Naming gives the results of operations their names, as sink.fields says. The zero value gives those of
// OutputName.
type Naming struct {
	Template string // sink.fields; "": the default
	// Verbatim says that the sink's format can write any name, so a field keeps every character of its own.
	// Default names are valid Avro names in every format.
	Verbatim bool
	// Taken has the names of the record's other values as its keys. A result that would have one of them gets
	// its default name: fields appear at any time, and one called count must not stop a pipeline.
	Taken map[string]string
}

// Of returns the name of an operation of a field.
func (n Naming) Of(op, field string) string {
	if n.Template == "" {
		return OutputName(op, field)
	}
	name := n.Fill(op, field)
	if !n.Verbatim && name != "" {
		name = AvroName(n.Fill(op, strings.TrimPrefix(OutputName("", field), "_")))
	}
	if _, taken := n.Taken[name]; taken || name == "" {
		return OutputName(op, field)
	}
	return name
}

// Fill returns the template with its placeholders replaced, and nothing else changed. So field may be a glob.
func (n Naming) Fill(op, field string) string {
	before, after := n.around(op)
	return before + field + after
}

// around returns what the names of an operation have before and after the field.
func (n Naming) around(op string) (before, after string) {
	template := strings.ReplaceAll(cmp.Or(n.Template, operationPlaceholder+"_"+fieldPlaceholder), operationPlaceholder, op)
	before, after, _ = strings.Cut(template, fieldPlaceholder)
	return before, after
}

// Split returns the operation and the field that a name stands for. Of the operations that fit, the longest
// counts: first_time_x is not first of time_x. op is "" if none fits.
func (n Naming) Split(name string, operations []string) (op, field string) {
	for _, candidate := range operations {
		before, after := n.around(candidate)
		rest, begins := strings.CutPrefix(name, before)
		if rest, ends := strings.CutSuffix(rest, after); begins && ends && len(candidate) > len(op) {
			op, field = candidate, rest
		}
	}
	return op, field
}

// HasOperation reports whether a name says which operation it is of.
func (n Naming) HasOperation() bool {
	return n.Template == "" || strings.Contains(n.Template, operationPlaceholder)
}

// GroupName returns the name that results have for a field in group_by.
func GroupName(field string) string {
	return AvroName(strings.ReplaceAll(strings.TrimPrefix(strings.TrimPrefix(field, Outer), "$"), "]", ""))
}
