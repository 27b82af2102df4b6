package codec

import (
	"encoding/json"
	"errors"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"
)

// This file decodes a whole Avro value. That is slow, and meant for keys, which repeat.

// Value decodes a body to what encoding/json would give for the same value: nil, bool, json.Number,
// string, []any or map[string]any; and []byte for bytes and fixed. Numbers keep all their digits, so
// times are counts of their own unit.
func (s *Schema) Value(body []byte) (any, error) {
	r := treeReader{b: body, left: MaxValue}
	v := r.value(s.root, 0)
	if r.err == nil && len(r.b) > 0 {
		r.err = errTrailing
	}
	if r.err != nil && s.root.kind == kindBytes { // Confluent's serializers write them without a length
		return body, nil
	}
	return v, r.err
}

// IsBytes reports whether the schema is one value of bytes without a meaning, which no column takes.
func (s *Schema) IsBytes() bool {
	m := s.root.members()
	return len(m) == 1 && m[0].class() == classOther && (m[0].kind == kindBytes || m[0].kind == kindFixed)
}

// treeReader reads values from the start of b. After an error it reads nothing.
type treeReader struct {
	b    []byte
	left int // values that may still be read: those of some types take no bytes
	err  error
}

var errValues = errors.New("it has too many values")

func (r *treeReader) value(n *node, depth int) any {
	if r.left--; r.err == nil && (r.left < 0 || depth > maxDepth) {
		r.err = errValues
	}
	var raw []byte
	switch {
	case r.err != nil:
		return nil
	case n.class() != classOther:
		return r.scalar(n)
	case n.kind == kindUnion:
		var i int
		if i, r.b, r.err = index(r.b, len(n.branches), errBranch); r.err != nil {
			return nil
		}
		return r.value(n.branches[i], depth+1)
	case n.kind == kindRecord:
		fields := map[string]any{}
		for _, f := range n.fields {
			fields[f.name] = r.value(f.typ, depth+1)
		}
		return fields
	case n.kind == kindBytes:
		raw, r.b, r.err = stretch(r.b)
	case n.kind == kindFixed:
		raw = r.b[:min(n.size, len(r.b))]
		r.b, r.err = skip(r.b, n.size)
	default:
		return r.items(n, depth+1)
	}
	return raw
}

// items reads an array or a map.
func (r *treeReader) items(n *node, depth int) any {
	elements, entries := []any{}, map[string]any{}
	for r.err == nil {
		var count int64
		if count, _, r.b, r.err = block(r.b); count == 0 {
			break
		}
		for ; count > 0 && r.err == nil; count-- {
			if n.kind == kindArray {
				elements = append(elements, r.value(n.item, depth))
			} else if key, ok := r.scalar(&node{kind: kindString}).(string); ok {
				entries[key] = r.value(n.item, depth)
			}
		}
	}
	if n.kind == kindMap {
		return entries
	}
	return elements
}

func (r *treeReader) scalar(n *node) any {
	var v value
	s := newScalar(n, "")
	s.days = false
	if r.b, r.err = s.read(&v, r.b); r.err == nil && v.class == classText && !utf8.Valid(v.text) {
		r.err = errUTF8
	}
	switch {
	case r.err != nil || v.class == classNull:
		return nil
	case v.class == classText:
		return string(v.text)
	case v.class == classSymbol:
		return n.symbols[v.integer]
	case v.class == classBoolean:
		return v.integer == 1
	case v.class == classDecimal:
		return json.Number(exactDecimal(v.text, int(v.integer)))
	case v.class != classNumber:
		return json.Number(strconv.FormatInt(v.integer, 10))
	case math.IsNaN(v.number) || math.IsInf(v.number, 0):
		return strconv.FormatFloat(v.number, 'g', -1, 64)
	}
	return json.Number(strconv.FormatFloat(v.number, 'f', -1, 8*n.extent.fixed))
}

// exactDecimal writes b / 10^scale with all its digits, and without zeros at the end of a fraction.
func exactDecimal(b []byte, scale int) string {
	const longest = 100 // zeros that are written out
	negative := len(b) > 0 && b[0] >= 0x80
	digits := strings.TrimLeft(string(absolute(b, negative).digits(nil)), "0")
	switch {
	case digits == "":
		return "0"
	case scale > longest || scale < -longest:
		digits += "e" + strconv.Itoa(-scale)
	case scale <= 0:
		digits += strings.Repeat("0", -scale)
	default:
		digits = strings.Repeat("0", max(scale+1-len(digits), 0)) + digits
		point := len(digits) - scale
		digits = digits[:point] + strings.TrimRight("."+strings.TrimRight(digits[point:], "0"), ".")
	}
	if negative {
		return "-" + digits
	}
	return digits
}
