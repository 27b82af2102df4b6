package expression

import (
	"encoding/binary"
	"strconv"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file implements hash(x, ...). Users divide groups among pipelines with it, as in hash(id) % 4 == 0, so all records
// of a group must have the same hash, and no release may ever change a hash.
//
// What is hashed is the text of the group value. The numbers 7 and 7.0 are one group, and both have the text "7". The
// string "7" has the same hash, so a device stays in its slice if its producer changes the type of the id.

// hashAll lowers a call of hash. Several values are hashed one by one, so ("ab", "c") and ("a", "bc") differ.
func (l *lowering) hashAll(args []*node) *term {
	all := l.hash(args[0])
	for _, arg := range args[1:] {
		all = apply(hashedPair, all, l.hash(arg))
	}
	return all
}

// hash lowers hash(n).
func (l *lowering) hash(n *node) *term {
	if l.exact && l.choosesAmongFields(n) {
		return apply(hashedValue, l.groupValue(n))
	}
	switch l.typ(n) {
	case Value:
		return apply(hashedValue, l.value(n))
	case Text:
		return apply(hashedText, l.value(n))
	case Boolean:
		return apply(hashedCondition, l.value(n))
	}
	if !l.exact {
		return apply(hashedNumber, l.value(n), zero)
	}
	return apply(hashedNumber, l.value(n), l.rest(n))
}

// choosesAmongFields reports whether n is a field, or a choice such as id ?? sn that has only fields to choose from.
func (l *lowering) choosesAmongFields(n *node) bool {
	switch n.op {
	case opElse:
		return l.choosesAmongFields(n.args[0]) && l.choosesAmongFields(n.args[1])
	case opChoose:
		return l.choosesAmongFields(n.args[1]) && l.choosesAmongFields(n.args[2])
	}
	return l.isField(n)
}

// groupValue reads a choice among fields as group_by does, whatever type the rest of the expression gives them.
// Otherwise id != "test" would turn 7 and 7.0 into different strings, and split their group.
func (l *lowering) groupValue(n *node) *term {
	switch n.op {
	case opElse:
		first := l.groupValue(n.args[0])
		return chosen(has(first), first, l.groupValue(n.args[1]))
	case opChoose:
		return chosen(l.value(n.args[0]), l.groupValue(n.args[1]), l.groupValue(n.args[2]))
	}
	return l.read(n, Value)
}

var (
	hashedText      = of1(hashText)
	hashedValue     = of1(hashValue)
	hashedNumber    = of2(hashNumber)
	hashedCondition = of1(hashCondition)
	hashedPair      = of2(hashPair)
)

// hashText returns the upper 53 bits of the 64-bit FNV-1a hash, after the finalizer of MurmurHash3 has mixed it. Without
// that step, the last byte of the text would hardly reach some of these bits. A missing text counts as an empty one.
func hashText(text []byte) float64 {
	h := uint64(0xcbf29ce484222325)
	for _, c := range text {
		h ^= uint64(c)
		h *= 0x100000001b3
	}
	h ^= h >> 33
	h *= 0xff51afd7ed558ccd
	h ^= h >> 33
	h *= 0xc4ceb9fe1a85ec53
	h ^= h >> 33
	return float64(h >> 11)
}

// hashPair combines two hashes.
func hashPair(first, second float64) float64 {
	var buf [16]byte
	binary.BigEndian.PutUint64(buf[:8], uint64(first))
	binary.BigEndian.PutUint64(buf[8:], uint64(second))
	return hashText(buf[:])
}

func hashValue(encoded []byte) float64 {
	if encoded == nil {
		return hashText(nil)
	}
	var buf [32]byte
	v := stream.GroupValue(encoded)
	switch v.Type() {
	case stream.KeyInteger:
		return hashText(strconv.AppendInt(buf[:0], v.Integer(), 10))
	case stream.KeyNumber:
		return hashText(strconv.AppendFloat(buf[:0], v.Number(), 'f', -1, 64))
	case stream.KeyBoolean:
		return hashText(strconv.AppendBool(buf[:0], v.Boolean()))
	}
	return hashText(v.Text())
}

func hashNumber(x, rest float64) float64 {
	if x != x {
		return hashText(nil)
	}
	var buf [9]byte
	return hashValue(stream.AppendKeySum(buf[:0], x, rest))
}

func hashCondition(x float64) float64 {
	if x != x {
		return hashText(nil)
	}
	var buf [2]byte
	return hashValue(stream.AppendKeyBoolean(buf[:0], x == 1))
}
