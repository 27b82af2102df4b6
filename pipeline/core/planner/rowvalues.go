package planner

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file gives aggrun explain the values of a row by name, as the engine has read and derived them.

// RowValue is a field, a derived field or a column of a lookup table that a source uses.
type RowValue struct {
	Name string // as it is called outside the source
	// columns has a column of Deriver.In for each form in which the spec reads the value, in the order of shownForms.
	columns []stream.Column
	rest    int // the slot of what a float64 loses of a large integer, or Absent
}

// shownForms has the forms that can be shown, the preferred one first. A number comes before the text that it was read
// from, such as the cell 1,5 of a table, because the number is what adds up.
var shownForms = []stream.Form{
	stream.Boolean, stream.Number, stream.Key, stream.Entries, stream.Text, stream.Seconds, stream.Presence,
}

// RowValues lists the fields that the spec names, and then its derived fields and lookup columns.
func (s *Source) RowValues() []RowValue {
	var names []string
	columns := map[string][]stream.Column{}
	add := func(name string, c stream.Column) {
		if columns[name] == nil {
			names = append(names, name)
		}
		columns[name] = append(columns[name], c)
	}
	for _, c := range s.columns {
		if c.Form == stream.Key && s.identifiesRows(c.Path) {
			c.Slot = c.SentSlot()
		}
		if c.Path != stream.FieldNames && c.Path != spec.OwnTime {
			add(s.ShownName(c.Path), c)
		}
	}
	for i, in := range s.instances {
		if !s.isOnlyTime(i) {
			add(in.name, stream.Column{Form: formOf(in.as), Slot: in.slot})
		}
	}

	var values []RowValue
	for _, name := range names {
		if v := newRowValue(name, columns[name]); v.columns != nil {
			values = append(values, v)
		}
	}
	return values
}

func newRowValue(name string, columns []stream.Column) RowValue {
	v := RowValue{Name: name, rest: Absent}
	for _, c := range columns {
		if slices.Contains(shownForms, c.Form) {
			v.columns = append(v.columns, c)
		} else if c.Form == stream.Rest && !stream.HasEvery(c.Path) {
			v.rest = c.Slot
		}
	}
	slices.SortStableFunc(v.columns, func(a, b stream.Column) int {
		return cmp.Compare(slices.Index(shownForms, a.Form), slices.Index(shownForms, b.Form))
	})
	return v
}

// ShownName returns the name under which a field is shown. If map has given the field's own name to another one, the
// field is named from the record.
func (s *Source) ShownName(path string) string {
	if name, isRenamed := s.Spec.Map[path]; isRenamed {
		return name
	}
	if _, isTaken := s.outside[path]; isTaken {
		return stream.Outer + path
	}
	return path
}

// Of returns the value in a row of the batch that was derived last, or nil if it is missing.
func (v *RowValue) Of(r *Deriver, row int) stream.GroupValue {
	var rounded stream.GroupValue
	for _, c := range v.columns {
		var value stream.GroupValue
		switch {
		case stream.HasEvery(c.Path):
			value = valueOfElements(c.Form, r.In.Texts[c.Slot][row])
		case c.Form.InTexts():
			value = valueOfText(c.Form, r.In.Texts[c.Slot][row])
		case v.rest != Absent:
			value = ValueOfNumber(c.Form, r.In.Numbers[c.Slot][row], r.In.Numbers[v.rest][row])
		case math.Abs(r.In.Numbers[c.Slot][row]) >= 1<<53: // A later form may have all digits.
			rounded = ValueOfNumber(c.Form, r.In.Numbers[c.Slot][row], 0)
		case rounded == nil:
			value = ValueOfNumber(c.Form, r.In.Numbers[c.Slot][row], 0)
		}
		if value != nil {
			return value
		}
	}
	return rounded
}

// ValueOfNumber converts an entry in a column of numbers, together with what it has lost of a large integer.
func ValueOfNumber(form stream.Form, number, rest float64) stream.GroupValue {
	switch {
	case math.IsNaN(number):
		return nil
	case form == stream.Boolean || form == stream.Presence:
		return stream.AppendKeyBoolean(nil, number == 1)
	case math.IsNaN(rest):
		return stream.AppendKeyNumber(nil, number)
	}
	return stream.AppendKeySum(nil, number, rest)
}

func valueOfText(form stream.Form, text []byte) stream.GroupValue {
	if text == nil || form.IsGroupValue() {
		return text
	}
	return stream.AppendKeyText(nil, text)
}

func valueOfElements(form stream.Form, elements []byte) stream.GroupValue {
	if !form.InTexts() {
		return ValueOfNumbers(form, elements, nil)
	}
	array := stream.AppendKeyArray(nil)
	for _, text := range stream.ElementTexts(nil, elements) {
		array = stream.AppendElementText(array, valueOfText(form, text))
	}
	return array
}

// ValueOfNumbers is ValueOfNumber for the rows in two columns of all elements of an array. rests may be nil.
func ValueOfNumbers(form stream.Form, numbers, rests []byte) stream.GroupValue {
	array := stream.AppendKeyArray(nil)
	restOf := stream.ElementNumbers(nil, rests)
	for i, number := range stream.ElementNumbers(nil, numbers) {
		rest := 0.0
		if i < len(restOf) {
			rest = restOf[i]
		}
		array = stream.AppendElementText(array, ValueOfNumber(form, number, rest))
	}
	return array
}

// Declares reports whether a field of the operations comes from the spec or a schema, and not just from some record.
func (s *Source) Declares(path string) bool {
	return s.sharesColumn(path) || s.listsArray(stream.CutElements(path))
}

// Untested returns the columns of the value that neither where nor the event time needs. If a filtered record cannot be
// decoded as a whole, all of them are missing in its row.
func (s *Source) Untested() []stream.Column {
	tested := s.TimedTests()
	return slices.DeleteFunc(slices.Clone(s.columns), func(c stream.Column) bool {
		return slices.Contains(tested, c) || !stream.InValue(c.Path)
	})
}

// FollowsSamples reports whether a function of the spec needs an input's last sample from before the window.
func (p *Plan) FollowsSamples(input int) bool {
	isPresence := slices.ContainsFunc(p.Calls, func(c call) bool { return c.presence && c.Input == input })
	return !isPresence && slices.ContainsFunc(p.KindsOf(input), functions.Kind.Carried)
}

// HoldsSamples reports whether a function such as integral holds each sample of an input until the next.
func (p *Plan) HoldsSamples(input int) bool {
	return slices.ContainsFunc(p.KindsOf(input), func(k functions.Kind) bool { return k.Carried() && !stream.IsDifference(k) })
}

// NamesInInput returns the names that one of the plan's own inputs reads in a source, without those that come from tables.
func (p *Plan) NamesInInput(source *Source, input int) []string {
	arg := source.Inputs[input]
	if arg.Expr == nil {
		return slices.DeleteFunc([]string{cmp.Or(arg.derived.name, source.ShownName(arg.field))}, source.mayBeCell)
	}
	var names []string
	for _, read := range p.Inputs[input].reads {
		names = append(names, read.Name)
	}
	return slices.DeleteFunc(names, source.mayBeCell)
}

// GroupsAlone compiles a plan that reads only the event times and the groups of rows. It can tell whose a record is,
// even if another of its fields is wrong.
func (p *Plan) GroupsAlone() (*Plan, error) {
	bare := p.Spec
	bare.Operations = nil
	bare.Aggregates = nil
	bare.Series = nil
	bare.Baseline = ""
	bare.MaxGap = 0
	bare.Having = ""
	bare.Top = nil
	bare.Export = spec.Export{}
	bare.Sink.Types = nil
	bare.Window.Empty = false
	bare.Sources = nil
	for _, s := range p.Sources {
		bare.Sources = append(bare.Sources, s.specForGroups(len(p.Groups)))
	}
	return Compile(bare, Options{})
}

// specForGroups returns the source without all that its event time and its groups do not need.
func (s *Source) specForGroups(groups int) spec.Source {
	var needed []string
	for _, i := range s.timeSteps {
		needed = append(needed, s.instances[i].name)
	}
	for _, g := range slices.Concat(s.Groups[:groups], s.Matches) {
		if in := s.instance(g.derived); in != nil {
			needed = append(needed, in.name)
			s.eachRead(in.checked, func(r expression.Read) { needed = append(needed, r.Name) })
		}
	}
	bare := s.Spec
	bare.Where = ""
	bare.Unique = nil
	bare.Expect = nil
	bare.Fields = nil
	bare.Derive = slices.DeleteFunc(slices.Clone(bare.Derive), func(n spec.Named) bool { return !slices.Contains(needed, n.Name) })
	bare.Lookups = slices.DeleteFunc(slices.Clone(bare.Lookups), func(l spec.Lookup) bool {
		return !slices.ContainsFunc(needed, func(name string) bool { return strings.HasPrefix(name, l.Name+".") })
	})
	return bare
}
