package format

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/aggrun/aggrun/internal/report/words"
	"google.golang.org/protobuf/encoding/protowire"
)

// MaxValue is the largest size of a record's value in bytes. Larger ones are
// refused.
const MaxValue = 1 << 20

// The sizes of the header before a body, with a schema id of 4 bytes and of 8.
const (
	HeaderSize = 5
	WideSize   = 9
)

// errPlainJSON is made only once, because readers of results get it for every result in JSON.
var errPlainJSON = errors.New("the value begins with {, but a record with a schema id begins with 0x00; " +
	"if the topic has plain JSON, write `format: json` in its source")

// Header splits a record's value in Confluent's wire format into the id of its
// writer schema and its Avro body, which shares the memory of value. A null value
// and one over MaxValue are errors.
func Header(value []byte) (id int32, body []byte, err error) {
	switch {
	case value == nil:
		return 0, nil, errors.New("the value is null")
	case len(value) > MaxValue:
		return 0, nil, SizeError(len(value))
	case len(value) < HeaderSize:
		return 0, nil, fmt.Errorf("the value has %s, so it is shorter than the %d-byte header with the schema id",
			words.Plural(len(value), "byte"), HeaderSize)
	case value[0] == '{':
		return 0, nil, errPlainJSON
	case value[0] != 0:
		return 0, nil, fmt.Errorf("the value begins with byte 0x%02x, but a record with a schema id begins with 0x00%s", value[0], otherFraming(value))
	}
	id = int32(binary.BigEndian.Uint32(value[1:]))
	if id < 0 {
		return 0, nil, fmt.Errorf("the value has the negative schema id %d", id)
	}
	return id, value[HeaderSize:], nil
}

// BodyOf is a faster Header for a value that probably has a certain id. ok is false if it has not, or
// if id is not positive.
func BodyOf(value []byte, id int32) (body []byte, ok bool) {
	if id <= 0 || len(value) < HeaderSize || len(value) > MaxValue || value[0] != 0 {
		return nil, false
	}
	return value[HeaderSize:], int32(binary.BigEndian.Uint32(value[1:])) == id
}

// AppendMessageName appends the name of a Protobuf message as Apicurio's serializers write it before the
// message: as field 1 of a message of its own, with the size of that first.
func AppendMessageName(dst, name []byte) []byte {
	field := append(binary.AppendUvarint([]byte{nameTag}, uint64(len(name))), name...)
	return append(binary.AppendUvarint(dst, uint64(len(field))), field...)
}

const nameTag = 0x0a

// CutMessageName splits a body that begins with what AppendMessageName writes.
func CutMessageName(body []byte) (name string, rest []byte, ok bool) {
	size, n := binary.Uvarint(body)
	if n <= 0 || size < 2 || size > uint64(len(body)-n) || body[n] != nameTag {
		return "", body, false
	}
	field, rest := body[n+1:n+int(size)], body[n+int(size):]
	if size, n = binary.Uvarint(field); n <= 0 || size != uint64(len(field)-n) {
		return "", body, false
	}
	return string(field[n:]), rest, true
}

// BeginsMessage reports whether a Protobuf message can begin here. A byte below 8 would be the tag of a field 0.
// It begins the indexes of a message that is at most three levels deep.
func BeginsMessage(rest []byte) bool { return len(rest) == 0 || rest[0] >= 8 }

// otherFramings are the beginnings of values that cannot be read.
var otherFramings = []struct{ prefix, name string }{
	{"\x03\x00", "the framing of AWS Glue's or Cloudera's registry"},
	{"\x03\x05", "the compressed framing of AWS Glue's registry"},
	{"\xc3\x01", "Avro's single-object encoding"},
	{"Obj\x01", "an Avro container file"},
	{"\x1f\x8b", "a gzip file"},
}

// otherFraming says what a value without a header seems to be, for a message.
func otherFraming(value []byte) string {
	for _, f := range otherFramings {
		if bytes.HasPrefix(value, []byte(f.prefix)) {
			return "; the value looks like " + f.name + ", which is not supported"
		}
	}
	if text := bytes.TrimSpace(bytes.TrimPrefix(value, ByteOrderMark)); BeginsJSON(text, 0) && !IsLogLine(text) {
		return "; if the topic has plain JSON, write `format: json` in its source"
	}
	if IsReadable(value) {
		return "; if the topic has plain text, write `format: text` in its source"
	}
	return ""
}

// IsReadable reports whether a value looks like text for people. It may have colours, a zero byte at the end as in C,
// ASCII's separators as in Linux's audit log, and a few letters in another encoding than UTF-8.
func IsReadable(value []byte) bool {
	const fewest = 10 // bytes for each one that is not UTF-8
	text := bytes.TrimRight(value, "\x00")
	// In binary formats, the bytes of the separators are lengths and tags.
	const separators = "\x1c\x1d\x1e\x1f"
	if i := bytes.IndexAny(text, separators); i == 0 || i > 0 && isProtobuf(value) {
		return false
	}
	invalid := 0
	for _, c := range string(text) {
		if c < ' ' && !strings.ContainsRune("\t\n\r\x1b"+separators, c) {
			return false
		}
		if c == utf8.RuneError {
			invalid++
		}
	}
	// Protobuf messages often begin with the byte of a line feed.
	return len(text) > 0 && text[0] != '\n' && invalid*fewest <= len(text)
}

func isProtobuf(value []byte) bool {
	for len(value) > 0 {
		_, _, n := protowire.ConsumeField(value)
		if n < 0 {
			return false
		}
		value = value[n:]
	}
	return true
}

// SizeError returns the error of a value that is larger than MaxValue.
func SizeError(length int) error {
	return fmt.Errorf("the value has %d bytes, which is over the limit of %d", length, MaxValue)
}

// AppendHeader appends the wire format's header for a body that is written with
// schema id.
func AppendHeader(dst []byte, id int32) []byte {
	return binary.BigEndian.AppendUint32(append(dst, 0), uint32(id))
}

// ByteOrderMark is what some writers put before a text in UTF-8.
var ByteOrderMark = []byte("\ufeff")

// BeginsJSON reports whether an object or an array begins at a byte of value, or a string with one.
func BeginsJSON(value []byte, at int) bool {
	if len(value) > at && value[at] == '"' {
		at++
	}
	return len(value) > at && (value[at] == '{' || value[at] == '[')
}

// IsLogLine reports whether a text that begins with a bracket is like "[INFO] started", and so is not meant to be JSON.
func IsLogLine(text []byte) bool {
	first, _, isClosed := bytes.Cut(text, []byte("]"))
	return isClosed && text[0] == '[' && !bytes.ContainsAny(first[1:], `{["`) && !json.Valid(text)
}
