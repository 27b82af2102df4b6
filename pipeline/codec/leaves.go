package codec

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/stream"
)

// This file lists what an Avro schema has, and what one of its records has. Only a record shows the
// keys of maps, the lengths of arrays, and which strings hold numbers.

// Leaves returns the scalars of a record from where names begin, or those of the schema if body is
// nil. A type within itself is not entered. Of a body that does not fit the schema, it returns those
// before the error.
func (s *Schema) Leaves(body []byte) []stream.Leaf {
	w := walker{base: s.base, b: body, budget: maxVisits}
	if body == nil {
		w.base = nil
		w.schema(s.inner, nil, nil)
	} else {
		w.value(s.root, nil)
	}
	for i, l := range w.found.All {
		if l.IsNumber() && (l.Kind != stream.LeafPlain || len(l.Steps) > 1 || s.inner.kind == kindUnion || w.odd) {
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
	return len(found) > 0 && !slices.ContainsFunc(found, func(f field) bool { return !f.typ.reads(stream.Column{Form: form}) })
}

// maxVisits limits the work for one schema or record. A small schema can have exponentially many paths.
const maxVisits = 100_000

type walker struct {
	found  stream.Leaves
	base   []step // where names begin
	b      []byte // what is left of the record
	err    error
	budget int
	odd    bool // a union has both a number and a type that no form takes
}

// schema adds the leaves of a type. around are the records that it is in.
func (w *walker) schema(n *node, steps []stream.Step, around []*node) {
	if w.budget--; w.budget < 0 || w.found.Full() || len(steps) > maxSteps {
		return
	}
	if kind, ok := n.leafKind(); ok {
		w.add(n, steps, kind)
	}
	for _, m := range n.members() {
		switch {
		case m.class() != classOther:
		case m.kind == kindArray:
			w.schema(m.item, append(steps, stream.Step{Array: true}), around)
		case m.kind == kindMap:
			w.schema(m.item, append(steps, stream.Step{Key: stream.AnyKey, Entry: true}), around)
		case !slices.Contains(around, m):
			for _, f := range m.fields {
				w.schema(f.typ, append(steps, stream.Step{Key: f.name}), append(around, m))
			}
		}
	}
}

// leafKinds are the kinds of the classes that are numbers.
var leafKinds = map[class]stream.LeafKind{
	classInteger: stream.LeafPlain, classNumber: stream.LeafPlain, classDecimal: stream.LeafDecimal,
	classBoolean: stream.LeafBoolean, classInstant: stream.LeafTime, classTimeOfDay: stream.LeafTime,
}

// leafKind returns the kind of the scalars among a type's members. ok is false if it has none.
func (n *node) leafKind() (kind stream.LeafKind, ok bool) {
	var number, word bool
	for _, m := range n.members() {
		if k, is := leafKinds[m.class()]; is {
			kind, number = max(kind, k), true
		}
		word = word || m.class() == classText || m.class() == classSymbol
	}
	switch {
	case word && number:
		return stream.LeafMixed, true
	case word:
		return stream.LeafString, true
	}
	return kind, number
}

// add adds a leaf of type n if it lies where names begin.
func (w *walker) add(n *node, steps []stream.Step, kind stream.LeafKind) {
	same := func(a step, b stream.Step) bool { return a.name == b.Key && a.index == b.From }
	if len(steps) > len(w.base) && slices.EqualFunc(w.base, steps[:len(w.base)], same) {
		w.odd = w.odd || n.kind == kindUnion && n.forms() == 0
		w.found.Add(steps[len(w.base):], kind)
	}
}

// value reads a value of type n, and adds its leaves.
func (w *walker) value(n *node, steps []stream.Step) {
	if w.budget--; w.budget < 0 || len(steps) > maxSteps {
		w.err = errShort
	}
	m := w.branch(n)
	if w.err != nil {
		return
	}
	kind, isLeaf := n.leafKind()
	switch text := w.scalar(m); {
	case w.err != nil || m.kind == kindNull:
	case m.kind == kindString && kind == stream.LeafString:
		w.add(n, steps, kindOfString(text))
	case m.kind == kindArray || m.kind == kindMap:
		w.items(m, steps)
	case m.class() == classOther:
		for _, f := range m.fields {
			w.value(f.typ, append(steps, stream.Step{Key: f.name}))
		}
	case isLeaf:
		w.add(n, steps, kind)
	}
}

// branch returns the type that the next value has.
func (w *walker) branch(n *node) *node {
	if n.kind != kindUnion || w.err != nil {
		return n
	}
	var i int
	if i, w.b, w.err = index(w.b, len(n.branches), errBranch); w.err != nil {
		return n
	}
	return n.branches[i]
}

// scalar reads a value that has no leaves inside, and returns it if it is a string. It reads nothing of
// any other type.
func (w *walker) scalar(n *node) (text []byte) {
	switch n.kind {
	case kindString, kindBytes:
		text, w.b, w.err = stretch(w.b)
	case kindInt, kindLong, kindEnum:
		_, w.b, w.err = integer(w.b, kindLong)
	case kindFloat, kindDouble:
		_, w.b, w.err = number(w.b, n.kind)
	case kindBoolean:
		_, w.b, w.err = boolean(w.b)
	case kindFixed:
		w.b, w.err = skip(w.b, n.size)
	case kindRecord:
		for i := 0; i < len(n.fields) && n.class() != classOther && w.err == nil; i++ {
			w.scalar(w.branch(n.fields[i].typ)) // the record is one number
		}
	}
	return text
}

// items reads the blocks of an array or a map.
func (w *walker) items(n *node, steps []stream.Step) {
	for i := 0; w.err == nil; {
		var count int64
		if count, _, w.b, w.err = block(w.b); count == 0 {
			return
		}
		for ; count > 0 && w.err == nil; count, i = count-1, i+1 {
			step := stream.Step{Array: true, From: i, To: i + 1}
			if n.kind == kindMap {
				var key []byte
				key, w.b, w.err = stretch(w.b)
				step = stream.Step{Key: string(key), Entry: true}
			}
			w.value(n.item, append(steps, step))
		}
	}
}
