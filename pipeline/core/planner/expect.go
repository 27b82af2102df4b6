package planner

import (
	"fmt"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file compiles source.expect. Each condition is a hidden count of the rows that fail it, so it is stored and taken over
// like any other accumulator. Adding a condition therefore keeps what the others have found in an open window.
//
// A condition must not change a number. So the conditions are compiled last, when the types of all fields and results are
// settled. The columns that they add are Checked, and the fields that they name are not among the needs of the source.

// Condition is a compiled entry of source.expect.
type Condition struct {
	*expression.Expression
	Path string // in the spec, such as source.expect[0]
	Text string // as the user wrote it
	// Input counts the failing rows. It has a value for each of them, and none for other rows.
	Input int
	// Doubtful has the columns that the condition reads, and in which a counted row can have a value of the wrong type.
	Doubtful []stream.Column

	parsed parsed
}

// failuresKind is the accumulator of a Condition.Input.
const failuresKind = functions.Tally

// compileExpect checks the conditions of a source, and gives columns to the fields that only they read.
func (d *sourceCompiler) compileExpect() (errs spec.Errors) {
	columnsBefore := len(d.columns)
	needsBefore := d.needs
	guardedBefore := maps.Clone(d.alwaysGuarded)
	for i, text := range d.Spec.Expect {
		e := parsed{at: d.Spec.ExpectPath(i)}
		var err error
		if e.tree, err = d.plan.parser().Parse(text); err == nil {
			e.checked, err = e.tree.Infer(d.scope, expression.Boolean)
		}
		if err != nil {
			errs = append(errs, d.plan.inExpression(e.at, err)...)
			continue
		}
		d.reads(e, false)
		d.Expect = append(d.Expect, Condition{Path: e.at, Text: text, parsed: e})
	}
	d.expected = slices.Clone(d.needs[len(needsBefore):])
	errs = append(errs, d.plan.checkTextFields(d.Source, d.expected)...)
	d.needs = needsBefore
	d.alwaysGuarded = guardedBefore

	for i := columnsBefore; i < len(d.columns); i++ {
		c := &d.columns[i]
		isAlwaysText := stream.IsHeader(c.Path) || c.Path == metaKey && d.Spec.Key == ""
		if !isAlwaysText {
			c.Checked = true
			c.Mistyped = d.Numbers
			d.Numbers++
		}
	}
	return errs
}

// addFailureCounts adds the inputs of the conditions. The first conditions of all sources share one, and so on.
func (p *Plan) addFailureCounts(compilers []*sourceCompiler) {
	most := 0
	for _, d := range compilers {
		most = max(most, len(d.Expect))
	}
	for i := range most {
		index := len(p.Inputs)
		p.Failures = append(p.Failures, index)
		p.Inputs = append(p.Inputs, input{inputID: inputID{of: "expect"}, Kinds: []functions.Kind{failuresKind}})
		for _, d := range compilers {
			condition := uint64(0)
			if i < len(d.Expect) {
				d.Expect[i].Input = index
				condition = d.Expect[i].parsed.tree.Digest(d.digestInside)
			}
			p.Inputs[index].of += fmt.Sprint(" ", condition) // This goes into the label of snapshots.
			d.args = append(d.args, nil)
			d.Inputs = append(d.Inputs, Argument{meaning: meaningOfNumber(digest("expect", condition)), Slot: Absent})
		}
	}
}

// finishExpect compiles the conditions, now that every column has its place.
func (d *sourceCompiler) finishExpect(slot func(expression.Read) int, o expression.Options) {
	for i := range d.Expect {
		c := &d.Expect[i]
		c.Expression = c.parsed.checked.Compile(slot, o)
		_, c.Doubtful = stream.SplitChecked(d.columnsOf(c.parsed.checked))
	}
}

// CheckExpected compares the fields that the conditions name with the known schemas of each source. A mismatch is no
// reason to stop, because no number depends on it. The error is spec.Errors.
func (p *Plan) CheckExpected(schemas func(source int) []Schema) error {
	var errs spec.Errors
	for i, s := range p.Sources {
		for _, n := range s.expected {
			if e, wrong := p.checkNeed(i, n, schemas); wrong && stream.InValue(n.path) {
				errs = append(errs, e)
			}
		}
	}
	return errs.Err()
}

// lacksCheck reports whether a condition of a source has not seen all rows of the window.
func (b *Blanks) lacksCheck(source int) bool {
	lacks := func(c Condition) bool { return b.lacks(source, c.Input, failuresKind) }
	return slices.ContainsFunc(b.plan.Sources[source].Expect, lacks)
}
