package simulation

import (
	"encoding/binary"
	"reflect"
)

// This file adds the group states of open windows to a fingerprint. A state refers to its group and its contents by
// numbers, which are positions in the tables of its store (see tables.go in package windows). These numbers depend on
// what was allocated earlier, and the tables have random seeds. Equal states must have equal fingerprints, so only what
// the numbers stand for is hashed.

// blocksPerChunk is the constant of that name in package windows.
const blocksPerChunk = 64

// size adds an engine.Size, whose group states all belong to one store.
func (f *fingerprint) size(size reflect.Value) {
	f.tables = size.FieldByName("store").Elem().FieldByName("tables").Elem()
	f.keptFields(size)
	f.tables = reflect.Value{}
}

// groupState adds the count of a state, the key of its group, and its accumulators or records.
func (f *fingerprint) groupState(state reflect.Value) {
	count := intField(state, "fewCount") // A set of accumulators has its own count.
	f.add(uint64(count))
	if group := intField(state, "group"); group != 0 { // A spec without groups has only the number 0.
		f.groupKey(group)
	}

	contents := intField(state, "contents")
	if contents < 0 {
		f.value(f.tables.FieldByName("sets").Index(^contents))
		return
	}
	chunk := f.tables.FieldByName("blocks").FieldByName("chunks").Index(contents / blocksPerChunk)
	from := contents % blocksPerChunk * intField(chunk, "blockSize")
	to := from + count*intField(chunk, "stride")
	f.value(chunk.FieldByName("values").Slice(from, to))
}

// groupKey adds the key of a group, which the index stores after four bytes of length.
func (f *fingerprint) groupKey(group int) {
	index := f.tables.FieldByName("groups")
	start := intField(index.FieldByName("entries").Index(group), "keyStart")
	stored := index.FieldByName("keys").Bytes()[start:]
	length := binary.BigEndian.Uint32(stored)
	f.text(string(stored[4 : 4+length]))
}

func intField(v reflect.Value, name string) int { return int(v.FieldByName(name).Int()) }
