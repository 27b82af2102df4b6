package planner

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file compiles the calls of aggregate functions, and their arguments. A function that gives
// one of its values, such as last, has the type of its argument. If that has none, as a field, the
// argument is read in the type that the call's use needs: last(x) - 1 reads numbers.

// call is one distinct call of an aggregate function, in one type.
type call struct {
	name, key string // of the function, and of the call
	As        expression.Type
	Input     int // in Plan.Inputs; -1: count() of records, or a function of the window
	Slot      int // the index of its kind in the input's kinds
	Value     func(functions.Accumulator) (float64, bool)
	Text      func(functions.Accumulator) []byte           // nil: it gives no string
	Items     func(functions.Accumulator) []functions.Item // nil: it gives no list
	OfWindow  func(start, end int64) float64
	OfTotal   func(*functions.Total) (float64, bool)
	presence  bool // it is not in the spec: window.empty follows it, to know which groups exist
}

// callCompiler compiles the calls of one aggregate.
type callCompiler struct {
	*Plan
	at      string
	sources []*sourceCompiler
}

// argument is the argument of a call, checked in each source.
type argument struct {
	*expression.Call
	as     expression.Type // Number, Text, Value, or Boolean where only a condition will do
	parsed []*parsed       // by source; nil for a field that is read as it is, in any type
}

// check finds the errors in the arguments of a call, and gives the type of x.
func (cc callCompiler) check(c *expression.Call) (expression.Type, spec.Errors) {
	if c == nil || c.Arg == nil {
		return expression.Number, nil
	}
	x, errs := cc.argument(c, expression.Any)
	_, more := cc.check(c.Y)
	return x.as, slices.Concat(errs, more, cc.refuseElements(c))
}

// compile gives the index of a call that is read in a type, and adds it the first time.
func (cc callCompiler) compile(c *expression.Call, as expression.Type) (int, spec.Errors) {
	if i := slices.IndexFunc(cc.Calls, func(have call) bool { return have.key == c.Key && have.As == as }); i >= 0 {
		return i, nil
	}
	made := call{name: c.Function.Name, key: c.Key, As: as, Input: -1, Value: c.Value, OfWindow: c.Function.OfWindow, OfTotal: c.Function.OfTotal}
	if c.Arg != nil {
		if !c.Function.ReturnsValues() || as == expression.Value || as == expression.Presence {
			as = expression.Any
		}
		x, errs := cc.argument(c, as)
		if errs != nil {
			return 0, errs
		}
		made.Input = cc.inputs(x)
		in, kind := &cc.Inputs[made.Input], c.Function.Kind
		if in.Text || in.Mixed {
			kind, made.Text = c.Function.TextKind, c.Function.Text
		}
		made.Items = c.Function.Items
		made.Slot = kindSlot(&in.Kinds, kind)
	}
	cc.Calls = append(cc.Calls, made)
	return len(cc.Calls) - 1, nil
}

// inputs gives the input of x, and connects it to that of y, if the call has one.
func (cc callCompiler) inputs(x argument) int {
	var spreads []Spread
	if hasEvery(x.Call) {
		spreads = make([]Spread, len(cc.sources))
	}
	i := cc.input(x, idOf(x.Call), spreads)
	if x.Y == nil {
		return i
	}
	second := inputID{of: x.Y.ArgKey}
	if spreads != nil {
		second.beside = i + 1
	}
	y, _ := cc.argument(x.Y, expression.Any) // check has seen the errors
	j := cc.input(y, second, spreads)
	in := cc.Inputs
	in[i].Paired, in[i].Y = true, j
	in[j].ranks = in[j].ranks || x.Function.Takes == functions.ValueAndNumber
	return i
}

// idOf names the input of a call. That of a counter has all that decides which samples it keeps.
func idOf(c *expression.Call) inputID {
	id := inputID{of: c.ArgKey, Limit: limitOf(c)}
	switch {
	case c.Function.Takes == functions.NumberAndCondition:
		id.of += " if " + c.Y.ArgKey
	case c.Y != nil:
		id.of += ", " + c.Y.ArgKey
	}
	if c.Modulus > 0 {
		id.modulus = c.Modulus
		id.of += " wrapping at " + strconv.FormatFloat(id.modulus, 'f', -1, 64)
	}
	if c.Function.Kind == functions.Counter && len(c.Params) > 0 {
		id.maxRate = functions.MaxRate(c.Params)
		id.of += fmt.Sprintf(" with max_rate %g", id.maxRate)
	}
	return id
}

// input finds the input of an argument, or adds it to every source. If the call reads all elements of
// an array, spreads has one for each source.
func (cc callCompiler) input(a argument, id inputID, spreads []Spread) int {
	id.as = a.as
	inTexts := a.as == expression.Text || a.as == expression.Value
	id.Mixed = inTexts && (a.Function.Takes == functions.Values || a.Function.Takes == functions.ValueAndNumber)
	if i := slices.IndexFunc(cc.Inputs, func(in input) bool { return in.inputID == id }); i >= 0 {
		return i
	}
	_, bare := a.Arg.Field()
	hasSettings := id.maxRate != 0 || id.modulus != 0 || id.Limit != 0
	i := cc.addInput(id, bare && a.as == expression.Number && a.Y == nil && !hasSettings && spreads == nil && len(cc.sources) == 1)
	cc.Inputs[i].Text, cc.Inputs[i].Spread = inTexts && !id.Mixed, spreads != nil
	cc.Inputs[i].argument = a.ArgKey
	cc.Inputs[i].reads = a.Arg.Names()
	for j, d := range cc.sources {
		to := Argument{meaning: d.meaningOf(a.Call, cc.Inputs[i]), Slot: Absent, Text: inTexts, Tagged: a.as == expression.Value}
		to.values = meaningOfNumber(a.Arg.Digest(d.digestOutside))
		unwrapped := cc.Inputs[i]
		unwrapped.modulus = 0
		to.withoutModulus = d.meaningOf(a.Call, unwrapped)
		if spreads != nil {
			to.Spread = &spreads[j]
		}
		d.take(i, cc.at, a.Call, a.parsed[j], to)
	}
	return i
}

// argument gives the argument of a call its type in each source. want is the type that a function of
// several types shall take, or Any.
func (cc callCompiler) argument(c *expression.Call, want expression.Type) (argument, spec.Errors) {
	a := argument{c, expression.Value, make([]*parsed, len(cc.sources))}
	if errs := cc.checkRenamed(c); errs != nil {
		return a, errs
	}
	if name, bare := c.Arg.Field(); bare && cc.asItIs(c, name) {
		return a, nil
	}
	for j := 0; j < len(cc.sources); j++ {
		checked, err := c.Infer(cc.sources[j].outside(cc.sources), want)
		if err != nil {
			return a, cc.inExpression(cc.at, err)
		}
		a.parsed[j] = &parsed{at: cc.at, tree: c.Arg, checked: checked}
		switch a.as = checked.Type; {
		case want != expression.Any:
			a.as = want
		case a.as == expression.Boolean && c.Function.Takes != functions.Condition:
			a.as = expression.Number
		}
		if want == expression.Any && a.as != expression.Value && len(cc.sources) > 1 {
			want, j = a.as, -1 // all sources must agree with this one
		}
	}
	return a, nil
}

// asItIs reports whether a call only counts or looks at the values of a field, in whatever type.
func (cc callCompiler) asItIs(c *expression.Call, name string) bool {
	takes := c.Function.Takes
	anyType := takes == functions.Anything || takes == functions.AnythingOrNothing || takes == functions.Values && !c.Function.ReturnsValues()
	isDerived := slices.ContainsFunc(cc.sources, func(d *sourceCompiler) bool { _, ok := d.find(name); return ok || d.isEventTime(name) })
	return anyType && !isDerived && name != metaTopic && name != metaPartition && !hasEvery(c)
}

// checkRenamed finds names that no source has outside, because map renames them.
func (cc callCompiler) checkRenamed(c *expression.Call) (errs spec.Errors) {
	for _, r := range c.Arg.Names() {
		renamed := !slices.ContainsFunc(cc.sources, func(d *sourceCompiler) bool {
			_, known := d.scope(r.Name)
			return known || d.path(r.Name) != ""
		})
		if renamed {
			errs = append(errs, cc.Spec.ErrorAt(cc.at, r.Offset,
				"map renames %s to %s, so use the new name outside the source", r.Name, cc.sources[0].Spec.Map[r.Name]))
		}
	}
	return errs
}

// outside is the scope of names outside the sources. What another source derives as a text is a
// text here too, though it may be missing.
func (d *sourceCompiler) outside(compilers []*sourceCompiler) expression.Scope {
	return func(name string) (expression.Type, bool) {
		if is, ok := d.scope(name); ok {
			return is, true
		}
		if stream.IsHeader(d.path(name)) {
			return expression.Text, true
		}
		for _, other := range compilers {
			if f, ok := other.find(name); ok && f.Kind == expression.Text {
				return expression.Text, true
			}
		}
		return 0, false
	}
}

// take completes a, the argument of c, and adds it as input i: as a column if it is only a field, else
// as an expression.
func (d *sourceCompiler) take(i int, at string, c *expression.Call, arg *parsed, a Argument) {
	a.at = at
	name, bare := c.Arg.Field()
	_, isDerived := d.find(name)
	if arg != nil {
		d.reads(*arg, true)
		a.from = d.chosenFields(arg.checked)
		a.columns = d.chosenColumns(arg.checked)
	}
	switch {
	case arg == nil && name == metaKey:
		a.Slot = d.column(metaKey, stream.Key)
	case arg == nil:
		a.Slot = d.columnIf(d.path(name), stream.Key)
		d.needs = append(d.needs, fieldReference{path: d.path(name), form: stream.Key, name: name, at: at, offset: c.Offset, shared: true})
	case !bare || isMeta(name) && !stream.IsKeyField(name) || a.Spread != nil:
	case isDerived:
		a.derived, arg = use{name, arg.checked.Reads[0].Type}, nil
	default:
		name = d.path(name)
		a.Slot, arg = d.columnIf(name, formOf(arg.checked.Reads[0].Type)), nil
		if !a.Text {
			a.field = name
		}
	}
	if d.plan.Inputs[i].operated && arg == nil {
		d.bare[name] = i
	}
	d.args = append(d.args, arg)
	d.Inputs = append(d.Inputs, a)
}
