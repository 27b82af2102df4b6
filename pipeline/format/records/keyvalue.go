package records

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"maps"
	"unicode/utf8"
)

// This file finds the value that a key stands for. It is the same whichever serializer wrote it.

// decodedKey is a key without what its serializer has added.
type decodedKey struct {
	text   []byte // $key; nil: the key is null
	fields []byte // a JSON object with its fields; a single value is the field "value"
	single bool   // it is no record or object, and in no envelope
	binary bool   // it could not be decoded, and is no string
	advice string // if it is binary
}

// decodeKey decodes a key that is not empty.
func decodeKey(key []byte, f keyFrame) *decodedKey {
	if f.avro != nil {
		if v, err := f.avro.Value(f.body); err == nil {
			return keyOf(v)
		}
	}
	if f.framed {
		if v, ok := withoutSchema(f.body); ok {
			return keyOfJSON(v)
		}
	}
	text := bytes.TrimRight(key, "\x00")                            // as C ends a string
	if (len(key) == 4 || len(key) == 8) && 2*len(text) < len(key) { // rather a number
		text = key
	}
	if v, ok := parseJSON(text); ok && isQuotedOrObject(v) {
		return keyOfJSON(v)
	}
	if len(text) > 0 && isPrintable(text) {
		return keyOf(string(text))
	}
	undecoded := keyOf(key)
	undecoded.binary = true
	return undecoded
}

// withoutSchema decodes a body that shows what it is: JSON, or an Avro string, which may be nullable.
// A quote is also the length of an Avro string of 17 bytes, and a digit that of a longer one.
func withoutSchema(body []byte) (v any, ok bool) {
	v, ok = parseJSON(body)
	if ok && isQuotedOrObject(v) {
		return v, true
	}
	for _, b := range [][]byte{body, bytes.TrimPrefix(body, []byte{2})} {
		if size, n := binary.Varint(b); n > 0 && size == int64(len(b)-n) && isPrintable(b[n:]) {
			return b[n:], true
		}
	}
	return v, ok
}

// keyOfJSON removes the envelope of Connect's JsonConverter, and the quotes around a key that was
// encoded twice. The envelope's payload stays a field, since specs name it.
func keyOfJSON(v any) *decodedKey {
	v = decodedAgain(v)
	envelope, _ := v.(map[string]any)
	payload, hasPayload := envelope["payload"]
	schema, hasSchema := envelope["schema"]
	if _, described := schema.(map[string]any); len(envelope) != 2 || !hasPayload || !hasSchema || !described && schema != nil {
		return keyOf(v)
	}
	v = decodedAgain(payload)
	fields := maps.Clone(fieldsOf(v))
	fields["payload"] = payload
	return &decodedKey{text: textOf(v), fields: marshal(fields)}
}

// decodedAgain returns the object or the quoted string that v holds, if v is such a string.
func decodedAgain(v any) any {
	if text, ok := v.(string); ok {
		if inner, ok := parseJSON([]byte(text)); ok && isQuotedOrObject(inner) {
			return inner
		}
	}
	return v
}

func keyOf(v any) *decodedKey {
	text := textOf(v)
	if _, ok := v.(map[string]any); ok {
		return &decodedKey{text: text, fields: text}
	}
	if _, ok := v.([]byte); ok {
		v = string(text)
	}
	return &decodedKey{text: text, fields: marshal(fieldsOf(v)), single: true}
}

func fieldsOf(v any) map[string]any {
	if fields, ok := v.(map[string]any); ok {
		return fields
	}
	return map[string]any{"value": v}
}

// textOf returns a string as it is, bytes that are not UTF-8 in hexadecimal digits, and any other value
// as JSON.
func textOf(v any) []byte {
	switch v := v.(type) {
	case nil:
		return nil
	case string:
		return []byte(v)
	case []byte:
		return append([]byte{}, textOfBytes(v)...)
	}
	return marshal(v)
}

func textOfBytes(b []byte) []byte {
	if !utf8.Valid(b) {
		return hex.AppendEncode([]byte("0x"), b)
	}
	return b
}

// marshal writes JSON without white space, and the members of objects in the order of their names.
func marshal(v any) []byte {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	_ = e.Encode(v) // whatever was decoded can be encoded
	return bytes.TrimSuffix(b.Bytes(), []byte("\n"))
}

// parseJSON reads a JSON value. Its numbers keep their digits.
func parseJSON(text []byte) (v any, ok bool) {
	if text = bytes.TrimPrefix(text, []byte("\ufeff")); !utf8.Valid(text) || !json.Valid(text) {
		return nil, false
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	err := d.Decode(&v)
	return v, err == nil
}

func isQuotedOrObject(v any) bool {
	switch v.(type) {
	case string, map[string]any:
		return true
	}
	return false
}

// isPrintable reports whether text is UTF-8 without control characters, other than white space.
func isPrintable(text []byte) bool {
	return utf8.Valid(text) && !bytes.ContainsFunc(text, func(c rune) bool { return c < ' ' && c != '\t' && c != '\n' && c != '\r' })
}

// integerOf reads a key of 4 or 8 bytes, as Kafka's IntegerSerializer and LongSerializer write them.
func integerOf(key []byte) int64 {
	if len(key) == 4 {
		return int64(int32(binary.BigEndian.Uint32(key)))
	}
	return int64(binary.BigEndian.Uint64(key))
}
