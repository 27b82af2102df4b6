package planner

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/expression"
)

// This file finds the rows in which a result relies on a column of a lookup table. The way from a result to a column can
// lead through derived fields and the keys of other lookups, and each step can have a condition:
//
//	derive: {unit: special.price ?? list.price}          sum(n * unit)
//
//	step                     condition
//	result -> unit           none
//	unit -> list.price       special.price is missing
//
// There is no step to special.price, because it has a default. The conditions are evaluated only for a batch that has
// a miss, and they never change a value.

// Risk is a way in which a lookup table can fail a spec. Each has its own steps.
type Risk uint8

const (
	// MissingRow is the risk that a table has no row for a record, and the spec does not provide for that.
	MissingRow Risk = iota
	// EmptyCell is the risk that an aggregate computes with an empty cell, and has no default for it.
	EmptyCell
	// NoMatch is the risk that a table matches no record at all, which a default would hide. It does not apply to a
	// table of exceptions, which is compared with nil or has another table as its default.
	NoMatch
	risks
)

// fromResult is the step.from of an aggregate, a group value or the filter.
const fromResult = -1

// step says that a result or an instance relies on an instance.
type step struct {
	from, to int                 // indexes in Source.instances
	checked  *expression.Checked // the condition, or nil if there is none
	when     *expression.Expression
	outside  bool // the condition has the names that are used outside the source
	ofWhere  bool // the condition is a part of where
}

// reliance has the steps of one Risk. All steps to an instance come before those from it.
type reliance struct {
	steps []step
	// These say for each instance whether results rely on it in any row, and whether they do in all rows.
	ever, always []bool
}

// ComputedColumn is a column that an aggregate computes with, and that has empty cells.
type ComputedColumn struct {
	Name      string // as in the table
	instances []int
}

// noteReliance finds the steps of all risks, once all expressions and groups of the source are known.
func (d *sourceCompiler) noteReliance() {
	for risk := range risks {
		d.reliance[risk] = d.findReliance(risk)
	}
	for _, l := range d.Lookups {
		l.ExpectsMisses = true
	}
	for i, in := range d.instances {
		l := in.lookup
		if l == nil {
			continue
		}
		l.instances = append(l.instances, i)
		l.ExpectsMisses = l.ExpectsMisses && (!d.reliance[MissingRow].ever[i] || d.requiresRow(l))
		l.ExpectsMatches = l.ExpectsMatches || d.reliance[NoMatch].ever[i] && l.Spec.Table.Len() > 0
		l.IsFallback = l.IsFallback || d.followsAnotherTable(i)
		if d.reliance[EmptyCell].ever[i] && isMagnitude(in.as) && in.cells != nil && in.cells.HasEmpty() {
			_, column := d.lookupOf(in.name)
			l.addComputed(column, i)
		}
	}
}

// followsAnotherTable reports whether it depends on another lookup whether a row needs the column with an instance.
func (d *sourceCompiler) followsAnotherTable(instance int) bool {
	isOther := func(l *Lookup) bool { return l != d.instances[instance].lookup }
	return slices.ContainsFunc(d.reliance[NoMatch].steps, func(s step) bool {
		return s.to == instance && s.checked != nil && slices.ContainsFunc(d.lookupsOf(s.checked), isOther)
	})
}

// isMagnitude reports whether cells that are read in a type are numbers or times. An empty text or flag is normal.
func isMagnitude(as expression.Type) bool {
	return as == expression.Number || as == expression.Seconds || as == measuredValue || as == measuredText
}

func (l *Lookup) addComputed(column string, instance int) {
	i := slices.IndexFunc(l.Computed, func(c ComputedColumn) bool { return c.Name == column })
	if i < 0 {
		i = len(l.Computed)
		l.Computed = append(l.Computed, ComputedColumn{Name: column})
	}
	l.Computed[i].instances = append(l.Computed[i].instances, instance)
}

// requiresRow reports whether where keeps only the records that have a row, as with a list of allowed devices.
func (d *sourceCompiler) requiresRow(l *Lookup) bool {
	return d.where != nil && slices.ContainsFunc(d.where.checked.Reads, func(r expression.Read) bool {
		of, _ := d.lookupOf(r.Name)
		return of == l && d.where.checked.Requires(r.Name)
	})
}

// relianceBuilder collects the steps of one Risk.
type relianceBuilder struct {
	*sourceCompiler
	found reliance
}

func (d *sourceCompiler) findReliance(risk Risk) reliance {
	b := relianceBuilder{d, reliance{ever: make([]bool, len(d.instances)), always: make([]bool, len(d.instances))}}
	rules := expression.Reliance{Supplied: d.comesFromTable, Strict: risk == EmptyCell, DespiteDefaults: risk == NoMatch}
	b.addArguments(rules)
	if risk != EmptyCell {
		b.addReads(fromResult, derivedReads(slices.Concat(d.Groups, d.Matches)))
		b.addFilter(risk, rules)
	}
	for i, in := range slices.Backward(d.instances) {
		switch {
		case in.lookup == nil && b.found.ever[i]:
			b.addExpression(step{from: i}, in.checked, rules)
		case in.lookup == nil || !b.found.ever[i]:
		case risk == NoMatch, risk == MissingRow && !d.requiresRow(in.lookup):
			b.addReads(i, in.checked.Reads) // These are the values of the key.
		}
		if in.lookup == nil && risk == MissingRow {
			// meter.large ? 2 : 1 has a value even without a row, so no default for the derived field can repair it.
			b.addExpression(step{from: fromResult}, in.checked, expression.Reliance{HasDefault: true})
		}
	}
	return b.found
}

func (b *relianceBuilder) addArguments(rules expression.Reliance) {
	for i, arg := range b.args {
		input := b.Inputs[i]
		b.addReads(fromResult, []expression.Read{{Name: input.derived.name, Type: input.derived.as}})
		switch {
		case arg == nil:
		case input.Spread == nil:
			b.addExpression(step{from: fromResult, outside: true}, arg.checked, rules)
		default: // A condition would have a value for each element of the array, so the step goes without one.
			for read, r := range arg.checked.Reads {
				if _, ever := arg.checked.Relies(read, rules); ever {
					b.add(step{from: fromResult}, r)
				}
			}
		}
	}
}

func (b *relianceBuilder) addFilter(risk Risk, rules expression.Reliance) {
	if b.where == nil {
		return
	}
	filter := b.where.checked
	for read, r := range filter.Reads {
		// A list of allowed keys that matches nothing lets no record pass.
		rules.DespiteTests = risk == NoMatch && filter.Requires(r.Name)
		if when, ever := filter.Relies(read, rules); ever {
			b.add(step{from: fromResult, checked: when, ofWhere: true}, r)
		}
	}
}

// addExpression adds a step like s for each read on which an expression relies.
func (b *relianceBuilder) addExpression(s step, c *expression.Checked, rules expression.Reliance) {
	for read, r := range c.Reads {
		if !b.comesFromTable(r) {
			continue
		}
		if when, ever := c.Relies(read, rules); ever {
			s.checked = when
			b.add(s, r)
		}
	}
}

// addReads adds steps without a condition.
func (b *relianceBuilder) addReads(from int, reads []expression.Read) {
	for _, r := range reads {
		b.add(step{from: from}, r)
	}
}

// add completes a step to the instance of a read. It leaves out the steps that cannot lead to a column or add nothing.
func (b *relianceBuilder) add(s step, r expression.Read) {
	s.to = slices.IndexFunc(b.instances, func(in instance) bool { return in.use == use{r.Name, r.Type} })
	if s.to < 0 || !b.comesFromTable(r) || b.found.always[s.to] {
		return
	}
	b.found.ever[s.to] = true
	if s.checked == nil && (s.from == fromResult || b.found.always[s.from]) {
		b.found.always[s.to] = true
		return
	}
	b.found.steps = append(b.found.steps, s)
}

// comesFromTable reports whether a read is of a column, or of a derived field that depends on one.
func (s *Source) comesFromTable(r expression.Read) bool {
	return s.lookupsOf(&expression.Checked{Reads: []expression.Read{r}}) != nil
}

// compileReliance compiles the conditions of the steps. inside and outside give the columns of names.
func (d *sourceCompiler) compileReliance(inside, outside func(expression.Read) int, o expression.Options) {
	for _, r := range d.reliance {
		for i, s := range r.steps {
			switch {
			case s.checked == nil:
			case s.outside:
				r.steps[i].when = s.checked.Compile(outside, o)
			case s.ofWhere:
				r.steps[i].when = s.checked.Compile(d.identifiersAsSent(inside), o)
			default:
				r.steps[i].when = s.checked.Compile(inside, o)
			}
		}
	}
}

// reliedRows has the memory of a Deriver for one Risk.
type reliedRows struct {
	isCurrent  bool                    // rows belongs to the batch that was derived last
	rows       [][]bool                // by instance, and then by row
	evaluators []*expression.Evaluator // by step
}

// Relies reports whether a row of the batch that was derived last relies on any column of a lookup.
func (r *Deriver) Relies(risk Risk, l *Lookup, row int) bool {
	for _, instance := range l.instances {
		if r.reliesOn(risk, instance, row) {
			return true
		}
	}
	return false
}

// MayLackCells reports whether a computed column of a lookup has no value in any of the rows [from, to) of the batch that
// was derived last. It is much faster than asking LacksCell for each row.
func (r *Deriver) MayLackCells(l *Lookup, from, to int) bool {
	for _, column := range l.Computed {
		for _, instance := range column.instances {
			if r.isAnyMissing(&r.source.instances[instance], from, to) {
				return true
			}
		}
	}
	return false
}

// LacksCell reports whether an aggregate computes with a column in a row of the batch that was derived last, and finds
// no value there.
func (r *Deriver) LacksCell(c *ComputedColumn, row int) bool {
	for _, instance := range c.instances {
		if r.isAnyMissing(&r.source.instances[instance], row, row+1) && r.reliesOn(EmptyCell, instance, row) {
			return true
		}
	}
	return false
}

func (r *Deriver) isAnyMissing(in *instance, from, to int) bool {
	if in.inTexts() {
		return slices.ContainsFunc(r.In.Texts[in.slot][from:to], func(text []byte) bool { return text == nil })
	}
	return slices.ContainsFunc(r.In.Numbers[in.slot][from:to], math.IsNaN)
}

func (r *Deriver) reliesOn(risk Risk, instance, row int) bool {
	known := &r.source.reliance[risk]
	if known.always[instance] || !known.ever[instance] {
		return known.always[instance]
	}
	relied := &r.joiner.relied[risk]
	if !relied.isCurrent {
		relied.evaluate(known, &r.In)
	}
	return relied.rows[instance][row]
}

// evaluate follows the steps for all rows of a batch.
func (relied *reliedRows) evaluate(known *reliance, in *expression.Input) {
	if relied.rows == nil {
		relied.rows = make([][]bool, len(known.ever))
		relied.evaluators = make([]*expression.Evaluator, len(known.steps))
	}
	for _, s := range known.steps {
		relied.rows[s.to] = slices.Grow(relied.rows[s.to][:0], in.Rows)[:in.Rows]
		clear(relied.rows[s.to])
	}
	for i, s := range known.steps {
		var holds []float64
		if s.when != nil {
			if relied.evaluators[i] == nil {
				relied.evaluators[i] = s.when.NewEvaluator()
			}
			holds = relied.evaluators[i].Numbers(in)
		}
		startsEverywhere := s.from == fromResult || known.always[s.from]
		to := relied.rows[s.to]
		for row := range to {
			starts := startsEverywhere || relied.rows[s.from][row]
			to[row] = to[row] || starts && (holds == nil || holds[row] == 1)
		}
	}
	relied.isCurrent = true
}
