package protobuf

import (
	"encoding/binary"

	"google.golang.org/protobuf/encoding/protowire"
)

// scanner finds some fields of messages of one type. It keeps what it has found in the last one.
type scanner struct {
	fields []values // those that are wanted
	cells  []cell   // by fields

	near []action // by field number
	far  map[protowire.Number]*action
}

// nearNumbers are those whose tags take at most two bytes.
const nearNumbers = 1 << 11

// cell is what a message has of one field. It has no pointers, which cost more to write.
type cell struct {
	bits  uint64 // of the last value; for bytes, where they begin and end, in 32 bits each
	first uint32 // where the first value's tag is
	count uint32 // 0: the field is not there
}

// action says what to do with a field of some number.
type action struct {
	cell   int32 // its index plus 1; 0: the field is not wanted
	wire   protowire.Type
	clears []int // the cells of the other fields of its oneof
}

// newScanner makes a scanner of some fields of one message.
func newScanner(wanted ...fieldType) *scanner {
	s := &scanner{cells: make([]cell, len(wanted)), far: map[protowire.Number]*action{}}
	for i, f := range wanted {
		s.fields = append(s.fields, valuesOf(f))
		a := s.action(f.Number())
		a.cell, a.wire = int32(i+1), wireOf(f)
		for j := 0; f.ContainingOneof() != nil && j < f.ContainingOneof().Fields().Len(); j++ {
			if other := f.ContainingOneof().Fields().Get(j); other.Number() != f.Number() {
				a := s.action(other.Number())
				a.wire, a.clears = wireOf(other), append(a.clears, i)
			}
		}
	}
	return s
}

// action returns the action for a number, and makes it if needed. It is valid until the next call.
func (s *scanner) action(number protowire.Number) *action {
	if number >= nearNumbers {
		if s.far[number] == nil {
			s.far[number] = &action{}
		}
		return s.far[number]
	}
	for int(number) >= len(s.near) {
		s.near = append(s.near, action{})
	}
	return &s.near[number]
}

// scan fills the cells from a message.
func (s *scanner) scan(b []byte) error {
	cells, near := s.cells, s.near
	clear(cells)
	for at := 0; at < len(b); {
		first, tag := at, uint(b[at])
		if at++; tag >= 0x80 && at < len(b) {
			tag, at = tag&0x7f|uint(b[at])<<7, at+1
		}
		var bits uint64
		wire, number := protowire.Type(tag&7), tag>>3
		switch {
		case number-1 >= nearNumbers-1 || at >= len(b):
			at = -1
		case wire == protowire.Fixed64Type && at+8 <= len(b):
			bits, at = binary.LittleEndian.Uint64(b[at:at+8]), at+8
		case wire == protowire.VarintType && b[at] < 0x80:
			bits, at = uint64(b[at]), at+1
		case wire == protowire.VarintType:
			bits, at = longVarint(b, at)
		case wire == protowire.BytesType && b[at] < 0x80 && at+int(b[at]) < len(b):
			end := at + 1 + int(b[at])
			bits, at = span(at+1, end), end
		case wire == protowire.Fixed32Type && at+4 <= len(b):
			bits, at = uint64(binary.LittleEndian.Uint32(b[at:at+4])), at+4
		default:
			at = -1
		}
		if at >= 0 && number >= uint(len(near)) {
			continue
		}
		if at >= 0 {
			if a := &near[number]; a.clears == nil && a.cell == 0 {
				continue
			} else if a.clears == nil && a.wire == wire {
				cells[a.cell-1].set(bits, first)
				continue
			}
		}
		var err error
		if at, err = s.scanField(b, first); err != nil {
			return err
		}
	}
	return nil
}

// longVarint reads the varint at a place, and returns where it ends, or -1.
func longVarint(b []byte, at int) (v uint64, end int) {
	v, n := protowire.ConsumeVarint(b[at:])
	if n < 0 {
		return 0, -1
	}
	return v, at + n
}

func span(from, to int) uint64 { return uint64(from)<<32 | uint64(to) }

func (c *cell) set(bits uint64, first int) {
	if c.count == 0 {
		c.first = uint32(first)
	}
	c.bits = bits
	c.count++
}

// scanField scans any field, and returns where it ends.
func (s *scanner) scanField(b []byte, first int) (end int, err error) {
	number, wire, v, rest, err := nextField(b[first:])
	a := s.far[number]
	if int(number) < len(s.near) {
		a = &s.near[number]
	}
	if end = len(b) - len(rest); err != nil || a == nil {
		return end, err
	}
	for i := 0; i < len(a.clears) && wire == a.wire; i++ {
		s.cells[a.clears[i]] = cell{}
	}
	if a.cell == 0 {
		return end, nil
	}
	if f := &s.fields[a.cell-1]; wire != a.wire && (wire != protowire.BytesType || !f.packs) {
		return end, wrongWire(f.of, wire)
	}
	if wire == protowire.BytesType || wire == protowire.StartGroupType {
		from := cap(b) - cap(v.bytes) // they are a part of b
		v.bits = span(from, from+len(v.bytes))
	}
	s.cells[a.cell-1].set(v.bits, first)
	return end, nil
}

// value returns the value of the i-th field in the message b that was scanned last. The field is not
// repeated.
func (s *scanner) value(i int, b []byte) (raw, error) {
	c, f := &s.cells[i], &s.fields[i]
	switch {
	case f.wire != protowire.BytesType && f.wire != protowire.StartGroupType:
		return raw{bits: c.bits}, nil
	case c.count > 1 && f.of.Message() != nil:
		return f.in(b[c.first:]).merged()
	}
	return raw{bytes: b[c.bits>>32 : uint32(c.bits) : uint32(c.bits)]}, nil
}

// values returns the values of the i-th field in the message b that was scanned last.
func (s *scanner) values(i int, b []byte) values {
	if s.cells[i].count == 0 {
		return values{}
	}
	return s.fields[i].in(b[s.cells[i].first:])
}
