package protobuf

import (
	"errors"
	"fmt"
	"math"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// decoder implements format.Decoder. Its scanners keep state, so it belongs to one goroutine.
type decoder struct {
	root     *reader
	bare     *bare // instead of root
	zeros    []int // slots of the columns that are 0 in all rows
	unframed bool
}

// DecodeRun implements format.Decoder.
func (d *decoder) DecodeRun(bodies [][]byte, row int, b *stream.Batch) (done int, err error) {
	out := format.OutputOf(b)
	at := format.Cursor{Row: row, Numbers: b.Numbers, Out: &out}
	for ; done < len(bodies); done, at.Row = done+1, at.Row+1 {
		used := len(out.Arena)
		if d.bare == nil {
			err = d.root.message.read(&at, bodies[done])
		} else {
			err = d.bare.read(&at, bodies[done])
		}
		if err != nil {
			out.Arena, err = out.Arena[:used], d.explain(err, bodies[done])
			break
		}
	}
	for _, slot := range d.zeros {
		clear(b.Numbers[slot][row : row+done])
	}
	b.Arena = out.Arena
	return done, err
}

// explain adds what a record seems to be that is no message.
func (d *decoder) explain(err error, body []byte) error {
	if _, _, none := format.Header(body); d.unframed && none == nil && errors.Is(err, errNumber) {
		if primitive := format.PrimitiveError(body); primitive != nil {
			return fmt.Errorf("%w: %w", stream.ErrMismatch, primitive)
		}
		return fmt.Errorf("%w: the value begins with byte 0x00, like a record with a schema id; "+
			"if its schema is in a registry, remove the format setting from the source", stream.ErrMismatch)
	}
	return err
}

func (r *reader) read(at *format.Cursor, v raw) error {
	switch {
	case r.message != nil:
		return r.message.read(at, v.bytes)
	case r.scalar == nil:
		return at.Missing(r.all)
	}
	var value format.Value
	if err := r.scalar.read(&value, v); err != nil {
		return err
	}
	if r.keyed && isHuge(&value) && !r.isDeclaredMissing(&value) {
		return &format.FieldError{Path: r.scalar.Path, Err: errHuge}
	}
	return at.Store(r.columns, &value)
}

var errHuge = errors.New("an integer of 2^63 or more cannot be used as a group value or kept exactly")

func isHuge(v *format.Value) bool { return v.Class == format.ClassNumber && v.Text != nil }

// isDeclaredMissing reports whether a value is the largest uint64, and source.missing has it. No other huge integer is
// excused, because its neighbours round to the same double, and would all fall into one group.
func (r *reader) isDeclaredMissing(v *format.Value) bool {
	return string(v.Text) == "18446744073709551615" && format.IsDeclaredMissing(r.columns, v.Number)
}

func (m *message) read(at *format.Cursor, b []byte) error {
	if err := m.scan(b); err != nil {
		return err
	}
	cells, columns, row := m.cells, at.Numbers, at.Row
	for _, n := range m.numbers {
		switch c := &cells[n.cell]; {
		case n.presence && c.count == 0:
			columns[n.slot][row] = math.NaN()
		case n.kind == protoreflect.DoubleKind:
			columns[n.slot][row] = math.Float64frombits(c.bits)
		default:
			columns[n.slot][row] = number(n.kind, c.bits)
		}
	}
	for i := range m.others {
		if err := m.readMember(at, &m.others[i], b); err != nil {
			return err
		}
	}
	if m.object != nil {
		if err := m.object.readMessage(at, b); err != nil {
			return err
		}
	}
	if len(m.absent) == 0 {
		return nil
	}
	return at.Missing(m.absent)
}

func (m *message) readMember(at *format.Cursor, f *member, b []byte) error {
	switch {
	case f.list != nil:
		return f.list.read(at, m.values(f.cell, b))
	case f.entries != nil:
		return f.entries.read(at, m.values(f.cell, b))
	case f.presence && m.cells[f.cell].count == 0:
		return at.Missing(f.one.all)
	}
	v, err := m.value(f.cell, b)
	if err != nil {
		return err
	}
	return f.one.read(at, v)
}

func (b *bare) read(at *format.Cursor, body []byte) error {
	if b.value != nil {
		if err := b.value.read(at, rawOf(body, b.of.wire)); err != nil {
			return err
		}
	}
	return at.Missing(b.absent)
}

func (l *list) read(at *format.Cursor, all values) error {
	if err := l.readItems(at, all); err != nil {
		return err
	}
	for i := range l.every {
		if err := l.every[i].read(at, all); err != nil {
			return err
		}
	}
	return nil
}

// readItems reads all values, though it may want only the first: whether a record is damaged must not
// depend on that.
func (l *list) readItems(at *format.Cursor, all values) error {
	items := l.items
	for i := 0; len(l.items) > 0; i++ {
		v, ok := all.next()
		if !ok {
			break
		}
		if len(items) > 0 && items[0].at == i {
			if err := items[0].read(at, v); err != nil {
				return err
			}
			items = items[1:]
		}
	}
	for i := 0; i < len(items) && all.err == nil; i++ {
		all.err = at.Missing(items[i].all)
	}
	return all.err
}

func (e *every) read(at *format.Cursor, all values) error {
	from, one := len(at.Out.Arena), at.OfElement()
	for v, ok := all.next(); ok; v, ok = all.next() {
		if err := e.item.read(&one, v); err != nil {
			return err
		}
		at.AppendElement(&e.Elements)
	}
	if all.err != nil {
		return all.err
	}
	return at.EndElements(&e.Elements, from)
}
