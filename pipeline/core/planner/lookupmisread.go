package planner

import (
	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/join"
	"github.com/aggrun/aggrun/spec"
)

// This file finds the places where the cells of a lookup table are used without having been converted, and refuses the
// cells that would be misread there. For example, last(meter.limit) is text, so having cannot compare its value 1,5.

// misreadInRecord checks an expression over a record, after measureCells.
func (d *sourceCompiler) misreadInRecord(c *expression.Checked) (errs spec.Errors) {
	for _, r := range c.Reads {
		switch columns := d.columnsBehind(r.Name); {
		case columns == nil:
		case r.Type == expression.Value && c.Equates(r.Name):
			errs = append(errs, d.misread(columns, join.AsValue)...)
		case c.Orders(r.Name, spec.OwnTime):
			errs = append(errs, d.misread(columns, join.AsSeconds)...)
		}
	}
	return errs
}

// misreadInAggregate checks the read of a call, such as last(meter.limit), in an expression over calls.
func (cc callCompiler) misreadInAggregate(c *expression.Checked, r expression.Read, input int) (errs spec.Errors) {
	if r.Type != expression.Value || input < 0 || !c.Measures(r.Name) && !c.Equates(r.Name) {
		return nil
	}
	for _, d := range cc.sources {
		errs = append(errs, d.misread(d.Inputs[input].columns, join.AsValue)...)
	}
	return errs
}

// misreadInResults checks having and top.by.
func (d *sourceCompiler) misreadInResults() (errs spec.Errors) {
	for _, e := range d.plan.ResultExpressions() {
		for _, r := range e.Reads {
			switch r.Type {
			case expression.Number, expression.Seconds, expression.Value:
				errs = append(errs, d.misread(d.columnsInResult(r), join.AsValue)...)
			case expression.Boolean:
				errs = append(errs, d.misread(d.columnsInResult(r), join.AsCondition)...)
			default:
			}
		}
	}
	return errs
}

// columnsInResult returns the columns whose text can be a value of a result.
func (d *sourceCompiler) columnsInResult(r ResultRead) (columns []string) {
	if r.Part == PartAggregate {
		for _, input := range d.plan.Aggregates[r.Index].chooses {
			columns = append(columns, d.Inputs[input].columns...)
		}
	}
	group := r.Index - len(d.plan.kept())
	if r.Part == PartGroup && group >= 0 && d.Groups[group].derived.as == expression.Value {
		return d.columnsBehind(d.Groups[group].derived.name)
	}
	return columns
}

func (d *sourceCompiler) misread(columns []string, use join.Use) (errs spec.Errors) {
	for _, name := range columns {
		if l, column := d.lookupOf(name); d.unknownColumn(name) == "" {
			mistakes := join.Misread(l.Spec.Table, l.Spec.Table.Column(column), use, name)
			errs = append(errs, d.errorsInRows(l, "", mistakes)...)
		}
	}
	return errs
}
