package stream

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"unicode/utf8"
)

// This file makes one group value of all entries of an object, a map or a record, and reads it back.
// After its type, such a value has the name and the value of each entry, sorted by name, each as
// AppendElementText writes it. So equal entries give equal bytes in every format, and different ones
// never do.

// AllEntries ends a name of group_by that stands for all entries of an object: tags.*.
const AllEntries = ".*"

// ObjectOf returns the path of the object whose entries a name of group_by stands for. The record and
// its metadata are no such objects.
func ObjectOf(name string) (path string, ok bool) {
	path, ok = strings.CutSuffix(name, AllEntries)
	if !ok || path == "" || strings.Contains(path, "*") || path[0] == '$' && !strings.Contains(path, ".") || IsHeader(path) {
		return name, false
	}
	return path, true
}

// MaxEntryDepth limits the objects and arrays within each other in a group value.
const MaxEntryDepth = 16

// The errors of objects that cannot be group values.
var (
	ErrEntryDepth = fmt.Errorf("its entries are nested more than %d levels deep", MaxEntryDepth)
	ErrEntryUTF8  = errors.New("the name or string value of an entry is not valid UTF-8")
)

// Object collects the entries of one object after another, in any order. It copies what it is given,
// and reuses its memory. The zero value is ready.
type Object struct {
	bytes   []byte
	entries []entry
}

// entry says where a name and then its value are in the bytes.
type entry struct{ name, value, end int }

// Add adds an entry. If a name comes twice, the last value counts. null is the same as no entry, as it
// is for fields.
func (o *Object) Add(name []byte, value GroupValue) {
	at := len(o.bytes)
	o.bytes = append(append(o.bytes, name...), value...)
	o.entries = append(o.entries, entry{at, at + len(name), len(o.bytes)})
}

// AddText adds an entry that is a string.
func (o *Object) AddText(name, text []byte) {
	at := len(o.bytes)
	o.bytes = AppendKeyText(append(o.bytes, name...), text)
	o.entries = append(o.entries, entry{at, at + len(name), len(o.bytes)})
}

// Reset removes the entries.
func (o *Object) Reset() { o.bytes, o.entries = o.bytes[:0], o.entries[:0] }

// AppendKey appends the group value of the entries, and removes them. It fails if a name or a string is
// not UTF-8.
func (o *Object) AppendKey(dst []byte) ([]byte, error) {
	defer o.Reset()
	byName := func(a, b entry) int { return bytes.Compare(o.bytes[a.name:a.value], o.bytes[b.name:b.value]) }
	slices.SortStableFunc(o.entries, byName)
	out := append(dst, byte(KeyObject))
	for i, e := range o.entries {
		if e.value == e.end || i+1 < len(o.entries) && byName(e, o.entries[i+1]) == 0 {
			continue
		}
		name, value := o.bytes[e.name:e.value], GroupValue(o.bytes[e.value:e.end])
		if !utf8.Valid(name) || value.Type() == KeyText && !utf8.Valid(value.Text()) {
			return dst, ErrEntryUTF8
		}
		out = AppendElementText(AppendElementText(out, name), value)
	}
	return out, nil
}

// AppendKeyArray appends the group value of an array without elements. AppendElementText then appends the
// group value of each one. An array is only ever the value of an entry.
func AppendKeyArray(dst []byte) []byte { return append(dst, byte(KeyArray)) }

// Entries returns the names and values of a KeyObject, sorted by name. No value is null. null has no entries.
func (v GroupValue) Entries() iter.Seq2[[]byte, GroupValue] {
	return func(yield func([]byte, GroupValue) bool) {
		for rest := []byte(v[min(1, len(v)):]); len(rest) > 0; {
			var name, value []byte
			name, rest = cutElement(rest)
			if value, rest = cutElement(rest); !yield(name, value) {
				return
			}
		}
	}
}

// Entry returns the value at a path within a KeyObject, or nil if there is none. A dot can be part of an entry's name,
// or lead into an inner object. The empty path stands for v itself.
func (v GroupValue) Entry(path string) GroupValue {
	if path == "" {
		return v
	}
	var inner GroupValue
	for name, value := range v.Entries() {
		if string(name) == path {
			return value
		}
		if inner != nil || value.Type() != KeyObject {
			continue
		}
		if rest, ok := strings.CutPrefix(path, string(name)+"."); ok {
			inner = value.Entry(rest)
		}
	}
	return inner
}

// AppendWithout appends a KeyObject without some of its entries, or nothing if v is null. A name with a dot
// is that of an entry, or the path to one in an inner object.
func (v GroupValue) AppendWithout(dst []byte, names []string) []byte {
	if len(v) == 0 {
		return dst
	}
	dst = append(dst, byte(KeyObject))
	for name, value := range v.Entries() {
		if slices.ContainsFunc(names, func(n string) bool { return n == string(name) }) {
			continue
		}
		if value.Type() == KeyObject {
			value = value.AppendWithout(nil, below(string(name), names))
		}
		dst = AppendElementText(AppendElementText(dst, name), value)
	}
	return dst
}

// below returns the rest of the paths that lead into an entry.
func below(entry string, paths []string) (rests []string) {
	for _, path := range paths {
		if rest, ok := strings.CutPrefix(path, entry+"."); ok {
			rests = append(rests, rest)
		}
	}
	return rests
}

// cutElement splits off what AppendElementText has written first.
func cutElement(row []byte) (text, rest []byte) {
	size, n := binary.Uvarint(row)
	if row = row[n:]; size == 0 {
		return nil, row
	}
	return row[: size-1 : size-1], row[size-1:]
}

// AppendString appends a string as it is, and any other value as JSON.
func (v GroupValue) AppendString(dst []byte) []byte {
	if v != nil && v.Type() == KeyText {
		return append(dst, v.Text()...)
	}
	return v.AppendJSON(dst)
}

func (v GroupValue) appendJSONObject(dst []byte) []byte {
	dst = append(dst, '{')
	empty := len(dst)
	for name, value := range v.Entries() {
		if len(dst) > empty {
			dst = append(dst, ',')
		}
		dst = value.AppendJSON(append(AppendJSONString(dst, name), ':'))
	}
	return append(dst, '}')
}

func (v GroupValue) appendJSONArray(dst []byte) []byte {
	dst = append(dst, '[')
	for i, element := range ElementTexts(nil, v[1:]) {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = GroupValue(element).AppendJSON(dst)
	}
	return append(dst, ']')
}
