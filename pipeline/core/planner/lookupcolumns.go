package planner

import (
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/join"
)

// This file offers the columns of lookup tables as fields. To the rest of the planner, meter.site is a derived field
// without a type of its own, which reads the values of the lookup's key. So it has an instance for each type in which it
// is read, and no decoder or schema is ever asked for it.
//
// Where no use decides the type, as in group_by or last(meter.site), a cell is text. The type of a result therefore
// follows from the spec, and no edit of the table changes the schema of a sink.

// These are further types of instances. In kwh > meter.limit, both sides are of the type Value, but the cell 1,5 has to
// become a number, which it must not in meter.site ?? site.
const (
	measuredValue expression.Type = 100 + iota // a Value in which cells are numbers
	measuredText                               // a Text in which numbers and dates are written as in JSON and ISO 8601
	lenientValue                               // a Value in which cells are numbers, or missing if they hold none
)

// plainType returns the type that expressions see in an instance.
func plainType(as expression.Type) expression.Type {
	switch as {
	case measuredValue, lenientValue:
		return expression.Value
	case measuredText:
		return expression.Text
	}
	return as
}

var cellForms = map[expression.Type]join.Form{
	expression.Number: join.Number, expression.Seconds: join.Number, expression.Rest: join.Rest,
	expression.Boolean: join.Boolean, expression.Presence: join.Presence, expression.Text: join.Text,
	expression.Value: join.TextValue, measuredValue: join.NumberValue, measuredText: join.StandardText,
	lenientValue: join.LenientValue, expression.Float: join.Float,
}

// lookupOf splits a name such as meter.site. It returns nil if the name does not begin with that of a lookup.
func (s *Source) lookupOf(name string) (l *Lookup, column string) {
	table, column, dotted := strings.Cut(name, ".")
	for _, l := range s.Lookups {
		if dotted && l.Spec.Name == table {
			return l, column
		}
	}
	return nil, ""
}

// inTable reports whether a name means a column of a lookup table, even one that the table lacks.
func (s *Source) inTable(name string) bool {
	l, _ := s.lookupOf(name)
	return l != nil
}

// unknownColumn says what is wrong with the name of a column that its table lacks, and returns "" for any other name.
func (s *Source) unknownColumn(name string) string {
	l, column := s.lookupOf(name)
	if l == nil || l.Spec.Table.Column(column) >= 0 && !strings.ContainsAny(column, "*?[") {
		return ""
	}
	return s.noColumn(l, column)
}

// tableField returns a column of a lookup table as a derived field.
func (s *Source) tableField(name string) (derived, bool) {
	l, column := s.lookupOf(name)
	if l == nil {
		return derived{}, false
	}
	f := derived{name: name, Kind: expression.Value, digest: digest("column", s.digestOfLookup(l), column)}
	f.checked = &expression.Checked{Type: expression.Value, Reads: l.reads}
	return f, true
}

// instantiateColumn adds the instance of a column, after those that its key needs.
func (d *sourceCompiler) instantiateColumn(u use) {
	l, column := d.lookupOf(u.name)
	d.bindKeys(l)
	in := instance{use: u, lookup: l, checked: &expression.Checked{Type: plainType(u.as), Reads: l.reads}}
	if d.unknownColumn(u.name) == "" { // Otherwise the caller reports it, at the place where the spec has the name.
		cells, mistakes := join.NewCells(l.Spec.Table, l.Spec.Table.Column(column), cellForms[u.as], l.zone)
		in.cells = cells
		purpose := "a number or a time"
		if u.as == expression.Boolean {
			purpose = "a condition"
		}
		prefix := fmt.Sprintf("the spec uses column %s as %s, but ", column, purpose)
		d.errs = append(d.errs, d.errorsInRows(l, prefix, mistakes)...)
	}
	l.Columns = sortedSet(append(l.Columns, column))
	d.instances = append(d.instances, in)
}

// measureCells changes the types in which an expression reads cells, where it needs their magnitude. If the expression is
// that of an instance, as is the type of that instance.
func (s *Source) measureCells(c *expression.Checked, as expression.Type) {
	for i := range c.Reads {
		switch r := &c.Reads[i]; {
		case !s.mayBeCell(r.Name):
		case r.Type == expression.Text && (c.Measures(r.Name) || as == measuredText && c.Chooses(r.Name)):
			r.Type = measuredText
		case r.Type != expression.Value:
		case measuresValue(c, r.Name) || as == measuredValue && c.Chooses(r.Name):
			r.Type = measuredValue
		case (as == lenient || as == lenientValue) && c.Chooses(r.Name):
			r.Type = lenientValue
		}
	}
}

// measuresValue reports whether an expression needs the magnitude of the Value of a name. If the name is also read as
// text, then that is what < and epoch use, and concat or hash need the Value as it is spelled.
func measuresValue(c *expression.Checked, name string) bool {
	isText := func(r expression.Read) bool { return r.Name == name && plainType(r.Type) == expression.Text }
	if slices.ContainsFunc(c.Reads, isText) {
		return c.TakesNumberOf(name)
	}
	return c.Measures(name)
}

// mayBeCell reports whether a name is a column, or a derived field that can have the value of one.
func (s *Source) mayBeCell(name string) bool { return s.columnsBehind(name) != nil }

// columnsBehind returns the columns, such as meter.site, whose value a name can have.
func (s *Source) columnsBehind(name string) []string {
	if len(s.Lookups) == 0 {
		return nil
	}
	if s.inTable(name) {
		return []string{name}
	}
	if f, ok := s.find(name); ok {
		return s.chosenColumns(f.checked)
	}
	return nil
}

// chosenColumns returns the columns whose value an expression can have.
func (s *Source) chosenColumns(c *expression.Checked) (columns []string) {
	var seen []string // A name has a read for each of its types.
	for _, r := range c.Reads {
		if !slices.Contains(seen, r.Name) && c.Chooses(r.Name) {
			seen = append(seen, r.Name)
			columns = append(columns, s.columnsBehind(r.Name)...)
		}
	}
	return columns
}

// addListedColumns gives operations to the columns that fields names.
func (d *sourceCompiler) addListedColumns() {
	for _, sel := range d.Source.take {
		f, ok := d.tableField(sel.text)
		at := fmt.Sprintf("%s.fields[%d]", d.Spec.Path, sel.item)
		switch {
		case !ok:
		case sel.glob:
			d.errs = append(d.errs, d.plan.Spec.Errorf(at, "globs do not select the columns of a lookup table. List each column by its name"))
		case d.unknownColumn(f.name) != "":
			d.errs = append(d.errs, d.plan.Spec.Errorf(at, "%s", d.unknownColumn(f.name)))
		case !d.derives(sel) && !d.excludes(f.name):
			d.Derived = append(d.Derived, f)
		}
	}
}
