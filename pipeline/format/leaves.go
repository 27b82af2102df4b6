package format

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/scan"
)

// This file lists what a schema has, and what one of its records has. Only a record shows the
// keys of maps, the lengths of arrays, and which strings hold numbers.

// Leaves returns the scalars of a record from where names begin, or those of the schema if body is
// nil. A type within itself is not entered. Of a body that does not fit the schema, it returns those
// before the error.
func (s *Schema) Leaves(body []byte) []stream.Leaf {
	w := LeafFinder{base: s.base, budget: maxVisits}
	if of, ok := s.encoding.(Walker); ok && body != nil {
		of.Walk(s.root, body, &w)
	} else {
		w.base = nil
		w.schema(s.inner, nil, nil)
	}
	for i, l := range w.found.All {
		if l.IsNumber() && (l.Kind != stream.LeafPlain || len(l.Steps) > 1 || s.inner.Kind == KindUnion || w.odd) {
			w.found.All[i].Unreadable = !s.reads(l)
		}
	}
	return w.found.All
}

// reads reports whether a spec can name a number.
func (s *Schema) reads(l stream.Leaf) bool {
	form := stream.Number
	if l.Kind == stream.LeafQuoted || l.Kind == stream.LeafMixed {
		form = stream.Text
	}
	at, err := s.locate(l.First())
	if err != nil {
		return false
	}
	found, _ := s.find(at) // after an error there are none
	return len(found) > 0 && !slices.ContainsFunc(found, func(f Member) bool { return !f.Type.reads(stream.Column{Form: form}) })
}

// maxVisits limits the work for one schema or record. A small schema can have exponentially many paths.
const maxVisits = 100_000

// LeafFinder collects the leaves of a schema or a record.
type LeafFinder struct {
	found  stream.Leaves
	base   []Step // where names begin
	budget int
	odd    bool // a union has both a number and a type that no form takes
}

// Visit counts a value at the end of steps, and reports whether it may still be looked at.
func (w *LeafFinder) Visit(steps []stream.Step) bool {
	w.budget--
	return w.budget >= 0 && len(steps) <= MaxSteps
}

// schema adds the leaves of a type. around are the records that it is in.
func (w *LeafFinder) schema(n *Type, steps []stream.Step, around []*Type) {
	if !w.Visit(steps) || w.found.Full() {
		return
	}
	if kind, ok := n.LeafKind(); ok {
		w.Add(n, steps, kind)
	}
	for _, m := range n.members() {
		switch {
		case m.Class() != ClassOther:
		case m.Kind == KindArray:
			w.schema(m.Item, append(steps, stream.Step{Array: true}), around)
		case m.Kind == KindMap:
			w.schema(m.Item, append(steps, stream.Step{Key: stream.AnyKey, Entry: true}), around)
		case !slices.Contains(around, m):
			for _, f := range m.Fields {
				w.schema(f.Type, append(steps, stream.Step{Key: f.Name}), append(around, m))
			}
		}
	}
}

// leafKinds are the kinds of the classes that are numbers.
var leafKinds = map[class]stream.LeafKind{
	ClassInteger: stream.LeafPlain, ClassNumber: stream.LeafPlain, ClassDecimal: stream.LeafDecimal,
	ClassBoolean: stream.LeafBoolean, ClassInstant: stream.LeafTime, ClassTimeOfDay: stream.LeafTime,
}

// LeafKind returns the kind of the scalars among a type's members. ok is false if it has none.
func (n *Type) LeafKind() (kind stream.LeafKind, ok bool) {
	var number, word bool
	for _, m := range n.members() {
		if k, is := leafKinds[m.Class()]; is {
			kind, number = max(kind, k), true
		}
		word = word || m.Class() == ClassText || m.Class() == ClassSymbol
	}
	switch {
	case word && number:
		return stream.LeafMixed, true
	case word:
		return stream.LeafString, true
	}
	return kind, number
}

// Add adds a leaf of type n if it lies where names begin.
func (w *LeafFinder) Add(n *Type, steps []stream.Step, kind stream.LeafKind) {
	same := func(a Step, b stream.Step) bool {
		return a.Name == b.Key && a.Index == b.From || a == rowStep && b.Array
	}
	if len(steps) == len(w.base) && len(steps) > 0 && w.base[len(steps)-1] == rowStep {
		steps = append(steps, stream.Step{Key: BareField})
	}
	if len(steps) > len(w.base) && slices.EqualFunc(w.base, steps[:len(w.base)], same) {
		w.odd = w.odd || n.Kind == KindUnion && n.forms() == 0
		w.found.Add(steps[len(w.base):], kind)
	}
}

// KindOfString returns the kind of leaf that a string is, by whether it spells a number.
func KindOfString(text []byte) stream.LeafKind {
	switch number, ok := scan.ParseNumber(text); {
	case !ok:
		return stream.LeafWord
	case number.Kind == scan.Missing:
		return stream.LeafNull
	}
	return stream.LeafQuoted
}
