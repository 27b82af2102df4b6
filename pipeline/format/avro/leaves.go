package avro

import (
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// Walk implements format.Walker.
func (encoding) Walk(root *format.Type, body []byte, into *format.LeafFinder) {
	w := walker{LeafFinder: into, b: body}
	w.value(root, nil)
}

type walker struct {
	*format.LeafFinder
	b   []byte // what is left of the record
	err error
}

// value reads a value of type n, and adds its leaves.
func (w *walker) value(n *format.Type, steps []stream.Step) {
	if !w.Visit(steps) {
		w.err = errShort
	}
	m := w.branch(n)
	if w.err != nil {
		return
	}
	kind, isLeaf := n.LeafKind()
	switch text := w.scalar(m); {
	case w.err != nil || m.Kind == format.KindNull:
	case m.Kind == format.KindString && kind == stream.LeafString:
		w.Add(n, steps, format.KindOfString(text))
	case m.Kind == format.KindArray || m.Kind == format.KindMap:
		w.items(m, steps)
	case m.Class() == format.ClassOther:
		for _, f := range m.Fields {
			w.value(f.Type, append(steps, stream.Step{Key: f.Name}))
		}
	case isLeaf:
		w.Add(n, steps, kind)
	}
}

// branch returns the type that the next value has.
func (w *walker) branch(n *format.Type) *format.Type {
	if n.Kind != format.KindUnion || w.err != nil {
		return n
	}
	var i int
	if i, w.b, w.err = index(w.b, len(n.Branches), errBranch); w.err != nil {
		return n
	}
	return n.Branches[i]
}

// scalar reads a value that has no leaves inside, and returns it if it is a string. It reads nothing of
// any other type.
func (w *walker) scalar(n *format.Type) (text []byte) {
	switch n.Kind {
	case format.KindString, format.KindBytes:
		text, w.b, w.err = stretch(w.b)
	case format.KindInt, format.KindLong, format.KindEnum:
		_, w.b, w.err = integer(w.b, format.KindLong)
	case format.KindFloat, format.KindDouble:
		_, w.b, w.err = number(w.b, n.Kind)
	case format.KindBoolean:
		_, w.b, w.err = boolean(w.b)
	case format.KindFixed:
		w.b, w.err = skip(w.b, n.Size)
	case format.KindRecord:
		for i := 0; i < len(n.Fields) && n.Class() != format.ClassOther && w.err == nil; i++ {
			w.scalar(w.branch(n.Fields[i].Type)) // the record is one number
		}
	}
	return text
}

// items reads the blocks of an array or a map.
func (w *walker) items(n *format.Type, steps []stream.Step) {
	for i := 0; w.err == nil; {
		var count int64
		if count, _, w.b, w.err = block(w.b); count == 0 {
			return
		}
		for ; count > 0 && w.err == nil; count, i = count-1, i+1 {
			step := stream.Step{Array: true, From: i, To: i + 1}
			if n.Kind == format.KindMap {
				var key []byte
				key, w.b, w.err = stretch(w.b)
				step = stream.Step{Key: string(key), Entry: true}
			}
			w.value(n.Item, append(steps, step))
		}
	}
}
