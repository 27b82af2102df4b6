package protobuf

import (
	"math"
	"strconv"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/format"
)

// scalar reads the values of a type without members.
type scalar struct {
	format.Scalar
	kind    protoreflect.Kind
	symbols map[int32]int64 // of an enum: their indexes, by number

	parts *scanner         // of a message that is one value
	known *known           // nil for a wrapper
	times [2]format.Scalar // of known: in its unit, and in µs
}

func newScalar(t *format.Type, path string) *scalar {
	f := t.Of.(fieldType)
	plain := unwrapped(f)
	s := &scalar{Scalar: format.NewScalar(t, path), kind: plain.Kind()}
	if m := f.Message(); m != nil {
		s.parts = newScanner(fieldsOf(m)...)
	}
	if k, ok := knownOf(f); ok {
		s.known = &k
		for i, unit := range k.units {
			s.times[i] = format.NewScalar(&format.Type{Kind: format.KindLong, Logical: unit}, path)
		}
	}
	if enum := plain.Enum(); enum != nil {
		s.symbols = map[int32]int64{}
		for i := enum.Values().Len() - 1; i >= 0; i-- { // of aliases, the first counts
			s.symbols[int32(enum.Values().Get(i).Number())] = int64(i)
		}
	}
	return s
}

func fieldsOf(m messageType) []fieldType {
	all := make([]fieldType, m.Fields().Len())
	for i := range all {
		all[i] = m.Fields().Get(i)
	}
	return all
}

// read converts r into v, which must be zero.
func (s *scalar) read(v *format.Value, r raw) (err error) {
	if s.parts != nil {
		if err := s.parts.scan(r.bytes); err != nil {
			return err
		}
		if s.known != nil {
			*v, err = s.known.read(s, r.bytes)
			return err
		}
		r, _ = s.parts.value(0, r.bytes) // only a message can fail
	}
	v.Class, v.Of = s.Class, &s.Scalar
	switch s.kind {
	case protoreflect.DoubleKind, protoreflect.FloatKind:
		v.Number = number(s.kind, r.bits)
	case protoreflect.StringKind, protoreflect.BytesKind:
		if v.Text = r.bytes; v.Text == nil {
			v.Text = []byte{} // nil would be missing
		}
	case protoreflect.EnumKind:
		s.symbol(v, int32(r.bits))
	default:
		if v.Integer = integer(s.kind, r.bits); v.Integer < 0 && isUnsigned(s.kind) {
			v.Class, v.Number, v.Integer = format.ClassNumber, float64(r.bits), int64(functions.Rest(r.bits))
			v.Text = strconv.AppendUint(nil, r.bits, 10)
		}
	}
	return nil
}

// symbol converts an enum. A number without a symbol is written in digits, as in Protobuf's JSON.
func (s *scalar) symbol(v *format.Value, number int32) {
	var ok bool
	if v.Integer, ok = s.symbols[number]; !ok {
		v.Class, v.Text = format.ClassText, strconv.AppendInt(nil, int64(number), 10)
	}
}

func isUnsigned(kind protoreflect.Kind) bool {
	return kind == protoreflect.Uint64Kind || kind == protoreflect.Fixed64Kind
}

// integer converts the bits of an integer or a boolean.
func integer(kind protoreflect.Kind, bits uint64) int64 {
	switch kind {
	case protoreflect.Int32Kind, protoreflect.Sfixed32Kind:
		return int64(int32(bits))
	case protoreflect.Uint32Kind:
		return int64(uint32(bits))
	case protoreflect.Sint32Kind:
		return protowire.DecodeZigZag(uint64(uint32(bits)))
	case protoreflect.Sint64Kind:
		return protowire.DecodeZigZag(bits)
	case protoreflect.BoolKind:
		return int64(min(bits, 1))
	}
	return int64(bits)
}

// number converts the bits of any number.
func number(kind protoreflect.Kind, bits uint64) float64 {
	switch {
	case kind == protoreflect.DoubleKind:
		return math.Float64frombits(bits)
	case kind == protoreflect.FloatKind:
		return float64(math.Float32frombits(uint32(bits)))
	case isUnsigned(kind):
		return float64(bits)
	}
	return float64(integer(kind, bits))
}
