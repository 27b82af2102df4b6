package protobuf

import (
	"errors"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// This file reads all entries of a map or a message as one group value (stream.Entries). That takes a
// pass of its own over the bytes.

// maxMembers limits the values in one group value, since defaults take no bytes.
const maxMembers = 1 << 14

var errMembers = errors.New("the value has too many entries to group by")

// object reads a map or a message into the columns that want all of its entries.
type object struct {
	of      *format.Type
	columns []format.Dest
	shapes  map[place]*shape
	left    int // values that may still be read
}

// place is a type at some depth. A message may be within itself, and each level needs its own scanner.
type place struct {
	of    *format.Type
	depth int
}

// shape has what reads the values of one place.
type shape struct {
	scalar  *scalar
	fields  *scanner      // of a message
	names   [][]byte      // of these
	entries entrySplitter // of a map
}

// newObject returns nil unless w wants all entries.
func newObject(t *format.Type, w *format.Wanted) *object {
	if len(w.Objects) == 0 {
		return nil
	}
	return &object{of: t, columns: w.Objects, shapes: map[place]*shape{}}
}

func (o *object) shape(p place) *shape {
	s := o.shapes[p]
	if s != nil {
		return s
	}
	s = &shape{}
	switch o.shapes[p] = s; p.of.Kind {
	case format.KindRecord:
		s.fields = newScanner(fieldsOf(p.of.Of.(messageType))...)
		for _, f := range p.of.Fields {
			s.names = append(s.names, []byte(f.Name))
		}
	case format.KindMap:
		s.entries = newEntrySplitter(p.of.Of.(fieldType))
	default:
		s.scalar = newScalar(p.of, o.columns[0].Path)
	}
	return s
}

func (o *object) readMessage(at *format.Cursor, b []byte) error {
	o.left = maxMembers
	key, err := o.keyOf(at, place{o.of, 0}, raw{bytes: b})
	return o.store(at, key, err)
}

func (o *object) readMap(at *format.Cursor, all values) error {
	o.left = maxMembers
	key, err := o.keyOfAll(at, place{o.of, 0}, all)
	return o.store(at, key, err)
}

func (o *object) store(at *format.Cursor, key []byte, err error) error {
	for _, c := range o.columns {
		at.Out.Texts[c.Slot][at.Row] = key
	}
	if err != nil && slices.Contains([]error{errMembers, errHuge, format.ErrUTF8, stream.ErrEntryDepth, stream.ErrEntryUTF8}, err) {
		return &format.FieldError{Path: o.columns[0].Path, Err: err}
	}
	return err
}

// keyOf returns a scalar or a message as a group value.
func (o *object) keyOf(at *format.Cursor, p place, v raw) ([]byte, error) {
	s := o.shape(p)
	if o.left -= 1 + len(s.names); o.left < 0 {
		return nil, errMembers
	}
	if s.scalar != nil {
		var value format.Value
		if err := s.scalar.read(&value, v); err != nil {
			return nil, err
		}
		if isHuge(&value) {
			return nil, errHuge
		}
		return at.Key(&value)
	}
	n, err := at.Nest(p.depth, false)
	if err == nil {
		err = s.fields.scan(v.bytes)
	}
	for i := 0; i < len(s.names) && err == nil; i++ {
		var key []byte
		key, err = o.keyOfField(at, place{p.of.Fields[i].Type, p.depth + 1}, s.fields, i, v.bytes)
		n.Add(at, s.names[i], key)
	}
	return n.End(at, err)
}

// keyOfField returns the i-th field of the message b, which s has scanned.
func (o *object) keyOfField(at *format.Cursor, p place, s *scanner, i int, b []byte) ([]byte, error) {
	switch {
	case p.of.Kind == format.KindArray || p.of.Kind == format.KindMap:
		return o.keyOfAll(at, p, s.values(i, b))
	case s.cells[i].count == 0 && s.fields[i].of.HasPresence():
		return nil, nil
	}
	v, err := s.value(i, b)
	if err != nil {
		return nil, err
	}
	return o.keyOf(at, p, v)
}

// keyOfAll returns a repeated field or a map.
func (o *object) keyOfAll(at *format.Cursor, p place, all values) ([]byte, error) {
	n, err := at.Nest(p.depth, p.of.Kind == format.KindArray)
	if err != nil {
		return nil, err
	}
	for v, ok := all.next(); ok; v, ok = all.next() {
		var name, key []byte
		if p.of.Kind == format.KindMap {
			name, v, err = o.shape(p).entries.split(nil, v.bytes)
		}
		if err == nil {
			key, err = o.keyOf(at, place{p.of.Item, p.depth + 1}, v)
		}
		if err != nil {
			return nil, err
		}
		n.Add(at, name, key)
	}
	return n.End(at, all.err)
}
