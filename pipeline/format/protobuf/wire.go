package protobuf

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"unicode"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file reads fields one by one. scan.go does the same faster for the most common cases.

// The errors that a message can have.
var (
	errShort  = damaged("the record ends too early")
	errNumber = damaged("a field has an invalid number")
	errWire   = damaged("a field has an invalid wire type, or a number of more than 64 bits")
)

func damaged(format string, args ...any) error {
	return fmt.Errorf("%w: %s", stream.ErrMismatch, fmt.Sprintf(format, args...))
}

// failure returns the error for a negative length from protowire.
func failure(n int) error {
	if errors.Is(protowire.ParseError(n), io.ErrUnexpectedEOF) {
		return errShort
	}
	return errWire
}

func wrongWire(f fieldType, wire protowire.Type) error {
	names := [...]string{"a varint", "8 bytes", "bytes with a length", "a group", "", "4 bytes"}
	return damaged("field %s = %d is of type %s, but is written as %s", f.Name(), f.Number(), f.Kind(), names[wire])
}

// raw is a value as it is written. Its zero value is the default of every type without presence.
type raw struct {
	bits  uint64 // of a varint, or of 4 or 8 bytes
	bytes []byte // of any wire type, without a length or the end of a group
}

// nextField reads the field at the start of b.
func nextField(b []byte) (number protowire.Number, wire protowire.Type, v raw, rest []byte, err error) {
	tag, n := protowire.ConsumeVarint(b)
	switch {
	case n < 0:
		return 0, 0, v, nil, failure(n)
	case tag>>3 < uint64(protowire.MinValidNumber) || tag>>3 > uint64(protowire.MaxValidNumber):
		return 0, 0, v, nil, errNumber
	}
	number, wire = protowire.DecodeTag(tag)
	v, rest, err = nextValue(b[n:], number, wire)
	return number, wire, v, rest, err
}

// Resembles reports whether a value is a sequence of fields, and has a byte that no printable string has.
func Resembles(value []byte) bool {
	for rest := value; len(rest) > 0; {
		var err error
		if _, _, _, rest, err = nextField(rest); err != nil {
			return false
		}
	}
	return !utf8.Valid(value) || bytes.ContainsFunc(value, unicode.IsControl)
}

// nextValue reads the value at the start of b.
func nextValue(b []byte, number protowire.Number, wire protowire.Type) (v raw, rest []byte, err error) {
	var n int
	switch wire {
	case protowire.BytesType:
		v.bytes, n = protowire.ConsumeBytes(b)
	case protowire.StartGroupType:
		v.bytes, n = protowire.ConsumeGroup(number, b)
	default:
		if n = protowire.ConsumeFieldValue(number, wire, b); n > 0 {
			v = rawOf(b[:n], wire)
		}
	}
	if n < 0 {
		return raw{}, nil, failure(n)
	}
	return v, b[n:], nil
}

// rawOf returns the value whose bytes nextValue has found.
func rawOf(b []byte, wire protowire.Type) raw {
	v := raw{bytes: b}
	switch wire {
	case protowire.VarintType:
		v.bits, _ = binary.Uvarint(b)
	case protowire.Fixed32Type:
		v.bits = uint64(binary.LittleEndian.Uint32(b))
	case protowire.Fixed64Type:
		v.bits = binary.LittleEndian.Uint64(b)
	}
	return v
}

// values reads the values of one field in a message, packed or not.
type values struct {
	of     fieldType
	number protowire.Number
	wire   protowire.Type
	packs  bool // the field may be packed

	rest, packed []byte
	err          error
}

// valuesOf prepares the reading of a field.
func valuesOf(f fieldType) values {
	wire := wireOf(f)
	return values{of: f, number: f.Number(), wire: wire, packs: f.IsList() && wire != protowire.BytesType && wire != protowire.StartGroupType}
}

// in returns the values in a message.
func (vs values) in(message []byte) values {
	vs.rest = message
	return vs
}

// next returns the next value. ok is false at the end, and after an error.
func (vs *values) next() (v raw, ok bool) {
	for len(vs.packed) == 0 && len(vs.rest) > 0 {
		var number protowire.Number
		var wire protowire.Type
		switch number, wire, v, vs.rest, vs.err = nextField(vs.rest); {
		case vs.err != nil || number != vs.number:
		case wire == vs.wire:
			return v, true
		case wire == protowire.BytesType && vs.packs:
			vs.packed = v.bytes
		default:
			vs.rest, vs.err = nil, wrongWire(vs.of, wire)
		}
	}
	if len(vs.packed) == 0 {
		return raw{}, false
	}
	v, vs.packed, vs.err = nextValue(vs.packed, vs.number, vs.wire)
	return v, vs.err == nil
}

// merged joins the values of a message field that comes several times: Protobuf merges them as if they
// were one.
func (vs values) merged() (raw, error) {
	var all []byte
	for v, ok := vs.next(); ok; v, ok = vs.next() {
		if err := check(v.bytes); err != nil { // or the next one could complete it
			return raw{}, err
		}
		all = append(all, v.bytes...)
	}
	return raw{bytes: all}, vs.err
}

// check returns an error unless a message consists of whole fields.
func check(message []byte) (err error) {
	for len(message) > 0 && err == nil {
		_, _, _, message, err = nextField(message)
	}
	return err
}
