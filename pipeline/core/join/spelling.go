package join

import (
	"bytes"
	"slices"

	"github.com/aggrun/aggrun/internal/files/lookup"
)

// This file matches keys that a program has respelled when it saved a table. pandas writes 7.0 for 7 if a column has an
// empty cell, and spreadsheets write TRUE for true. A key that no row has exactly is therefore compared in its plain
// spelling. The exact key comes first, so the versions 1 and 1.0 can still have a row each.

// plainKey writes the plain spelling of a key into the memory of buf.
func plainKey(buf, key []byte) []byte {
	plain := buf[:0]
	for {
		part, rest, more := bytes.Cut(key, []byte(Separator))
		whole, hasZero := cutZeros(part)
		switch {
		case string(part) == "TRUE" || string(part) == "True":
			plain = append(plain, "true"...)
		case string(part) == "FALSE" || string(part) == "False":
			plain = append(plain, "false"...)
		case hasZero && isInteger(whole):
			plain = append(plain, whole...)
		default:
			plain = append(plain, part...)
		}
		if !more {
			return plain
		}
		plain = append(plain, Separator...)
		key = rest
	}
}

// cutZeros removes a fraction such as .0 or ,00. It leaves three zeros, because 7.000 may be 7000.
func cutZeros(text []byte) (whole []byte, found bool) {
	rest := bytes.TrimRight(text, "0")
	zeros := len(text) - len(rest)
	hasMark := bytes.HasSuffix(rest, []byte(".")) || bytes.HasSuffix(rest, []byte(","))
	if !hasMark || zeros == 0 || zeros == 3 {
		return text, false
	}
	return rest[:len(rest)-1], true
}

// isInteger accepts up to 15 digits, because a longer id may have been rounded when it became a float.
func isInteger(text []byte) bool {
	digits := bytes.TrimPrefix(text, []byte("-"))
	return len(digits) > 0 && len(digits) <= 15 && len(bytes.Trim(digits, "0123456789")) == 0
}

// respelledKeys returns the keys of a table that are not plain. They are sorted, so that the order of the rows does not
// decide between TRUE and True.
func respelledKeys(t *lookup.Table, columns []int) (keys []string) {
	var plain []byte
	for _, key := range keysOf(t, columns) {
		plain = plainKey(plain, key)
		if !bytes.Equal(plain, key) {
			keys = append(keys, string(key))
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// addPlainKeys lets the plain spellings of some keys find their rows, unless these spellings have rows of their own.
func (x *Index) addPlainKeys(keys []string) {
	var plain []byte
	for _, key := range keys {
		plain = plainKey(plain, []byte(key))
		x.add(plain, x.exactTarget([]byte(key)))
	}
}

// plainTarget returns the target of a key that the index does not have exactly, or None.
func (x *Index) plainTarget(key []byte) int32 {
	var buf [64]byte
	plain := plainKey(buf[:], key)
	if !bytes.Equal(plain, key) {
		if target := x.exactTarget(plain); target != None {
			return target
		}
	}
	if isComposed(key) {
		return None
	}
	return x.exactTarget(composedKey(key))
}
