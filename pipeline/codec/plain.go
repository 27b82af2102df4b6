package codec

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"

	"github.com/aggrun/aggrun/pipeline/codec/internal/scan"
)

// This file finds the JSON in a record's value, whatever its writer has put around it.

// byteOrderMark is what some writers put before a text in UTF-8.
var byteOrderMark = []byte("\ufeff")

// PlainBody returns the JSON text in a record's value. It removes what some writers
// put around the text: a byte order mark, the header of the wire format, which
// serializers of JSON Schema write, the bytes 0 that end a string in C, and the quotes
// and escapes of a text that was encoded twice.
func PlainBody(value []byte) ([]byte, error) {
	switch {
	case len(value) > MaxValue:
		return nil, errSize(value)
	case len(value) > 1 && value[0] == '{' && value[1] != 0 && value[len(value)-1] == '}':
		return value, nil
	case isWide(value):
		return nil, errors.New("the value is a text in UTF-16 or UTF-32: want UTF-8")
	case len(value) == 0 || value[0] != 0:
		return unwrapped(value), nil
	case beginsJSON(value, headerSize):
		return unwrapped(value[headerSize:]), nil
	case beginsJSON(value, wideSize) && binary.BigEndian.Uint32(value[1:]) == 0:
		return unwrapped(value[wideSize:]), nil
	}
	return nil, errors.New("value begins with byte 0x00, as a schema id's header does, not with {: if the topic has Avro, remove format from its source")
}

// unwrapped removes a byte order mark, and bytes 0 at the end. If the text is a string that holds
// objects, it returns what is in the string.
func unwrapped(text []byte) []byte {
	text = bytes.TrimPrefix(text, byteOrderMark)
	if cut := bytes.TrimRight(text, whiteSpace+"\x00"); bytes.IndexByte(text[len(cut):], 0) >= 0 {
		text = cut
	}
	if quoted := trim(text); len(quoted) > 0 && quoted[0] == '"' && json.Valid(quoted) {
		if inner := unwrapped(scan.Unescape(nil, quoted[1:len(quoted)-1])); beginsJSON(trim(inner), 0) {
			return inner
		}
	}
	return text
}

// beginsJSON reports whether an object or an array begins at a byte of value, or a string with one.
func beginsJSON(value []byte, at int) bool {
	if len(value) > at && value[at] == '"' {
		at++
	}
	return len(value) > at && (value[at] == '{' || value[at] == '[')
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

// StrictJSON returns a JSON text with null for each NaN and infinity that has no quotes. A JSONDecoder
// reads them as null, and encoding/json refuses them.
func StrictJSON(text []byte) []byte { return scan.Strict(text) }
