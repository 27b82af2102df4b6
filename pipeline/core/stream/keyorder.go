package stream

import (
	"bytes"
	"cmp"
	"math"
)

// This file orders group values as ORDER BY does in SQL, which is how top breaks ties. Results are written in another
// order, that of their encoded groups, in which "b" comes before "aa" and -1 after 1.

// The classes of group values, in ascending order. Values of different classes are never compared by their content.
const (
	classBoolean = iota
	classNumber
	classText
	classObject // or an array
	classNull
)

func (v GroupValue) class() int {
	if v == nil {
		return classNull
	}
	switch v.Type() {
	case KeyBoolean:
		return classBoolean
	case KeyInteger, KeyNumber:
		return classNumber
	case KeyText:
		return classText
	}
	return classObject
}

// Compare orders group values: false, true, numbers by their size, strings by their bytes, objects by the bytes of
// their JSON, and null last. It returns 0 only for equal values. Users rely on this order, so it must not change.
func (v GroupValue) Compare(other GroupValue) int {
	if bytes.Equal(v, other) {
		return 0
	}
	class := v.class()
	switch {
	case class != other.class():
		return cmp.Compare(class, other.class())
	case class == classNumber:
		return compareNumbers(v, other)
	case class == classObject:
		// JSON has an infinite number as a string, so two different objects can have the same text.
		return cmp.Or(bytes.Compare(v.AppendJSON(nil), other.AppendJSON(nil)), bytes.Compare(v, other))
	}
	return bytes.Compare(v, other)
}

// compareNumbers compares two numbers exactly, although a float64 cannot hold every integer.
func compareNumbers(a, b GroupValue) int {
	// A KeyNumber is a fraction, or beyond the range of int64. The only one to which an integer can round is 2^63.
	const beyondIntegers = float64(math.MaxInt64)
	switch {
	case a.Type() == KeyInteger && b.Type() == KeyInteger:
		return cmp.Compare(a.Integer(), b.Integer())
	case a.Type() == KeyInteger && b.Number() >= beyondIntegers:
		return -1
	case b.Type() == KeyInteger && a.Number() >= beyondIntegers:
		return 1
	}
	return cmp.Compare(a.Number(), b.Number())
}
