package join

import (
	"slices"

	"golang.org/x/text/unicode/norm"

	"github.com/aggrun/aggrun/internal/files/lookup"
)

// This file matches keys whose accents are encoded in different ways. Most programs write ö as one character, which is
// Unicode's composed form, but macOS writes an o and a combining mark. Like the plain spelling (spelling.go), the composed
// form is tried only for a key that no row has exactly. So a match costs nothing more, and a table that lists a key in
// both forms keeps a row for each.

// isComposed reports true for all keys in ASCII and for most others that composedKey would not change.
func isComposed(key []byte) bool { return norm.NFC.QuickSpan(key) == len(key) }

// composedKey returns the plain spelling of a key in the composed form. Separator is not UTF-8, and stays as it is.
func composedKey(key []byte) []byte { return plainKey(nil, norm.NFC.Bytes(key)) }

// decomposedKeys returns the keys of a table that may not be composed. They are sorted, so that the order of the rows
// does not decide between two of them.
func decomposedKeys(t *lookup.Table, columns []int) (keys []string) {
	for _, key := range keysOf(t, columns) {
		if !isComposed(key) {
			keys = append(keys, string(key))
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// addComposedKeys lets the composed forms of some keys find their rows, unless these forms have rows of their own.
func (x *Index) addComposedKeys(keys []string) {
	for _, key := range keys {
		x.add(composedKey([]byte(key)), x.exactTarget([]byte(key)))
	}
}
