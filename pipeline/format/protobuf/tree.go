package protobuf

import (
	"encoding/json"
	"errors"
	"maps"
	"math"
	"slices"
	"strconv"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// This file decodes a whole message. That is slow, and meant for keys, which repeat, and for samples.

// maxDepth limits messages within messages, as Protobuf's own libraries do.
const maxDepth = 100

var errValues = errors.New("the record has too many values, or they are nested too deeply")

// SchemaType implements format.Encoding.
func (*encoding) SchemaType() string { return "PROTOBUF" }

// Value implements format.Encoding.
func (*encoding) Value(s *format.Schema, body []byte) (any, error) {
	t := newTree()
	v := t.value(s.Root(), raw{bytes: body}, 0)
	return v, t.err
}

// tree reads values. After an error it reads nothing.
type tree struct {
	scanners map[*format.Type]*scanner
	scalars  map[*format.Type]*scalar
	left     int // values that may still be read: defaults take no bytes
	err      error
}

func newTree() *tree {
	return &tree{scanners: map[*format.Type]*scanner{}, scalars: map[*format.Type]*scalar{}, left: format.MaxValue}
}

// fail notes the first error, and reports whether there is one.
func (t *tree) fail(err error) bool {
	if t.err == nil {
		t.err = err
	}
	return t.err != nil
}

func (t *tree) value(of *format.Type, v raw, depth int) any {
	switch t.left--; {
	case t.err != nil:
		return nil
	case t.left < 0 || depth > maxDepth:
		t.err = errValues
		return nil
	case of.Kind == format.KindRecord:
		return t.message(of, v.bytes, depth+1)
	}
	if t.scalars[of] == nil {
		t.scalars[of] = newScalar(of, string(of.Of.(fieldType).Name()))
	}
	var value format.Value
	if t.fail(t.scalars[of].read(&value, v)) {
		return nil
	}
	return t.plain(of, &value)
}

func (t *tree) plain(of *format.Type, v *format.Value) any {
	switch {
	case v.Class == format.ClassNull:
		return nil
	case v.Class == format.ClassText:
		return string(v.Text)
	case v.Class == format.ClassOther:
		return v.Text
	case v.Class == format.ClassSymbol:
		return of.Symbols[v.Integer]
	case v.Class == format.ClassBoolean:
		return v.Integer == 1
	case v.Class == format.ClassDecimal:
		return json.Number(format.ExactDecimal(v.Text, int(v.Integer)))
	case v.Class != format.ClassNumber:
		return json.Number(strconv.FormatInt(v.Integer, 10))
	case v.Text != nil:
		return json.Number(v.Text)
	case math.IsNaN(v.Number) || math.IsInf(v.Number, 0):
		return strconv.FormatFloat(v.Number, 'g', -1, 64)
	}
	return json.Number(strconv.FormatFloat(v.Number, 'f', -1, 64))
}

func (t *tree) message(of *format.Type, b []byte, depth int) map[string]any {
	if t.scanners[of] == nil {
		t.scanners[of] = newScanner(fieldsOf(of.Of.(messageType))...)
	}
	s := *t.scanners[of]
	if s.cells = make([]cell, len(s.cells)); t.fail(s.scan(b)) { // the type may be within itself
		return nil
	}
	t.left -= len(s.cells)
	fields := map[string]any{}
	for i, f := range of.Fields {
		switch {
		case f.Type.Kind == format.KindArray:
			fields[f.Name] = t.list(f.Type.Item, s.values(i, b), depth)
		case f.Type.Kind == format.KindMap:
			fields[f.Name] = t.entries(f.Type, s.values(i, b), depth)
		case s.cells[i].count == 0 && s.fields[i].of.HasPresence():
			fields[f.Name] = nil
		default:
			v, err := s.value(i, b)
			t.fail(err)
			fields[f.Name] = t.value(f.Type, v, depth)
		}
	}
	return fields
}

func (t *tree) list(item *format.Type, all values, depth int) []any {
	list := []any{}
	for v, ok := all.next(); ok && t.err == nil; v, ok = all.next() {
		list = append(list, t.value(item, v, depth))
	}
	t.fail(all.err)
	return list
}

func (t *tree) entries(of *format.Type, all values, depth int) map[string]any {
	entries, e := map[string]any{}, newEntrySplitter(of.Of.(fieldType))
	for v, ok := all.next(); ok && t.err == nil; v, ok = all.next() {
		key, value, err := e.split(nil, v.bytes)
		t.fail(err)
		entries[string(key)] = t.value(of.Item, value, depth)
	}
	t.fail(all.err)
	return entries
}

// Walk implements format.Walker.
func (*encoding) Walk(root *format.Type, body []byte, into *format.LeafFinder) {
	walk(root, newTree().value(root, raw{bytes: body}, 0), nil, into)
}

func walk(of *format.Type, value any, steps []stream.Step, into *format.LeafFinder) {
	if value == nil || !into.Visit(steps) {
		return
	}
	kind, isLeaf := of.LeafKind()
	members, _ := value.(map[string]any)
	switch of.Kind {
	case format.KindRecord:
		for _, f := range of.Fields {
			walk(f.Type, members[f.Name], append(steps, stream.Step{Key: f.Name}), into)
		}
	case format.KindMap:
		for _, key := range slices.Sorted(maps.Keys(members)) {
			walk(of.Item, members[key], append(steps, stream.Step{Key: key, Entry: true}), into)
		}
	case format.KindArray:
		for i, v := range value.([]any) {
			walk(of.Item, v, append(steps, stream.Step{Array: true, From: i, To: i + 1}), into)
		}
	case format.KindString:
		into.Add(of, steps, format.KindOfString([]byte(value.(string))))
	default:
		if isLeaf {
			into.Add(of, steps, kind)
		}
	}
}
