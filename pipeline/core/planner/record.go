package planner

import (
	"errors"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file compiles what is computed of each record: derived fields and the
// condition it must meet. Names are the source's own.

// sourceCompiler is a source while it is compiled.
type sourceCompiler struct {
	*Source
	plan *Plan
	args []*parsed   // by Plan.Inputs; nil for a column
	errs spec.Errors // of derived fields and lookup tables that cannot be read as their uses need
}

// parsed is an expression that is being compiled, and the place in the spec that holds it.
type parsed struct {
	at      string
	tree    *expression.Tree
	checked *expression.Checked
}

// compileRecord checks derive and where, and gives a column to each field that they read.
func (d *sourceCompiler) compileRecord() (errs spec.Errors) {
	named, errs := d.parseDerived()
	if errs == nil {
		errs = d.checkDerived(named)
	}
	if d.Spec.Where == "" {
		return errs
	}
	where := parsed{at: d.Spec.Path + ".where"}
	var err error
	if where.tree, err = d.plan.parser().Parse(d.Spec.Where); err == nil && errs == nil {
		where.checked, err = where.tree.Infer(d.scope, expression.Boolean)
	}
	if err != nil {
		return append(errs, d.plan.inExpression(where.at, err)...)
	}
	if errs == nil {
		d.where = &where
		d.reads(where, false)
	}
	return errs
}

// reads gives columns to the fields that an expression reads.
func (d *sourceCompiler) reads(e parsed, shared bool) {
	d.measureCells(e.checked, e.checked.Type)
	d.errs = append(d.errs, d.misreadInRecord(e.checked)...)
	if e.checked.ReadsStamps() {
		d.needStamps()
	}
	for _, r := range e.checked.Reads {
		path := r.Name
		if shared {
			path = d.path(r.Name)
		}
		_, isDerived := d.find(r.Name)
		if isDerived {
			wasGuarded, wasRead := d.alwaysGuarded[r.Name]
			d.alwaysGuarded[r.Name] = r.Guarded && (wasGuarded || !wasRead)
		}
		switch _, known := d.scope(r.Name); {
		case d.neverFloat(r), d.viewOf(path, r) != noTime:
		case r.Name == spec.OwnTime && d.declaresSpans() && (r.Clock || d.lacks(r.Name) != ""):
			d.errs = append(d.errs, d.plan.Spec.ErrorAt(e.at, r.Offset,
				"the records of window.from have no event time. Use the field that holds the start or the end instead"))
		case d.lacks(r.Name) != "":
			d.errs = append(d.errs, d.plan.Spec.ErrorAt(e.at, r.Offset, "%s", d.lacks(r.Name)))
		case d.unknownColumn(r.Name) != "":
			d.errs = append(d.errs, d.plan.Spec.ErrorAt(e.at, r.Offset, "%s", d.unknownColumn(r.Name)))
		case r.Name == metaKey:
			d.keyColumn(r)
		case stream.IsHeader(path) && !isDerived:
			d.column(path, stream.Text)
		case isDerived && !d.instantiate(use{r.Name, r.Type}):
			d.errs = append(d.errs, d.plan.Spec.ErrorAt(e.at, r.Offset,
				"expected %s, but derived field %s, which is defined as %s, can be a number",
				plainType(r.Type), r.Name, d.text(r.Name)))
		case !known:
			d.columnIf(path, formOf(r.Type))
			if r.Type != expression.Rest && r.Type != expression.Float { // the field's value is read too
				d.needs = append(d.needs, fieldReference{path: path, form: formOf(r.Type), name: r.Name, at: e.at, offset: r.Offset, shared: shared, read: r, mayJoin: e.checked.MayJoin(r.Name)})
			}
		}
	}
}

// neverFloat reports whether a read asks if a number of JSON, or the key, is a float. It needs no column.
// Keys beside JSON can be Avro.
func (d *sourceCompiler) neverFloat(r expression.Read) bool {
	return r.Type == expression.Float && (d.Spec.Format.Schemaless() && !stream.IsKeyField(r.Name) || r.Name == metaKey || stream.IsHeader(r.Name) || d.isEventTime(r.Name))
}

// finish compiles the expressions, now that every column has its place. The columns of the
// decoder come first, then derived fields, then the topic and the partition, then the event time.
func (d *sourceCompiler) finish(o expression.Options) {
	numbers, texts := d.Numbers, d.Texts
	for i := range d.instances {
		next := &numbers
		if d.instances[i].inTexts() {
			next = &texts
		}
		d.instances[i].slot = *next
		*next++
	}
	slot := func(r expression.Read) int {
		if view := d.viewOf(r.Name, r); view != noTime {
			return numbers + 1 + d.timeSlot(view)
		}
		switch r.Name {
		case metaKey:
			if d.neverFloat(r) {
				return Absent
			}
			return d.keyColumn(r)
		case metaTopic:
			d.Meta = true
			return texts
		case metaPartition:
			d.Meta = true
			return numbers
		}
		if _, isDerived := d.find(r.Name); isDerived || d.neverFloat(r) {
			return d.slotOf(use{r.Name, r.Type})
		}
		return d.columnIf(r.Name, formOf(r.Type))
	}
	for i, in := range d.instances {
		if in.lookup == nil {
			d.instances[i].expr = in.checked.Compile(slot, o)
			d.instances[i].operands = operandsOf(d.Source.Derivation(in.name), in.checked, slot)
		}
	}
	if i := d.TimeIndex(); i >= 0 {
		d.Timing = d.columnsOf(d.Derived[i].checked)
		d.timeSteps = d.stepsOf(use{d.Derived[i].name, d.Derived[i].Kind})
	}
	if d.where != nil {
		d.Source.Where = d.where.checked.Compile(d.identifiersAsSent(slot), o)
		d.Tests, _ = stream.SplitChecked(d.columnsOf(d.where.checked))
		d.TestsTime = d.readsTime(d.where.checked)
		d.eachRead(d.where.checked, func(r expression.Read) { d.tested = append(d.tested, r.Name) })
	}
	if d.TestsTime {
		d.Tests = d.TimedTests()
	}
	d.finishExpect(d.asSent(slot), o)
	outside := func(r expression.Read) int {
		if _, known := d.scope(r.Name); !known {
			r.Name = d.path(r.Name)
		}
		return slot(r)
	}
	for i, e := range d.args {
		in := &d.Inputs[i]
		column := outside
		if in.Spread != nil {
			column = in.Spread.slot(outside)
		}
		if e != nil {
			in.Expr = e.checked.Compile(column, o)
			in.operands = operandsOf(e.tree, e.checked, column)
		}
		if in.derived.name != "" {
			in.Slot = d.slotOf(in.derived)
		}
	}
	d.compileReliance(slot, outside, o)
	d.placeGroups(d.Groups)
	d.placeGroups(d.Matches)
	d.placeGroups(d.Unique.by)
	for _, l := range d.Lookups {
		d.placeGroups(l.keys)
	}
	d.precomputed = d.findPrecomputed()
}

// placeGroups gives the group values of derived fields their slots. Those of other fields are read as they were sent.
func (d *sourceCompiler) placeGroups(groups []GroupColumn) {
	for i := range groups {
		if g := &groups[i]; g.derived.name != "" {
			g.Slot, g.Rest = d.slotOf(g.derived), d.slotOf(use{g.derived.name, expression.Rest})
		} else if c, ok := d.findColumn(g.path, stream.Key); ok && !g.entries {
			g.Slot = c.SentSlot()
		}
	}
}

// TimedTests returns the columns that where and event time need.
func (s *Source) TimedTests() []stream.Column {
	columns := slices.Clone(s.Tests)
	for _, c := range s.Timing {
		if !slices.Contains(columns, c) {
			columns = append(columns, c)
		}
	}
	return columns
}

// columnsOf gives the columns that an expression reads, itself or by derived fields.
func (d *sourceCompiler) columnsOf(e *expression.Checked) (columns []stream.Column) {
	d.eachRead(e, func(r expression.Read) {
		c, ok := d.findColumn(r.Name, formOf(r.Type))
		if _, isDerived := d.find(r.Name); ok && !isDerived && !slices.Contains(columns, c) {
			columns = append(columns, c)
			columns = append(columns, d.probeOf(c)...)
		}
	})
	return columns
}

// forms are the forms in which fields are read for each type of an expression.
var forms = map[expression.Type]stream.Form{
	expression.Number: stream.Number, expression.Boolean: stream.Boolean, expression.Text: stream.Text, expression.Value: stream.Key,
	expression.Presence: stream.Presence, expression.Seconds: stream.Seconds, expression.Rest: stream.Rest, expression.Float: stream.Float,
}

func formOf(t expression.Type) stream.Form { return forms[plainType(t)] }

// inExpression gives the mistakes of an expression their places in the spec.
func (p *Plan) inExpression(at string, err error) (errs spec.Errors) {
	p.refused = append(p.refused, at)
	var all expression.Errors
	if !errors.As(err, &all) {
		return spec.Errors{p.Spec.Errorf(at, "%v", err)}
	}
	for _, e := range all {
		errs = append(errs, p.Spec.ErrorAt(at, e.Offset, "%s", p.advisePrices(e)))
	}
	return errs
}
