package join

import (
	"bytes"
	"fmt"
	"iter"
	"math"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/internal/files/lookup"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file writes the keys of rows and of records as text, which is how they are compared. The integer 7 and the string
// "7" have the same key, and "007" has another.

// Separator stands between the parts of a key with several columns. No text in UTF-8 contains it.
const Separator = "\xff"

// NoKey is the key of every row and every record if a lookup has no key, and finds its rows by time alone. No text in UTF-8
// contains it either. It is a part of the hashes that checkpoints store.
const NoKey = "\xfe"

// IsComplete reports whether a record has a value for each part of its key.
func IsComplete(key []byte) bool {
	for part := range bytes.SplitSeq(key, []byte(Separator)) {
		if len(part) == 0 {
			return false
		}
	}
	return true
}

// AppendValue appends a value of a record as a part of a key. A missing value is empty, and no row has such a part.
func AppendValue(key []byte, v stream.GroupValue) []byte {
	if len(v) == 0 {
		return key
	}
	switch v.Type() {
	case stream.KeyText:
		return append(key, v.Text()...)
	case stream.KeyInteger:
		return strconv.AppendInt(key, v.Integer(), 10)
	case stream.KeyNumber:
		if math.Abs(v.Number()) >= 1<<63 { // It has been rounded, so its digits could be those of another id.
			return strconv.AppendFloat(key, v.Number(), 'e', -1, 64)
		}
		return strconv.AppendFloat(key, v.Number(), 'f', -1, 64)
	}
	return v.AppendJSON(key)
}

// keyOf writes the key of a row into the memory of buf. The result is empty if one of the cells is.
func keyOf(buf []byte, t *lookup.Table, row int, columns []int) []byte {
	key := buf[:0]
	if len(columns) == 0 {
		return append(key, NoKey...)
	}
	for i, column := range columns {
		text := t.Cell(row, column)
		if text == "" {
			return key[:0]
		}
		if i > 0 {
			key = append(key, Separator...)
		}
		key = append(key, text...)
	}
	return key
}

// keysOf returns the rows that have a key. Each key is valid until the next one.
func keysOf(t *lookup.Table, columns []int) iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		var key []byte
		for row := range t.Len() {
			key = keyOf(key, t, row, columns)
			if len(key) > 0 && !yield(row, key) {
				return
			}
		}
	}
}

// ShowKey returns a key for a message, such as "m1" or ("basic", null).
func ShowKey(key string) string {
	if key == NoKey {
		return "no key"
	}
	parts := strings.Split(key, Separator)
	for i, part := range parts {
		parts[i] = fmt.Sprintf("%.60q", part)
		if part == "" {
			parts[i] = "null"
		}
	}
	if len(parts) == 1 {
		return parts[0]
	}
	return "(" + strings.Join(parts, ", ") + ")"
}
