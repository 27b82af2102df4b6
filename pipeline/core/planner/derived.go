package planner

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/join"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file compiles derived fields. One that only chooses among fields, such as id ?? sn, has no
// type of its own. Like a field, it is read in whichever type each use needs. So a derived field is
// evaluated once for each type in which it is read: these are its instances.

// derived is a derived field.
type derived struct {
	name   string
	Kind   expression.Type // Value: it has no type of its own
	digest uint64          // of its expression, with other derived fields written out
	parsed
}

// instance is a derived field in one type. Its values are a column of an expression.Input, after
// those of the decoder.
type instance struct {
	use
	checked  *expression.Checked
	expr     *expression.Expression
	operands []Operand // as in Computation
	slot     int
	isRead   bool // something has asked slotOf for its column
	// A column of a lookup table has these instead of expr, and its checked only lists what the key reads.
	lookup *Lookup
	cells  *join.Cells
}

// use is a derived field, and the type in which it is read.
type use struct {
	name string
	as   expression.Type
}

// lenient is the type of an instance that gives a Value's numbers, and is missing for other strings.
const lenient = expression.Any

func (i *instance) inTexts() bool {
	as := plainType(i.as)
	return as == expression.Text || as == expression.Value
}

func (d *sourceCompiler) parseDerived() (named []parsed, errs spec.Errors) {
	for _, n := range d.Spec.Derive {
		e := parsed{at: d.Spec.Path + ".derive." + n.Name}
		var err error
		if e.tree, err = d.plan.parser().Parse(n.Text); err != nil {
			errs = append(errs, d.plan.inExpression(e.at, err)...)
		}
		named = append(named, e)
	}
	return named, errs
}

// checkDerived finds the types of derived fields, each after the fields that it reads.
func (d *sourceCompiler) checkDerived(named []parsed) spec.Errors {
	order, errs := d.order(named)
	if errs != nil {
		return errs
	}
	for _, i := range order {
		f := derived{name: d.Spec.Derive[i].Name, parsed: named[i]}
		var err error
		if f.checked, err = f.tree.Infer(d.scope, expression.Whole); err != nil {
			errs = append(errs, d.plan.inExpression(f.at, err)...)
			continue
		}
		f.Kind, f.digest = f.checked.Type, f.tree.Digest(d.digestInside)
		d.Derived = append(d.Derived, f)
		if f.Kind != expression.Value || d.Spec.Time != nil && d.Spec.Time.Field == f.name {
			d.instantiate(use{f.name, f.Kind})
		}
	}
	return errs
}

// order sorts derived fields so that each comes after the fields that it reads.
func (d *sourceCompiler) order(named []parsed) (order []int, errs spec.Errors) {
	index := map[string]int{}
	for i, n := range d.Spec.Derive {
		index[n.Name] = i
	}
	const open, done = 1, 2
	state := make([]int, len(named))
	var visit func(i int, path []string)
	visit = func(i int, path []string) {
		state[i] = open
		path = append(path, d.Spec.Derive[i].Name)
		for _, r := range d.throughLookups(named[i].tree.Names()) {
			j, ok := index[r.Name]
			switch {
			case !ok || state[j] == done:
			case state[j] == open && !slices.Contains(named[i].tree.Names(), r):
				errs = append(errs, d.plan.Spec.ErrorAt(named[i].at, r.Offset,
					"the key of this lookup needs the derived field %s, which itself depends on the lookup", r.Name))
			case state[j] == open:
				errs = append(errs, d.plan.Spec.ErrorAt(named[i].at, r.Offset,
					"%s is derived from itself (%s). To read the source field of that name, give the derived field a "+
						"different name",
					r.Name, strings.Join(append(slices.Clone(path), r.Name), " reads ")))
			default:
				visit(j, path)
			}
		}
		state[i] = done
		order = append(order, i)
	}
	for i := range named {
		if state[i] == 0 {
			visit(i, nil)
		}
	}
	return order, errs
}

// instantiate adds an instance, after those that it reads, unless it is there. It reports whether
// the derived field can be read in that type.
func (d *sourceCompiler) instantiate(u use) bool {
	if d.instance(u) != nil {
		return true
	}
	if d.inTable(u.name) {
		d.instantiateColumn(u)
		return true
	}
	f, _ := d.find(u.name)
	e := f.parsed
	switch u.as {
	case f.Kind:
	case lenient:
		e.checked = e.checked.Lenient()
		e.checked.Reads = slices.Clone(e.checked.Reads) // measureCells changes them.
	default:
		var err error
		if e.checked, err = e.tree.Derive(d.scope, plainType(u.as)); err != nil {
			return false
		}
	}
	d.measureCells(e.checked, u.as)
	d.reads(e, false)
	d.instances = append(d.instances, instance{use: u, checked: e.checked})
	return true
}

// instance finds an instance, or returns nil.
func (s *Source) instance(u use) *instance {
	if i := slices.IndexFunc(s.instances, func(in instance) bool { return in.use == u }); i >= 0 {
		return &s.instances[i]
	}
	return nil
}

// stepsOf returns the indexes of the instances that one of them needs, in the order of evaluation. It is itself the last.
// It must not depend on a lookup, whose columns share the row that the first of them finds. An event time never does.
func (s *Source) stepsOf(u use) (steps []int) {
	last := slices.IndexFunc(s.instances, func(in instance) bool { return in.use == u })
	needed := []string{u.name}
	s.eachRead(s.instances[last].checked, func(r expression.Read) { needed = append(needed, r.Name) })
	for i, in := range s.instances[:last+1] {
		if slices.Contains(needed, in.name) {
			steps = append(steps, i)
		}
	}
	return steps
}

// indexedDerived returns the derived field that a path such as parts[0] seems to index, or "". Such a path is
// always read from the record, which may have an array of the same name, so it cannot be refused.
func (s *Source) indexedDerived(path string) string {
	for _, n := range s.Spec.Derive {
		f, _ := s.find(n.Name)
		if !strings.HasPrefix(path, n.Name+"[") || f.tree == nil {
			continue
		}
		readsOwnName := slices.ContainsFunc(f.tree.Names(), func(r expression.Read) bool { return stream.IsInside(r.Name, n.Name) })
		if !readsOwnName {
			return n.Name
		}
	}
	return ""
}

// slotOf gives the column of an instance, or Absent. It may be called only while the plan is compiled.
func (s *Source) slotOf(u use) int {
	if in := s.instance(u); in != nil {
		in.isRead = true
		return in.slot
	}
	return Absent
}

// operated gives the instance of which a derived field's operations are computed. A string has none.
// One without a type is refused where it is no number, unless another use takes strings.
func (d *sourceCompiler) operated(f derived) (u use, ok bool) {
	has := func(as expression.Type) bool {
		return slices.ContainsFunc(d.instances, func(in instance) bool { return in.name == f.name && plainType(in.as) == as })
	}
	switch {
	case d.used(f.name) || has(expression.Text) && !has(expression.Number) && (f.Kind == expression.Text || !d.lists(f.name)):
		return u, false
	case f.Kind != expression.Value:
		return use{f.name, f.Kind}, true
	case has(expression.Number) || d.lists(f.name) || !has(expression.Value) && !has(expression.Seconds):
		return use{f.name, expression.Number}, true
	}
	return use{f.name, lenient}, true
}

// restsOf gives the instance with the rests of another one; none if it is computed.
func (d *sourceCompiler) restsOf(u use) use {
	f, ok := d.find(u.name)
	if !ok || u.as != expression.Number || f.Kind != expression.Value && !f.checked.HasParts() {
		return use{}
	}
	u.as = expression.Rest
	d.instantiate(u)
	return u
}

// instantiateUnused evaluates the derived fields that nothing reads, so that their names are checked.
func (d *sourceCompiler) instantiateUnused() {
	for _, f := range slices.Backward(d.Derived) {
		if !slices.ContainsFunc(d.instances, func(in instance) bool { return in.name == f.name }) {
			d.instantiate(use{f.name, f.Kind})
		}
	}
}

// eachRead calls each for the reads of an expression, and of the derived fields that it reads.
func (s *Source) eachRead(c *expression.Checked, each func(expression.Read)) {
	s.walkReads(c, true, each)
}

// eachValueRead is eachRead without the keys of lookups, whose values never become those of the expression.
func (s *Source) eachValueRead(c *expression.Checked, each func(expression.Read)) {
	s.walkReads(c, false, each)
}

func (s *Source) walkReads(c *expression.Checked, withKeys bool, each func(expression.Read)) {
	visited := map[*instance]bool{nil: true}
	var visit func(*expression.Checked)
	visit = func(c *expression.Checked) {
		for _, r := range c.Reads {
			each(r)
			if in := s.instance(use{r.Name, r.Type}); !visited[in] && (withKeys || in.lookup == nil) {
				visited[in] = true
				visit(in.checked)
			}
		}
	}
	visit(c)
}

// valueGroup says where the group values of a derived field without a type come from.
func (d *sourceCompiler) valueGroup(name string) GroupColumn {
	g := GroupColumn{Kind: GroupKey, derived: use{name, expression.Value}}
	d.instantiate(g.derived)
	if d.inTable(name) {
		g.types = []stream.KeyType{stream.KeyText}
		return g
	}
	d.eachValueRead(d.instance(g.derived).checked, func(r expression.Read) {
		if r.Type != expression.Value {
			return
		}
		if g.from = append(g.from, r.Name); !r.Open { // it stands beside a number
			g.types = numberTypes
		}
	})
	if d.mayBeCell(name) {
		g.types = append(slices.Clone(g.types), stream.KeyText)
	}
	return g
}
