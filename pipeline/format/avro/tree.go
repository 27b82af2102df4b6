package avro

import (
	"encoding/json"
	"errors"
	"math"
	"strconv"
	"unicode/utf8"

	"github.com/aggrun/aggrun/pipeline/format"
)

// This file decodes a whole Avro value. That is slow, and meant for keys, which repeat.

// SchemaType implements format.Encoding.
func (encoding) SchemaType() string { return "AVRO" }

// Value implements format.Encoding.
func (encoding) Value(s *format.Schema, body []byte) (any, error) {
	r := treeReader{b: body, left: format.MaxValue}
	v := r.value(s.Root(), 0)
	if r.err == nil && len(r.b) > 0 {
		r.err = errTrailing
	}
	if r.err != nil && s.Root().Kind == format.KindBytes { // Confluent's serializers write them without a length
		return body, nil
	}
	return v, r.err
}

// treeReader reads values from the start of b. After an error it reads nothing.
type treeReader struct {
	b    []byte
	left int // values that may still be read: those of some types take no bytes
	err  error
}

var errValues = errors.New("the record has too many values")

func (r *treeReader) value(n *format.Type, depth int) any {
	if r.left--; r.err == nil && (r.left < 0 || depth > maxDepth) {
		r.err = errValues
	}
	var raw []byte
	switch {
	case r.err != nil:
		return nil
	case n.Class() != format.ClassOther:
		return r.scalar(n)
	case n.Kind == format.KindUnion:
		var i int
		if i, r.b, r.err = index(r.b, len(n.Branches), errBranch); r.err != nil {
			return nil
		}
		return r.value(n.Branches[i], depth+1)
	case n.Kind == format.KindRecord:
		fields := map[string]any{}
		for _, f := range n.Fields {
			fields[f.Name] = r.value(f.Type, depth+1)
		}
		return fields
	case n.Kind == format.KindBytes:
		raw, r.b, r.err = stretch(r.b)
	case n.Kind == format.KindFixed:
		raw = r.b[:min(n.Size, len(r.b))]
		r.b, r.err = skip(r.b, n.Size)
	default:
		return r.items(n, depth+1)
	}
	return raw
}

// items reads an array or a map.
func (r *treeReader) items(n *format.Type, depth int) any {
	elements, entries := []any{}, map[string]any{}
	for r.err == nil {
		var count int64
		if count, _, r.b, r.err = block(r.b); count == 0 {
			break
		}
		for ; count > 0 && r.err == nil; count-- {
			if n.Kind == format.KindArray {
				elements = append(elements, r.value(n.Item, depth))
			} else if key, ok := r.scalar(&format.Type{Kind: format.KindString}).(string); ok {
				entries[key] = r.value(n.Item, depth)
			}
		}
	}
	if n.Kind == format.KindMap {
		return entries
	}
	return elements
}

func (r *treeReader) scalar(n *format.Type) any {
	var v format.Value
	s := format.NewScalar(n, "")
	s.Days = false
	if r.b, r.err = readScalar(&s, &v, r.b); r.err == nil && v.Class == format.ClassText && !utf8.Valid(v.Text) {
		r.err = format.ErrUTF8
	}
	switch {
	case r.err != nil || v.Class == format.ClassNull:
		return nil
	case v.Class == format.ClassText:
		return string(v.Text)
	case v.Class == format.ClassSymbol:
		return n.Symbols[v.Integer]
	case v.Class == format.ClassBoolean:
		return v.Integer == 1
	case v.Class == format.ClassDecimal:
		return json.Number(format.ExactDecimal(v.Text, int(v.Integer)))
	case v.Class != format.ClassNumber:
		return json.Number(strconv.FormatInt(v.Integer, 10))
	case math.IsNaN(v.Number) || math.IsInf(v.Number, 0):
		return strconv.FormatFloat(v.Number, 'g', -1, 64)
	}
	return json.Number(strconv.FormatFloat(v.Number, 'f', -1, 8*extents[n.Kind].fixed))
}
