package protobuf

import (
	"errors"
	"maps"
	"regexp"
	"slices"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/aggrun/aggrun/internal/files/protoschema"
	"github.com/aggrun/aggrun/pipeline/format"
)

// This file writes messages from Protobuf's own JSON, with the library.

// Writers makes the writer of a source's message. For a registry, it makes one for each message at the
// top that is no part of another.
func Writers(w format.Writing) ([]format.Writer, error) {
	file, err := protoschema.CompileFile(w.Schema, w.Import)
	if err != nil {
		return nil, err
	}
	if w.Registered {
		return registeredWriters(file)
	}
	m, err := file.Message(w.Message)
	if err != nil {
		return nil, err
	}
	e := &encoding{file: file, unframed: true}
	schema, err := e.schema(m, e)
	return []format.Writer{{Schema: schema, Append: appender(m, nil)}}, err
}

func registeredWriters(file *protoschema.File) (writers []format.Writer, _ error) {
	var references []format.Reference
	for _, name := range slices.Sorted(maps.Keys(file.Imports)) {
		references = append(references, format.Reference{Name: name, Text: file.Imports[name]})
	}
	e, declared := &encoding{file: file}, file.Declared()
	for i, m := range file.Top() {
		isLast := len(writers) == 0 && i == len(file.Top())-1 // messages may be parts of each other
		if !isLast && slices.ContainsFunc(declared, func(other messageType) bool { return other != m && holds(other, m) }) {
			continue
		}
		schema, err := e.schema(m, e)
		if err != nil {
			return nil, err
		}
		indexes := protowire.AppendVarint([]byte{2}, protowire.EncodeZigZag(int64(i))) // a count of 1, and the index
		writers = append(writers, format.Writer{Schema: schema, References: references, Append: appender(m, indexes)})
	}
	if len(writers) == 0 {
		return nil, errors.New("the schema has no message")
	}
	return writers, nil
}

func holds(outer, inner messageType) bool {
	return slices.ContainsFunc(fieldsOf(outer), func(f fieldType) bool {
		return f.Message() == inner || f.IsMap() && f.MapValue().Message() == inner
	})
}

// libraryPlace is how the library's errors begin. Its position is in JSON that the user may not have written.
var libraryPlace = regexp.MustCompile(`^proto:[\s\x{a0}]*(\(line \d+:\d+\): )?| \(line \d+:\d+\)`)

func appender(m messageType, indexes []byte) func(dst, data []byte) ([]byte, error) {
	return func(dst, data []byte) ([]byte, error) {
		message := dynamicpb.NewMessage(m)
		if err := protojson.Unmarshal(data, message); err != nil {
			return nil, errors.New("the value does not fit the message " + string(m.FullName()) + ": " + libraryPlace.ReplaceAllString(err.Error(), ""))
		}
		return proto.MarshalOptions{Deterministic: true}.MarshalAppend(append(dst, indexes...), message)
	}
}
