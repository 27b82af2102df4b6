package avro

import (
	"errors"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// This file reads all entries of an Avro map or record as one group value (stream.Entries). That takes a
// pass of its own over the bytes.

// shape says how a value of any type is read as a group value.
type shape struct {
	format.Scalar
	names [][]byte // of a record's fields
	inner []*shape
}

func newShape(n *format.Type, path string, made map[*format.Type]*shape) *shape {
	if made[n] != nil {
		return made[n]
	}
	s := &shape{Scalar: format.NewScalar(n, path)}
	made[n] = s
	for _, f := range n.Fields {
		s.names = append(s.names, []byte(f.Name))
	}
	for _, m := range n.Inner() {
		s.inner = append(s.inner, newShape(m, path, made))
	}
	return s
}

// object appends the operation that reads all entries of a map or a record, if w wants them. It consumes
// no bytes.
func (c *compiler) object(ops []op, n *format.Type, w *format.Wanted) []op {
	if w == nil || w.Objects == nil || n.Kind != format.KindMap && n.Kind != format.KindRecord {
		return ops
	}
	return append(ops, op{code: opObject, leaf: &leaf{columns: w.Objects, shape: newShape(n, w.Objects[0].Path, map[*format.Type]*shape{})}})
}

// maxMembers limits the values in one group value, since those of some types take no bytes.
const maxMembers = 1 << 14

var errMembers = errors.New("the value has too many entries to group by")

// shapeReader reads group values from the start of b.
type shapeReader struct {
	b    []byte
	left int // values that may still be read
}

// object stores the entries of the map or record at the start of b. The operations that follow check the
// sizes of blocks.
func (t *target) object(l *leaf, b []byte) error {
	key, err := t.keyOf(&shapeReader{b, maxMembers}, l.shape, 0)
	for _, c := range l.columns {
		t.Out.Texts[c.Slot][t.Row] = key
	}
	if slices.Contains([]error{errMembers, format.ErrUTF8, stream.ErrEntryDepth, stream.ErrEntryUTF8}, err) {
		return &format.FieldError{Path: l.shape.Path, Err: err}
	}
	return err
}

// keyOf reads one value. It is in the arena, or in its shape.
func (t *target) keyOf(r *shapeReader, s *shape, depth int) (key []byte, err error) {
	switch r.left--; {
	case r.left < 0:
		return nil, errMembers
	case s.Class != format.ClassOther:
		var v format.Value
		if r.b, err = readScalar(&s.Scalar, &v, r.b); err != nil {
			return nil, err
		}
		return t.Key(&v)
	case s.Kind == format.KindUnion:
		var i int
		if i, r.b, err = index(r.b, len(s.inner), errBranch); err != nil {
			return nil, err
		}
		return t.keyOf(r, s.inner[i], depth)
	}
	n, err := t.Nest(depth, s.Kind == format.KindArray)
	if err == nil && s.Kind != format.KindRecord {
		err = t.addItems(r, s, n, depth+1)
	}
	for i := 0; i < len(s.names) && err == nil; i++ {
		key, err = t.keyOf(r, s.inner[i], depth+1)
		n.Add(&t.Cursor, s.names[i], key)
	}
	return n.End(&t.Cursor, err)
}

// addItems reads the items of an array or a map.
func (t *target) addItems(r *shapeReader, s *shape, to *format.Nest, depth int) (err error) {
	for {
		var count int64
		if count, _, r.b, err = block(r.b); err != nil || count == 0 {
			return err
		}
		for range count {
			var name, key []byte
			if s.Kind == format.KindMap {
				name, r.b, err = stretch(r.b)
			}
			if err == nil {
				key, err = t.keyOf(r, s.inner[0], depth)
			}
			if err != nil {
				return err
			}
			to.Add(&t.Cursor, name, key)
		}
	}
}
