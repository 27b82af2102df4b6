package protobuf

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/aggrun/aggrun/pipeline/format"
)

// This file finds the elements of a repeated field, which within makes rows of.

// array implements format.Array. Its last hop is the repeated field.
type array []hop

// hop leads from a message to one in a field of it.
type hop struct {
	values
	index    int    // of the element, in a repeated field
	key      string // of the entry, in a map
	required bool   // without the field, the message is empty and not missing: it is the value of an entry
}

// Array implements format.Cutter.
func (*encoding) Array(of *format.Type, path []format.Step) (format.Array, error) {
	var a array
	for _, step := range path {
		switch i := slices.IndexFunc(of.Fields, func(f format.Member) bool { return f.Name == step.Name }); {
		case i >= 0:
			a, of = append(a, hop{values: valuesOf(of.Fields[i].Of.(fieldType))}), of.Fields[i].Type
		case of.Kind == format.KindArray:
			a[len(a)-1].index, of = step.Index, of.Item
		case of.Kind == format.KindMap:
			a[len(a)-1].key = step.Name
			a, of = append(a, hop{values: valuesOf(of.Of.(fieldType).MapValue()), required: true}), of.Item
		default:
			return nil, fmt.Errorf("%s has no field %s", of, step.Name)
		}
	}
	return a, nil
}

// Elements implements format.Array.
func (a array) Elements(dst [][]byte, body []byte) (_ [][]byte, err error) {
	for i := range a[:len(a)-1] {
		if body, _, err = a[i].enter(body); err != nil {
			return dst, err
		}
	}
	all := a[len(a)-1].in(body)
	for v, ok := all.next(); ok && len(dst) <= format.MaxRows; v, ok = all.next() {
		dst = append(dst, v.bytes)
	}
	return dst, all.err
}

// Replace implements format.Array.
func (a array) Replace(body []byte, elements [][]byte) []byte {
	h := &a[0]
	if len(a) == 1 {
		return h.write(body, elements)
	}
	inner, at, _ := h.enter(body) // Elements has done that
	parts := [][]byte{nil}
	if h.of.IsList() || h.of.IsMap() {
		parts = h.all(body)
	}
	parts[at] = a[1:].Replace(inner, elements)
	return h.write(body, parts)
}

// enter returns the message to which h leads, and its index among the values of the field.
func (h *hop) enter(body []byte) (inner []byte, at int, err error) {
	if !h.of.IsList() && !h.of.IsMap() {
		inner, err = h.single(body)
		return inner, 0, err
	}
	at = -1
	all := h.in(body)
	for i := 0; ; i++ {
		v, ok := all.next()
		switch {
		case all.err != nil:
			return nil, 0, all.err
		case !ok && at < 0:
			return nil, 0, format.ErrNothing
		case !ok:
			return inner, at, nil
		case h.of.IsList() && i == h.index, h.of.IsMap() && h.hasKey(v.bytes):
			inner, at = v.bytes, i
		}
	}
}

func (h *hop) hasKey(entry []byte) bool {
	e := newEntrySplitter(h.of)
	key, _, err := e.split(nil, entry)
	return err == nil && string(key) == h.key
}

// single returns the message in a field that is not repeated. A later field of its oneof clears it.
func (h *hop) single(body []byte) ([]byte, error) {
	var first, last []byte
	count, oneof := 0, h.of.ContainingOneof()
	for rest := body; len(rest) > 0; {
		number, wire, v, next, err := nextField(rest)
		switch {
		case err != nil:
			return nil, err
		case number == h.number && wire != h.wire:
			return nil, wrongWire(h.of, wire)
		case number == h.number:
			if count, last = count+1, v.bytes; count == 1 {
				first = rest
			}
		case oneof != nil && oneof.Fields().ByNumber(number) != nil && wireOf(oneof.Fields().ByNumber(number)) == wire:
			count = 0
		}
		rest = next
	}
	switch {
	case count == 0 && !h.required:
		return nil, format.ErrNothing
	case count > 1:
		v, err := h.in(first).merged()
		return v.bytes, err
	}
	return last, nil
}

// all returns all values of the field, however many.
func (h *hop) all(body []byte) (parts [][]byte) {
	all := h.in(body)
	for v, ok := all.next(); ok; v, ok = all.next() {
		parts = append(parts, v.bytes)
	}
	return parts
}

// write returns a copy of a message in which the field has other values.
func (h *hop) write(body []byte, parts [][]byte) (out []byte) {
	for len(body) > 0 {
		number, _, _, rest, _ := nextField(body) // Elements has read it
		if number != h.number {
			out = append(out, body[:len(body)-len(rest)]...)
		}
		body = rest
	}
	for _, part := range parts {
		switch out = protowire.AppendTag(out, h.number, h.wire); h.wire {
		case protowire.BytesType:
			out = protowire.AppendBytes(out, part)
		case protowire.StartGroupType:
			out = protowire.AppendGroup(out, h.number, part)
		default:
			out = append(out, part...)
		}
	}
	return out
}
