package windows

import (
	"encoding/binary"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file encodes which group a row belongs to. A group is identified by one value for each part, and the parts are
// the names in group_by followed by those in series. Each value is a stream.GroupValue: a type byte and the content, or
// no bytes at all for null.
//
// A groupID has each value after its length, in four bytes. With group_by: [host, port], the host "a" and a null port:
//
//	00 00 00 02 't' 'a'   00 00 00 00
//
// The key of a row is the same, except that it has no length if there is only one part. The key can then often be taken
// from the batch without a copy.

// groupID identifies a group. It is "" for the one group of a spec that has neither group_by nor series.
type groupID string

// lengthBytes is the size of the length before each value in a groupID.
const lengthBytes = 4

// groupColumn has the values of one part for all rows of a batch. Which of its fields are used depends on the kind.
type groupColumn struct {
	// kind is GroupKey for values that are encoded already, such as those of a field, and GroupTopic or GroupPartition
	// for $topic or $partition. The other kinds are derived fields of one type.
	kind planner.GroupKind
	// keys has encoded group values for GroupKey, and plain texts for GroupText. nil is null.
	keys [][]byte
	// numbers has the values for GroupNumber and GroupBoolean. NaN is null.
	numbers []float64
	// rests has what the numbers have lost of large integers. It is nil if all rests are 0.
	rests []float64
	// without names the entries to leave out of keys that are objects, such as sets of tags.
	without []string
	// constant is the encoded value that all rows have, for GroupTopic and GroupPartition.
	constant []byte
}

// bindGroupColumn points the column of one part to its values in the batch that is being evaluated. from says where these
// are among the columns of prog.In, and id is the partition of the batch.
func (prog *program) bindGroupColumn(part int, from planner.GroupColumn, id stream.Partition) {
	c := &prog.groups[part]
	c.kind = from.Kind
	c.without = from.Without
	switch from.Kind {
	case planner.GroupKey, planner.GroupText:
		c.keys = prog.In.Texts[from.Slot]
	case planner.GroupNumber, planner.GroupBoolean:
		c.numbers = prog.In.Numbers[from.Slot]
		if from.Rest != planner.Absent { // like Slot, it is the index of a column
			c.rests = prog.In.Numbers[from.Rest]
		}
	case planner.GroupTopic:
		c.constant = stream.AppendKeyText(c.constant[:0], id.Topic)
	case planner.GroupPartition:
		c.constant = stream.AppendKeyInteger(c.constant[:0], int64(id.ID))
	}
}

// appendValue appends the encoded group value of a row, without a length. It appends nothing for null.
func (c *groupColumn) appendValue(dst []byte, row int) []byte {
	switch c.kind {
	case planner.GroupKey:
		if c.without != nil {
			return stream.GroupValue(c.keys[row]).AppendWithout(dst, c.without)
		}
		return append(dst, c.keys[row]...)
	case planner.GroupTopic, planner.GroupPartition:
		return append(dst, c.constant...)
	case planner.GroupText:
		if c.keys[row] == nil {
			return dst
		}
		return stream.AppendKeyText(dst, c.keys[row])
	}
	v := c.numbers[row]
	switch {
	case missing(v):
		return dst
	case c.kind == planner.GroupBoolean:
		return stream.AppendKeyBoolean(dst, v == 1)
	case c.rests != nil && c.rests[row] != 0:
		// Large integers that have the same float64 are different groups.
		return stream.AppendKeySum(dst, v, c.rests[row])
	default:
		return stream.AppendKeyNumber(dst, v)
	}
}

// isEncoded reports whether keys already holds what appendValue would append, as the decoder has encoded it.
func (c *groupColumn) isEncoded() bool { return c.kind == planner.GroupKey && c.without == nil }

// appendPart appends the group value of a row as a groupID has it, after its length.
func (c *groupColumn) appendPart(key []byte, row int) []byte {
	key = append(key, 0, 0, 0, 0) // the length is known only afterwards
	valueStart := len(key)
	key = c.appendValue(key, row)
	binary.BigEndian.PutUint32(key[valueStart-lengthBytes:], uint32(len(key)-valueStart))
	return key
}

// groupKey returns the key of a row's group. There must be at least one part. The key points into the batch or into
// *buf, which grows as needed, so it is valid only until the next call.
func (prog *program) groupKey(buf *[]byte, row int) []byte {
	*buf = (*buf)[:0]
	return prog.appendGroupKey(buf, row)
}

// appendGroupKey is like groupKey, but appends to *buf, so that earlier keys stay valid.
func (prog *program) appendGroupKey(buf *[]byte, row int) []byte {
	only := &prog.groups[0]
	start := len(*buf)
	switch {
	case len(prog.groups) > 1:
		for part := range prog.groups {
			*buf = prog.groups[part].appendPart(*buf, row)
		}
	case only.isEncoded():
		return only.keys[row]
	default:
		*buf = only.appendValue(*buf, row)
	}
	return (*buf)[start:]
}

// hasKey reports whether a row has a key, without building the row's own. There must be several parts. *buf is scratch
// memory.
func (prog *program) hasKey(buf *[]byte, row int, key []byte) bool {
	for part := range prog.groups {
		var value []byte
		if c := &prog.groups[part]; c.isEncoded() {
			value = c.keys[row]
		} else {
			*buf = c.appendValue((*buf)[:0], row)
			value = *buf
		}
		end := lengthBytes + int(binary.BigEndian.Uint32(key))
		if string(value) != string(key[lengthBytes:end]) {
			return false
		}
		key = key[end:]
	}
	return true
}

// values returns the group values in an id.
func (id groupID) values() []stream.GroupValue { return appendValues(nil, []byte(id)) }

// appendValues appends the group values in the bytes of a groupID. They share the memory of id. A value of length 0 is
// null, and becomes nil.
func appendValues(values []stream.GroupValue, id []byte) []stream.GroupValue {
	for len(id) > 0 {
		end := lengthBytes + int(binary.BigEndian.Uint32(id))
		var v stream.GroupValue
		if end > lengthBytes {
			v = stream.GroupValue(id[lengthBytes:end:end])
		}
		values = append(values, v)
		id = id[end:]
	}
	return values
}
