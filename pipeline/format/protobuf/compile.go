package protobuf

import (
	"maps"
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// This file turns the tree of what is wanted into a tree of readers. That is finite, even if the message
// is recursive.

// reader reads one value into columns.
type reader struct {
	all []format.Dest // the columns of it and of all below it

	scalar  *scalar
	columns []format.Dest // of scalar
	keyed   bool          // one of them is of the form Key
	message *message
}

// message reads some fields of a message.
type message struct {
	*scanner
	numbers []plainNumber
	others  []member
	absent  []format.Dest // columns of fields that the message's type does not have
	object  *object       // nil: no column wants all fields
}

// plainNumber is a number that goes to a column as it is. Most are.
type plainNumber struct {
	cell, slot int
	kind       protoreflect.Kind
	presence   bool // it is missing, and not 0, if it is not there
}

// member is any other wanted field.
type member struct {
	cell     int
	presence bool
	one      *reader
	list     *list
	entries  *entries
}

// list reads a repeated field.
type list struct {
	items []item // in order
	every []every
}

type item struct {
	at int
	*reader
}

type every struct {
	format.Elements
	item *reader
}

// Compile implements format.Encoding.
func (e *encoding) Compile(s *format.Schema, want []stream.Column) (format.Decoder, error) {
	w, zeros, err := s.Want(want)
	if err != nil {
		return nil, err
	}
	d := &decoder{zeros: zeros, unframed: e.unframed}
	if root := s.Root(); root.Of != nil {
		d.root = newReader(root, w)
	} else { // an element that is no message
		d.bare = newBare(root.Fields[0], w)
	}
	return d, nil
}

func newReader(t *format.Type, w *format.Wanted) *reader {
	r := &reader{all: w.All()}
	switch {
	case len(w.Columns) > 0:
		r.scalar, r.columns = newScalar(t, w.Path), w.Columns
		r.keyed = slices.ContainsFunc(w.Columns, func(c format.Dest) bool { return c.Form == stream.Key })
	case t.Kind == format.KindRecord:
		r.message = newMessage(t, w)
	}
	return r
}

func newMessage(t *format.Type, w *format.Wanted) *message {
	m := &message{object: newObject(t, w)}
	absent := &format.Wanted{Fields: maps.Clone(w.Fields)}
	var wanted []fieldType
	for _, f := range t.Fields {
		if inner := w.Fields[f.Name]; inner != nil && exists(f.Type, inner) {
			m.add(len(wanted), f, inner)
			wanted = append(wanted, f.Of.(fieldType))
			delete(absent.Fields, f.Name)
		}
	}
	m.scanner, m.absent = newScanner(wanted...), absent.All()
	return m
}

// exists reports whether a type has anything that w wants. Columns also come from other schemas, and
// must not decide which parts of this one's records are checked.
func exists(t *format.Type, w *format.Wanted) bool {
	if t.Kind != format.KindRecord || w.Guard != nil || w.Objects != nil {
		return true
	}
	return slices.ContainsFunc(t.Fields, func(f format.Member) bool { return w.Fields[f.Name] != nil && exists(f.Type, w.Fields[f.Name]) })
}

func (m *message) add(cell int, f format.Member, w *format.Wanted) {
	of := f.Of.(fieldType)
	other := member{cell: cell, presence: of.HasPresence()}
	switch {
	case of.IsMap():
		other.entries = newEntries(f.Type, w)
	case of.IsList():
		other.list = newList(f.Type, w)
	case f.Type.Numeric() && of.Message() == nil && len(w.Columns) == 1 && w.Columns[0].Form == stream.Number:
		m.numbers = append(m.numbers, plainNumber{cell, w.Columns[0].Slot, of.Kind(), of.HasPresence()})
		return
	default:
		other.one = newReader(f.Type, w)
	}
	if hasGuard(w) { // a record without a value where names begin is left out, whatever else it lacks
		m.others = slices.Insert(m.others, 0, other)
	} else {
		m.others = append(m.others, other)
	}
}

// hasGuard reports whether names begin at w, or below it.
func hasGuard(w *format.Wanted) bool {
	below := slices.Concat(slices.Collect(maps.Values(w.Fields)), slices.Collect(maps.Values(w.Items)))
	return w.Guard != nil || slices.ContainsFunc(below, hasGuard)
}

func newList(t *format.Type, w *format.Wanted) *list {
	l := &list{}
	for _, at := range slices.Sorted(maps.Keys(w.Items)) {
		l.items = append(l.items, item{at, newReader(t.Item, w.Items[at])})
	}
	for _, e := range w.Every {
		l.every = append(l.every, every{e, newReader(t.Item, e.Item)})
	}
	return l
}

// bare reads an element of a repeated field that is no message, as the only field of a record.
type bare struct {
	of     values
	value  *reader // nil: it is not wanted
	absent []format.Dest
}

func newBare(f format.Member, w *format.Wanted) *bare {
	absent := &format.Wanted{Fields: maps.Clone(w.Fields)}
	delete(absent.Fields, f.Name)
	b := &bare{of: valuesOf(f.Type.Of.(fieldType)), absent: absent.All()}
	if inner := w.Fields[f.Name]; inner != nil {
		b.value = newReader(f.Type, inner)
	}
	return b
}
