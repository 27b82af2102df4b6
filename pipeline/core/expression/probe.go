package expression

import (
	"bytes"
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file finds the rows in which number, duration or epoch loses something that matters to an expression. A Probe
// evaluates terms of its own for that, so the expression itself pays nothing. needs.go decides what matters.

// Loss is a way in which a conversion loses information.
type Loss uint8

const (
	// Unread means that the conversion gives no value for a string that is no placeholder, such as - or N/A.
	Unread Loss = iota + 1
	// Rounded means that number was given an integer that a float64 cannot hold.
	Rounded
)

// LostValue is a Loss in one row.
type LostValue struct {
	Loss  Loss
	Row   int
	Call  Part
	Value string // what the call was given
}

// Probe examines the conversions in an expression, for aggrun's own checks. It must have one owner.
type Probe struct {
	of    *Expression
	calls []*probedCall
	reads []probedRead
	in    *Input // the current rows
}

type probedCall struct {
	Part
	term     *term
	argument *Evaluator // gives a Value
	loss     *Evaluator // gives a Loss, or 0
	losses   []float64  // what loss gave for the current rows
}

type probedRead struct {
	Read
	term *term
}

// NewProbe makes a probe that takes the same Input as the expression.
func (e *Expression) NewProbe() *Probe {
	c := e.checked
	p := &Probe{of: e}
	terms, _ := c.root.sequence()
	for _, t := range terms {
		switch {
		case t.read.typ != Any && !t.read.isPart():
			p.reads = append(p.reads, probedRead{c.Reads[c.index[t.read]], t})
		case t.isConversion():
			argument := t.args[0]
			if argument.read.typ != Value {
				argument = apply(textAsValue, argument)
			}
			p.calls = append(p.calls, &probedCall{
				Part:     Part{c.tree, t.origin},
				term:     t,
				argument: e.evaluatorOf(argument),
				loss:     e.evaluatorOf(apply(of2(lossIn), argument, t)),
			})
		}
	}
	return p
}

func (e *Expression) evaluatorOf(t *term) *Evaluator {
	return &Evaluator{frame: newFrame(newColumns(t, e.bind))}
}

func (t *term) isConversion() bool {
	return t.origin != nil && t.origin.op == opCall && slices.Contains([]string{"number", "duration", "epoch"}, t.origin.fn.name)
}

var textAsValue = changing(func(s []byte) []byte { return stream.AppendKeyText(make([]byte, 0, len(s)+1), s) })

// lossIn returns the Loss of a conversion that has made a result of a Value, or 0.
func lossIn(argument []byte, result float64) float64 {
	switch v := stream.GroupValue(argument); {
	case v == nil:
	case math.IsNaN(result) && v.Type() == stream.KeyText && !isPlaceholder(v.Text()):
		return float64(Unread)
	case math.Abs(result) >= leastRounded && exactOf(v).rest != 0:
		return float64(Rounded)
	}
	return 0
}

// isPlaceholder reports whether a string says that there is no value, as - does, or the zero time of MySQL or of Go.
func isPlaceholder(s []byte) bool {
	return !bytes.ContainsAny(s, "0123456789") || bytes.HasPrefix(s, []byte("0000-00-00")) || bytes.HasPrefix(s, []byte("0001-01-01"))
}

// Converts reports whether the expression has a conversion at all.
func (p *Probe) Converts() bool { return len(p.calls) > 0 }

// Load evaluates the conversions for some rows, to which the following methods refer.
func (p *Probe) Load(in *Input) {
	p.in = in
	for _, call := range p.calls {
		call.losses = call.loss.Numbers(in)
	}
}

// Has reports whether any row has a loss, even one that does not matter.
func (p *Probe) Has(loss Loss) bool {
	return slices.ContainsFunc(p.calls, func(call *probedCall) bool { return slices.Contains(call.losses, float64(loss)) })
}

// Losses returns the first loss of each call that matters. needs says for each row how the expression is needed.
func (p *Probe) Losses(loss Loss, needs []Need) (lost []LostValue) {
	for _, call := range p.calls {
		for row, need := range p.needsOf(call.term, loss, needs) {
			if need == Needed && call.losses[row] == float64(loss) {
				value := valueText(call.argument.Texts(p.in)[row], 0)
				lost = append(lost, LostValue{loss, row, call.Part, string(value)})
				break
			}
		}
	}
	return lost
}

// EachRead calls visit for each name that the expression reads, with how the name is needed in each row.
func (p *Probe) EachRead(loss Loss, needs []Need, visit func(r Read, needs []Need)) {
	for _, r := range p.reads {
		visit(r.Read, p.needsOf(r.term, loss, needs))
	}
}

// needsOf returns how a term is needed in each row, given how the whole expression is.
func (p *Probe) needsOf(t *term, loss Loss, ofWhole []Need) []Need {
	needs := make([]Need, len(ofWhole))
	finder := needFinder{loss: loss, target: t, found: map[neededTerm]*term{}}
	for _, whole := range []Need{Tolerated, Needed} {
		if !slices.Contains(ofWhole, whole) {
			continue
		}
		for row, need := range p.of.evaluatorOf(finder.below(p.of.checked.root, whole)).Numbers(p.in) {
			if ofWhole[row] == whole {
				needs[row] = Need(need)
			}
		}
	}
	return needs
}
