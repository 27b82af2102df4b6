package plainjson

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"

	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/scan"
)

// This file finds the JSON in a record's value, whatever its writer has put around it.

// Body returns the JSON text in a record's value. It removes what some writers
// put around the text: a byte order mark, the header of the wire format, which
// serializers of JSON Schema write, the bytes 0 that end a string in C, and the quotes
// and escapes of a text that was encoded twice.
func Body(value []byte) ([]byte, error) {
	switch {
	case len(value) > format.MaxValue:
		return nil, format.SizeError(len(value))
	case len(value) > 1 && value[0] == '{' && value[1] != 0 && value[len(value)-1] == '}':
		return value, nil
	case isWide(value):
		return nil, errors.New("the value is encoded in UTF-16 or UTF-32, but JSON must be UTF-8")
	case len(value) == 0 || value[0] != 0:
		return unwrapped(value), nil
	case format.BeginsJSON(value, format.HeaderSize):
		return unwrapped(value[format.HeaderSize:]), nil
	case format.BeginsJSON(value, format.WideSize) && binary.BigEndian.Uint32(value[1:]) == 0:
		return unwrapped(value[format.WideSize:]), nil
	}
	if err := format.PrimitiveError(value); err != nil {
		return nil, err
	}
	return nil, errors.New("the value begins with byte 0x00, like a record with a schema id, and is not plain JSON; " +
		"if the topic has Avro, remove the format setting from its source")
}

// unwrapped removes a byte order mark, and bytes 0 at the end. If the text is a string that holds
// objects, it returns what is in the string.
func unwrapped(text []byte) []byte {
	text = bytes.TrimPrefix(text, format.ByteOrderMark)
	if cut := bytes.TrimRight(text, whiteSpace+"\x00"); bytes.IndexByte(text[len(cut):], 0) >= 0 {
		text = cut
	}
	if quoted := trim(text); len(quoted) > 0 && quoted[0] == '"' && json.Valid(quoted) {
		if inner := unwrapped(scan.Unescape(nil, quoted[1:len(quoted)-1])); format.BeginsJSON(trim(inner), 0) {
			return inner
		}
	}
	return text
}

// wideBeginnings are the byte order marks of UTF-16, and the first characters of JSON in it. UTF-32
// begins like them, if it is little-endian.
var wideBeginnings = []string{"\xff\xfe", "\xfe\xff", "{\x00", "\x00{", "[\x00", "\x00[\x00"}

// isWide reports whether value is a text in UTF-16 or UTF-32.
func isWide(value []byte) bool {
	for _, first := range wideBeginnings {
		if bytes.HasPrefix(value, []byte(first)) {
			return true
		}
	}
	return false
}
