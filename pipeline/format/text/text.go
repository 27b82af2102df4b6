// Package text reads records that are plain text, such as the lines of a log. A record is one row, and its only field is
// the string value. Expressions take that string apart, so this package knows nothing about any kind of log.
//
// Body removes what writers put around the text, and decode.go stores it in the columns. A record with several lines is
// still one row, because a stack trace is one event. watch.go warns if those lines look like events of their own.
package text

import (
	"bytes"
	"encoding/json"
	"errors"
	"strconv"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/spec"
)

// Records implements format.Schemaless.
type Records struct {
	derives bool // the source has derived fields
}

// For implements format.Configurable.
func (Records) For(s spec.Source) format.Schemaless { return Records{derives: len(s.Derive) > 0} }

// Body implements format.Schemaless. It removes a byte order mark, and the line breaks and zero bytes at the end. Spaces
// stay, because they can be the empty cells of a line.
func (Records) Body(value []byte) ([]byte, error) {
	if len(value) > format.MaxValue {
		return nil, format.SizeError(len(value))
	}
	if bytes.HasPrefix(value, []byte("\xff\xfe")) || bytes.HasPrefix(value, []byte("\xfe\xff")) {
		return nil, errors.New("the value is encoded in UTF-16 or UTF-32, but plain text must be UTF-8")
	}
	if len(value) > 0 && value[0] == 0 {
		return nil, errors.New("the value begins with byte 0x00, like a record with a schema id, and is not plain text; " +
			"if the topic has Avro, remove the format setting from its source")
	}
	body := bytes.TrimPrefix(value, format.ByteOrderMark)
	for len(body) > 0 && isTerminator(body[len(body)-1]) {
		body = body[:len(body)-1]
	}
	if bytes.IndexByte(body, 0) >= 0 {
		return nil, errors.New("the value contains the byte 0x00, so it is binary data or UTF-16, and not plain text in UTF-8")
	}
	return format.EscapeInvalid(body, `\x`), nil
}

func isTerminator(c byte) bool { return c == '\n' || c == '\r' || c == 0 }

// Show implements format.Schemaless. A text that is a number is shown as one, since operations aggregate it.
func (Records) Show(body []byte) [][]byte {
	object := []byte(`{"` + format.BareField + `":`)
	v := scalarIn(body)
	switch {
	case v.Class == format.ClassText || v.Class == format.ClassNull:
		object = stream.AppendJSONString(object, body)
	case json.Valid(body):
		object = append(object, bytes.TrimSpace(body)...)
	case v.Class == format.ClassInteger: // JSON does not allow +21 or 007.
		object = strconv.AppendInt(object, v.Integer, 10)
	default:
		object = format.AppendJSONNumber(object, v.Number)
	}
	return [][]byte{append(object, '}')}
}

// Recognize reports whether a value is readable text that is not meant to be JSON. A number is both.
func Recognize(value []byte) bool {
	body := bytes.TrimSpace(bytes.TrimPrefix(value, format.ByteOrderMark))
	isNumber := scalarIn(body).Class != format.ClassText
	isJSON := bytes.HasPrefix(body, []byte("{")) || json.Valid(body) && !isNumber
	return !isJSON && format.IsReadable(value)
}

// Writers makes the writer of plain text. It takes a string of JSON, or a number as it is written.
func Writers(format.Writing) ([]format.Writer, error) {
	return []format.Writer{{Append: appendRecord}}, nil
}

func appendRecord(dst, data []byte) ([]byte, error) {
	var text string
	if json.Unmarshal(data, &text) == nil {
		return append(dst, text...), nil
	}
	if format.BeginsJSON(data, 0) {
		return nil, errors.New("found an object or an array, but the source has `format: text` and expects a string, " +
			`such as "GET /index.html 200"`)
	}
	return append(dst, data...), nil
}
