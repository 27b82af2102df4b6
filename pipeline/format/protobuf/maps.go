package protobuf

import (
	"maps"
	"slices"
	"strconv"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/aggrun/aggrun/pipeline/format"
)

// This file reads maps. Each entry is written as a message with a key and a value.

// entries reads some entries of a map.
type entries struct {
	entrySplitter
	byKey   map[string]int
	readers []*reader
	found   []entry // by readers, in the last message
	object  *object // nil: no column wants all entries
}

type entry struct {
	there bool
	value raw
}

func newEntries(t *format.Type, w *format.Wanted) *entries {
	e := &entries{entrySplitter: newEntrySplitter(t.Of.(fieldType)), byKey: map[string]int{}, found: make([]entry, len(w.Fields))}
	e.object = newObject(t, w)
	for i, key := range slices.Sorted(maps.Keys(w.Fields)) {
		e.byKey[key], e.readers = i, append(e.readers, newReader(t.Item, w.Fields[key]))
	}
	return e
}

// read reads a map. Of several entries with one key, the last counts.
func (e *entries) read(at *format.Cursor, all values) error {
	if e.object != nil {
		if err := e.object.readMap(at, all); err != nil || len(e.readers) == 0 {
			return err
		}
	}
	clear(e.found)
	var digits [20]byte
	for v, ok := all.next(); ok; v, ok = all.next() {
		key, value, err := e.split(digits[:0], v.bytes)
		if err != nil {
			return err
		}
		if i, wanted := e.byKey[string(key)]; wanted {
			e.found[i] = entry{true, value}
		}
	}
	for i := 0; i < len(e.readers) && all.err == nil; i++ {
		if r := e.readers[i]; e.found[i].there {
			all.err = r.read(at, e.found[i].value)
		} else {
			all.err = at.Missing(r.all)
		}
	}
	return all.err
}

// entrySplitter reads the entries of one map.
type entrySplitter struct {
	entry *scanner
	key   protoreflect.Kind
}

func newEntrySplitter(f fieldType) entrySplitter {
	return entrySplitter{newScanner(f.MapKey(), f.MapValue()), f.MapKey().Kind()}
}

// split returns the key of an entry as paths have it, and its value. A key that is no string is
// appended to dst.
func (e *entrySplitter) split(dst, entry []byte) (key []byte, value raw, err error) {
	if err := e.entry.scan(entry); err != nil {
		return nil, value, err
	}
	switch k, _ := e.entry.value(0, entry); { // only a message can fail
	case e.key == protoreflect.StringKind:
		key = k.bytes
	case e.key == protoreflect.BoolKind:
		key = strconv.AppendBool(dst, k.bits != 0)
	case isUnsigned(e.key):
		key = strconv.AppendUint(dst, k.bits, 10)
	default:
		key = strconv.AppendInt(dst, integer(e.key, k.bits), 10)
	}
	value, err = e.entry.value(1, entry)
	return key, value, err
}
