package avro

import (
	"encoding/binary"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file writes a group value that has all entries of an object, as an Avro map. Its values have the
// types of the entries: a union, if there are several. An entry that is an object or an array is a string
// of JSON.

// mapOf returns the type of a map whose values have some types.
func mapOf(types []string) any {
	var values any = types
	if len(types) == 1 {
		values = types[0]
	}
	return map[string]any{"type": "map", "values": values}
}

// appendMap appends a value of the union of null and that map.
func appendMap(dst []byte, branches []stream.KeyType, v stream.GroupValue) []byte {
	if v == nil {
		return append(dst, branchNull)
	}
	var count int64
	for range v.Entries() {
		count++
	}
	if dst = binary.AppendVarint(dst, 1); count > 0 {
		dst = binary.AppendVarint(dst, count)
	}
	for name, value := range v.Entries() {
		dst = append(binary.AppendVarint(dst, int64(len(name))), name...)
		if value.Type() == stream.KeyObject || value.Type() == stream.KeyArray {
			value = value.AppendJSON(stream.AppendKeyText(nil, ""))
		}
		at := branchOf(branches, value)
		if len(branches) > 1 {
			dst = binary.AppendVarint(dst, int64(at))
		}
		dst = appendAs(dst, branches[at], value)
	}
	return append(dst, 0)
}
