package avro

import (
	"encoding/binary"
	"math"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// leaf is a value that is read, and the columns in which it is stored.
type leaf struct {
	columns []format.Dest
	union   bool
	types   []format.Scalar // the union's branches, or the only type
	shape   *shape          // instead, of all entries of a map or a record
}

func newLeaf(n *format.Type, path string, columns []format.Dest) *leaf {
	l := &leaf{columns: columns, union: n.Kind == format.KindUnion}
	types := []*format.Type{n}
	if l.union {
		types = n.Branches
	}
	for _, n := range types {
		l.types = append(l.types, format.NewScalar(n, path))
	}
	return l
}

// value reads a leaf and stores it in its columns.
func (t *target) value(l *leaf, b []byte) ([]byte, error) {
	i := 0
	if l.union {
		var err error
		if i, b, err = index(b, len(l.types), errBranch); err != nil {
			return b, err
		}
	}
	isKey := len(l.columns) > 0 && l.columns[0].Form == stream.Key
	if s := &l.types[i]; isKey && s.Class == format.ClassInteger { // This is the fast path for ids.
		n, rest, err := integer(b, s.Kind)
		if err == nil && t.StoreInteger(l.columns, n) {
			return rest, nil
		}
	}
	var v format.Value
	rest, err := readScalar(&l.types[i], &v, b)
	if err != nil {
		return b, err
	}
	return rest, t.Store(l.columns, &v)
}

// readScalar reads one value from the start of b into v, which must be zero. A text is a
// view of b.
func readScalar(s *format.Scalar, v *format.Value, b []byte) (rest []byte, err error) {
	v.Class, v.Of = s.Class, s
	switch s.Class {
	case format.ClassNumber:
		v.Number, rest, err = number(b, s.Kind)
	case format.ClassInteger, format.ClassInstant, format.ClassTimeOfDay:
		v.Integer, rest, err = integer(b, s.Kind)
		if s.Days {
			v.Integer *= 24 * 60 * 60 // an int of days is far from overflow
		}
	case format.ClassBoolean:
		v.Integer, rest, err = boolean(b)
	case format.ClassText:
		v.Text, rest, err = stretch(b)
	case format.ClassSymbol:
		var i int
		i, rest, err = index(b, len(s.Symbols), errSymbol)
		v.Integer = int64(i)
	case format.ClassDecimal:
		rest, err = readDecimal(s, v, b)
	default:
		rest = b // null
	}
	return rest, err
}

// integer reads a number of kind int or long, or ticks that are written as a double.
func integer(b []byte, k format.Kind) (int64, []byte, error) {
	if k == format.KindDouble {
		v, rest, err := number(b, k)
		return int64(math.Round(v)), rest, err
	}
	v, n := long(b)
	if n <= 0 || k == format.KindInt && !isInt(v, n) {
		return 0, b, varintError(n)
	}
	return v, b[n:], nil
}

func boolean(b []byte) (int64, []byte, error) {
	switch {
	case len(b) == 0:
		return 0, b, errShort
	case b[0] > 1:
		return 0, b, errBoolean
	}
	return int64(b[0]), b[1:], nil
}

// stretch reads a string or bytes.
func stretch(b []byte) (text, rest []byte, err error) {
	if len(b) > 0 && b[0] < 0x80 && b[0]&1 == 0 && int(b[0]>>1) < len(b) {
		end := 1 + int(b[0]>>1) // one byte of length, as in most texts
		return b[1:end:end], b[end:], nil
	}
	rest, err = skipStrings(b, 1)
	if err != nil {
		return nil, rest, err
	}
	_, n := long(b)
	end := len(b) - len(rest)
	return b[n:end:end], rest, nil
}

// readDecimal reads a decimal into v: the nearest float64, its unscaled number, and its scale. A record
// has the scale before the number.
func readDecimal(s *format.Scalar, v *format.Value, b []byte) (rest []byte, err error) {
	v.Integer = int64(s.Scale)
	switch s.Kind {
	case format.KindRecord:
		if v.Integer, rest, err = integer(b, format.KindInt); err == nil {
			v.Text, rest, err = stretch(rest)
		}
	case format.KindBytes:
		v.Text, rest, err = stretch(b)
	default:
		rest, err = skip(b, s.Size)
		v.Text = b[:len(b)-len(rest)]
	}
	switch {
	case err != nil:
		return rest, err
	case len(v.Text) > format.MaxDecimal:
		return rest, &format.FieldError{Path: s.Path, Err: errDecimal}
	}
	v.Number = format.Decimal(v.Text, int(v.Integer))
	return rest, nil
}

// number reads a number of kind k, or NaN for null.
func number(b []byte, k format.Kind) (float64, []byte, error) {
	switch k {
	case format.KindDouble:
		if len(b) < 8 {
			return 0, b, errShort
		}
		return math.Float64frombits(binary.LittleEndian.Uint64(b)), b[8:], nil
	case format.KindFloat:
		if len(b) < 4 {
			return 0, b, errShort
		}
		return float64(math.Float32frombits(binary.LittleEndian.Uint32(b))), b[4:], nil
	case format.KindInt:
		v, n := long(b)
		if !isInt(v, n) {
			return 0, b, varintError(n)
		}
		return float64(v), b[n:], nil
	case format.KindLong:
		v, n := long(b)
		if n <= 0 {
			return 0, b, varintError(n)
		}
		return float64(v), b[n:], nil
	}
	return math.NaN(), b, nil
}
