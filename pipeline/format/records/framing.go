package records

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"math"

	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file finds the schema id of a record: in one of its headers, or before its body. With the id, headers
// may say which message of a Protobuf schema the body is.

// Framing splits the values of one topic, or its keys. It belongs to one goroutine.
type Framing struct {
	registry *registry.Client
	subject  string
	headers  idHeaders
	asked    bool // the registry was asked for the id 0
	wide     bool // it has no such id, so four bytes of 0 begin an id of 8 bytes
}

// idHeaders are the names of the headers that serializers write.
type idHeaders struct{ confluent, global, content, encoding, message string }

// NewFraming makes the framing of a topic's values.
func NewFraming(r *registry.Client, topic string) *Framing { return newFraming(r, topic, "value") }

// newFraming makes the framing of a part of a topic's records: value or key.
func newFraming(r *registry.Client, topic, part string) *Framing {
	apicurio, message := "apicurio."+part, "apicurio.protobuf.type"
	if part == "key" {
		message += ".key"
	}
	return &Framing{registry: r, subject: topic + "-" + part, headers: idHeaders{
		"__" + part + "_schema_id", apicurio + ".globalId", apicurio + ".contentId", apicurio + ".encoding", message,
	}}
}

// FrameError says why a record has no schema id. Any other error of Split is the registry's.
type FrameError string

func (e FrameError) Error() string { return string(e) }

// Split returns the id of the writer schema of data, and its body. A header comes first, since a
// body without an id can begin with any bytes.
func (f *Framing) Split(ctx context.Context, data []byte, headers []kgo.RecordHeader) (registry.ID, []byte, error) {
	if len(headers) > 0 && len(data) <= format.MaxValue {
		if id, found, err := f.headers.find(headers, data); found {
			return id, data, err
		}
	}
	n, body, err := format.Header(data)
	switch {
	case err != nil:
		return registry.ID{}, nil, unframed(err, headers)
	case n == 0:
		return f.splitWide(ctx, body)
	}
	return registry.ID{Number: n}, body, nil
}

// InHeaders reports whether headers name the writer schema.
func (f *Framing) InHeaders(headers []kgo.RecordHeader) bool {
	_, found, _ := f.headers.find(headers, nil)
	return found
}

// splitWide splits what follows the id 0. Apicurio 2 writes global ids in 8 bytes, whose first half
// looks like that id.
func (f *Framing) splitWide(ctx context.Context, body []byte) (registry.ID, []byte, error) {
	if !f.asked && f.registry != nil {
		schema, err := f.registry.AwaitID(ctx, f.subject, registry.ID{}, 0)
		if err != nil && !isSchemaError(err) {
			return registry.ID{}, nil, err
		}
		f.asked, f.wide = true, schema == nil && err == nil
	}
	if n, ok := idNumber(body[:min(4, len(body))]); ok && f.wide && n > 0 {
		return registry.GlobalID(n), body[4:], nil
	}
	return registry.ID{}, body, nil
}

// find returns the id that headers hold for a body. If several hold one, the last one counts.
func (names *idHeaders) find(headers []kgo.RecordHeader, body []byte) (id registry.ID, found bool, err error) {
	var message []byte
	for _, h := range headers {
		switch h.Key {
		case names.confluent, names.global, names.content:
			id, err = names.read(h)
			found = true
		case names.message:
			message = h.Value
		case names.encoding:
			if string(h.Value) == "JSON" {
				return id, true, FrameError("header " + h.Key + " says that the record is JSON; write `format: json` in its source")
			}
		}
	}
	if found && len(message) > 0 && id.Message() == "" {
		id = withName(id, message, body)
	}
	return id, found, err
}

// withName adds the name of a message to an id, as Apicurio 2 needs it. Version 3 has it in the body too, or
// indexes in its place.
func withName(id registry.ID, name, body []byte) registry.ID {
	var room [64]byte
	if chosen := format.AppendMessageName(room[:0], name); format.BeginsMessage(body) && !bytes.HasPrefix(body, chosen) {
		return id.WithMessage(string(chosen))
	}
	return id
}

// read reads the id in a header. Confluent's header begins with 0 before an id, and with 1 before a
// GUID; the message indexes of Protobuf follow. Apicurio's content ids are those of Confluent's API.
func (names *idHeaders) read(h kgo.RecordHeader) (registry.ID, error) {
	v, indexes := h.Value, []byte(nil)
	switch {
	case h.Key == names.confluent && len(v) >= 17 && v[0] == 1:
		return registry.GUID([16]byte(v[1:])).WithMessage(string(v[17:])), nil
	case h.Key == names.confluent && len(v) >= format.HeaderSize && v[0] == 0:
		v, indexes = v[1:format.HeaderSize], v[format.HeaderSize:]
	}
	n, ok := idNumber(v)
	switch {
	case !ok:
		return registry.ID{}, FrameError(fmt.Sprintf("header %s does not contain a schema id: found 0x%.20x", h.Key, h.Value))
	case h.Key == names.global:
		return registry.GlobalID(n), nil
	}
	return registry.ID{Number: n}.WithMessage(string(indexes)), nil
}

// idNumber reads an id of 4 or 8 bytes.
func idNumber(b []byte) (n int32, ok bool) {
	if len(b) == 8 {
		b = bytes.TrimPrefix(b, []byte{0, 0, 0, 0})
	}
	if len(b) != 4 || binary.BigEndian.Uint32(b) > math.MaxInt32 {
		return 0, false
	}
	return int32(binary.BigEndian.Uint32(b)), true
}

// unframed returns why a record has no schema id. A header of another serializer says more than err.
func unframed(err error, headers []kgo.RecordHeader) error {
	for _, h := range headers {
		azure := h.Key == "content-type" && bytes.HasPrefix(h.Value, []byte("avro/binary+"))
		if azure || h.Key == "apicurio.value.artifactId" || h.Key == "value.schema.version.id" {
			return FrameError("the record names its schema in the header " + h.Key + ", which is not supported; " +
				"the producer has to write a Confluent or Apicurio schema id")
		}
	}
	return FrameError(err.Error())
}
