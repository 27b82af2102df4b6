// Package protobuf decodes Protobuf messages into columns. Parse takes a schema from a registry, and Load takes one
// from a file:
//
//	.proto or descriptor -> protoschema.File -> format.Schema (types.go) -> decoder (compile.go, decode.go)
//
// A decoder scans a message once and notes where the wanted fields are (scan.go). It then stores the value of each
// wanted field, or its default. Other fields are skipped by their wire type, so their content is not validated. The
// package has its own decoder because the libraries build complete messages, which takes 4 to 60 times as long. The
// tests compare it with dynamicpb.
//
// In one respect the decoder is stricter than Protobuf. If a wanted field has a different wire type than its schema
// says, the record is an error. Protobuf would treat the value as an unknown field, and the field would then silently
// be aggregated as 0.
package protobuf

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/aggrun/aggrun/internal/files/protoschema"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/spec"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// encoding implements format.Encoding for the messages of a file.
type encoding struct {
	file     *protoschema.File
	unframed bool // the records have no schema id
}

// registered is a file in a registry. Message indexes say which of its messages a record holds.
type registered struct {
	encoding

	mu      sync.Mutex
	schemas map[protoreflect.MessageDescriptor]*format.Schema
}

// Parse parses a schema of a registry. Its root is the first message.
func Parse(text string, references []format.Reference) (*format.Schema, error) {
	texts := map[string]string{}
	for _, r := range references {
		texts[r.Name] = r.Text
	}
	file, err := protoschema.Compile(text, protoschema.Among(texts))
	if err != nil {
		return nil, fmt.Errorf("the schema is not valid Protobuf: %w", err)
	}
	if len(file.Top()) == 0 {
		return nil, errors.New("the schema has no message")
	}
	r := &registered{encoding: encoding{file: file}, schemas: map[protoreflect.MessageDescriptor]*format.Schema{}}
	return r.schema(file.Top()[0], r)
}

// Message implements format.Messages.
func (r *registered) Message(body []byte) (*format.Schema, []byte, error) {
	m, rest, err := choose(r.file, body)
	if err != nil {
		return nil, nil, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.schemas[m] == nil {
		r.schemas[m], err = r.schema(m, &r.encoding)
	}
	return r.schemas[m], rest, err
}

// Load parses the schema file of a source.
func Load(f spec.SchemaFile) (*format.Schema, error) {
	writers, err := Writers(format.Writing{Schema: f.Content, Message: f.Message, Import: format.Imports(&f)})
	if err != nil {
		return nil, err
	}
	return writers[0].Schema, nil
}

// schema makes the schema of a message of the file. as is e, or what embeds it.
func (e *encoding) schema(m protoreflect.MessageDescriptor, as format.Encoding) (*format.Schema, error) {
	root, err := typeOf(m)
	if err != nil {
		return nil, err
	}
	var imports []string
	for _, name := range slices.Sorted(maps.Keys(e.file.Imports)) {
		imports = append(imports, e.file.Imports[name])
	}
	return format.NewSchema(root, as, e.file.Text, imports), nil
}
