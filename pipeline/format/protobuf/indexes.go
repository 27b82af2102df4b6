package protobuf

import (
	"cmp"
	"errors"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/aggrun/aggrun/internal/files/protoschema"
	"github.com/aggrun/aggrun/pipeline/format"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// This file reads what serializers write between the schema id and the message, to say which one it is.
// Confluent's write message indexes: a count, and as many numbers. They lead from the messages at the top of
// the schema inwards. The count 0 stands for the first message. Apicurio's write its name, and may add indexes.

var errIndexes = errors.New("the schema is Protobuf, but neither message indexes nor a message name follow the schema id")

// choose returns the message that a body begins by naming, and the rest of the body.
func choose(file *protoschema.File, body []byte) (m protoreflect.MessageDescriptor, rest []byte, err error) {
	name, rest, named := format.CutMessageName(body)
	if named {
		m, err = file.Called(name)
	}
	switch {
	case named && err == nil && format.BeginsMessage(rest):
		return m, rest, nil
	case named && err == nil:
		_, rest, err = cutIndexes(rest)
		return m, rest, err
	}
	m, rest, wrong := chooseByIndexes(file, body) // they can look like a name
	if wrong != nil {
		return nil, nil, cmp.Or(err, wrong)
	}
	return m, rest, nil
}

func chooseByIndexes(file *protoschema.File, body []byte) (protoreflect.MessageDescriptor, []byte, error) {
	indexes, rest, err := cutIndexes(body)
	if err != nil {
		return nil, nil, err
	}
	m, err := file.At(indexes)
	return m, rest, err
}

// Doubt implements format.Doubter.
func (e *encoding) Doubt(chosen []byte) string {
	indexes, rest, err := cutIndexes(chosen)
	if err != nil || len(rest) > 0 {
		return ""
	}
	if other := e.file.AlsoAt(indexes); other != nil {
		return string(other.FullName())
	}
	return ""
}

// cutIndexes splits what follows a schema id. The numbers are zigzag varints. Clients before 2021 wrote
// plain ones, which can be told if they are negative as zigzag. Later bytes must not decide.
func cutIndexes(body []byte) (indexes []int, rest []byte, err error) {
	indexes, rest, ok := readIndexes(body, protowire.DecodeZigZag)
	if !ok {
		indexes, rest, ok = readIndexes(body, func(v uint64) int64 { return int64(v) })
	}
	if !ok {
		return nil, nil, errIndexes
	}
	return indexes, rest, nil
}

func readIndexes(b []byte, decode func(uint64) int64) (indexes []int, rest []byte, ok bool) {
	ok = true
	next := func(most int64) int {
		v, n := protowire.ConsumeVarint(b)
		if ok = ok && n > 0 && 0 <= decode(v) && decode(v) <= most; !ok {
			return 0
		}
		b = b[n:]
		return int(decode(v))
	}
	count := next(format.MaxLevels)
	if count == 0 {
		return []int{0}, b, ok
	}
	for range count {
		indexes = append(indexes, next(format.MaxSchema))
	}
	return indexes, b, ok
}
