package planner

import (
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file compiles aggregates: it finds the inputs of accumulators, each once,
// and how results are read from them. Names are those outside the sources.

// input is what accumulators are fed with, apart from the fields that join later: the argument
// of an aggregate, or a derived field. Equal arguments are one input. Its kinds are those of the
// operations, if they are computed of it, then those of its calls.
type input struct {
	inputID
	Kinds    []functions.Kind
	operated bool   // operations are computed of it too, if it is a field
	Text     bool   // its values are counted as texts
	Spread   bool   // it has a value for each element of an array
	Paired   bool   // it is the x of functions of two arguments
	Y        int    // if Paired: the input of y
	ranks    bool   // it is the y of min_by or max_by, which compare whole numbers exactly
	rests    int    // the input of its rests; 0: it has none
	argument string // the x of a function of series
	isRest   bool   // it holds the rests of another input, and has no accumulators

	reads []expression.Read // the names in argument
}

// inputID is what equal inputs agree in.
type inputID struct {
	of      string // the argument; of a pair, both
	as      expression.Type
	Mixed   bool    // its values are strings, or numbers and strings, and it is not Text
	maxRate float64 // of its counter; 0: none
	modulus float64 // at which its counter wraps around; 0: none
	Limit   int     // of its lists; 0: it has none
	beside  int     // of a y that has the rows of the elements of its x: the input of that, plus 1
}

// kindSlot gives the index of k in kinds, adding it the first time.
func kindSlot(kinds *[]functions.Kind, k functions.Kind) int {
	if i := slices.Index(*kinds, k); i >= 0 {
		return i
	}
	*kinds = append(*kinds, k)
	return len(*kinds) - 1
}

// compileAggregates splits each aggregate into calls, and an expression over their values.
func (p *Plan) compileAggregates(compilers []*sourceCompiler, o expression.Options) (errs spec.Errors) {
	for _, a := range p.Spec.Aggregates {
		errs = append(errs, callCompiler{p, "aggregates." + a.Name, compilers}.aggregate(a.Text, o)...)
	}
	return errs
}

func (cc callCompiler) aggregate(text string, o expression.Options) (errs spec.Errors) {
	tree, calls, err := cc.parser().ParseAggregates(text)
	if err != nil {
		return cc.inExpression(cc.at, err)
	}
	if errs := cc.refuseListsInside(tree, calls); errs != nil {
		return errs
	}
	types := map[string]expression.Type{}
	for _, c := range calls {
		typ, bad := cc.check(c)
		if errs = append(errs, bad...); typ != expression.Value {
			types[c.Key] = typ
		}
	}
	checked, err := tree.Infer(func(call string) (expression.Type, bool) { typ, ok := types[call]; return typ, ok }, expression.Any)
	if err != nil {
		errs = append(errs, cc.inExpression(cc.at, err)...)
	}
	if errs != nil {
		return errs
	}
	a := aggregate{at: cc.at, tree: tree, written: calls}
	a.Expression = checked.Compile(func(r expression.Read) int {
		i, bad := cc.compile(calls[r.Call], r.Type)
		if checked.MayJoin(r.Name) {
			cc.noteJoined(calls[r.Call])
		}
		a.calls = append(a.calls, i)
		if bad == nil {
			bad = cc.misreadInAggregate(checked, r, cc.Calls[i].Input)
		}
		if errs = append(errs, bad...); bad == nil && r.Type == expression.Value && checked.Type == expression.Value {
			a.chooses = append(a.chooses, cc.Calls[i].Input)
		}
		return i
	}, o)
	cc.Aggregates = append(cc.Aggregates, a)
	return errs
}

// noteJoined notes that the result of a call may have been meant to be joined, as in first(a) + last(b).
func (cc callCompiler) noteJoined(c *expression.Call) {
	if c.Function.Text == nil {
		return
	}
	for _, d := range cc.sources {
		for i, n := range d.needs {
			if n.at == cc.at && n.name == c.ArgKey {
				d.needs[i].mayJoin = true
			}
		}
	}
}

// parseAggregates reports the mistakes that can be found without the sources.
func (p *Plan) parseAggregates() (errs spec.Errors) {
	for _, a := range p.Spec.Aggregates {
		if _, _, err := p.parser().ParseAggregates(a.Text); err != nil {
			errs = append(errs, p.inExpression("aggregates."+a.Name, err)...)
		}
	}
	return errs
}

// addInput adds an input. If it is operated, operations are computed of it too, should it be a
// field. Only one source may feed such an input, since operations take the records of one source
// alone.
func (p *Plan) addInput(id inputID, operated bool) int {
	in := input{inputID: id}
	if operated {
		in.Kinds, in.operated = slices.Clone(p.Kinds), true
	}
	p.Inputs = append(p.Inputs, in)
	return len(p.Inputs) - 1
}

// operateDerived computes the operations of derived fields too.
func (p *Plan) operateDerived(compilers []*sourceCompiler) {
	if len(p.Operations) == 0 {
		return
	}
	for j, d := range compilers {
		for _, f := range d.Derived {
			operated, ok := d.operated(f)
			if !ok {
				continue
			}
			i, ok := d.bare[f.name]
			if !ok {
				d.instantiate(operated)
				i = p.addInput(inputID{of: f.name, as: expression.Number}, true)
				d.bare[f.name] = i
				for k, other := range compilers {
					a := Argument{meaning: noValues, Slot: Absent}
					if k == j {
						a.meaning, a.derived = meaningOfNumber(f.digest), operated
					}
					other.args = append(other.args, nil)
					other.Inputs = append(other.Inputs, a)
				}
			}
			d.fields = append(d.fields, stream.Field{Path: f.name, Name: f.name, Doc: d.text(f.name), Slot: Absent, Input: i})
		}
	}
}

// text is the expression of a derived field.
func (s *Source) text(name string) string {
	if s.inTable(name) {
		return name
	}
	i := slices.IndexFunc(s.Spec.Derive, func(n spec.Named) bool { return n.Name == name })
	return s.Spec.Derive[i].Text
}
