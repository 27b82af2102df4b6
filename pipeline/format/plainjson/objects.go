package plainjson

import (
	"bytes"

	"github.com/aggrun/aggrun/pipeline/format"
)

// Objects returns the objects in a JSON text that holds several: the elements of an array, or JSON
// lines. Each may be encoded as a string. ok is false for any other text. If there are more than
// format.MaxRows, ok is false and more than format.MaxRows are returned. What is in the objects is not checked.
// They may share the memory of text.
func Objects(text []byte) (objects [][]byte, ok bool) {
	text = trim(text)
	if len(text) > 1 && text[0] == '[' && text[len(text)-1] == ']' {
		objects, ok = elementsOf(text[1 : len(text)-1])
	} else {
		objects, ok = linesOf(text)
	}
	for i, object := range objects {
		if ok && object[0] == '"' {
			objects[i] = trim(unwrapped(object))
		}
	}
	return objects, ok
}

// whiteSpace is that of JSON.
const whiteSpace = " \t\r\n"

func trim(text []byte) []byte { return bytes.Trim(text, whiteSpace) }

// linesOf cuts a text where an object ends, a line ends, and another object begins. In valid JSON that
// is only between two records: inside of one there is a comma, and texts have no line ends. A byte 0
// ends a line too. If the first line is a string, all are.
func linesOf(text []byte) (objects [][]byte, ok bool) {
	const between = whiteSpace + "\x00"
	from, opens, closes := 0, byte('{'), byte('}')
	if len(text) > 0 && text[0] == '"' {
		opens, closes = '"', '"'
	}
	for at := 0; len(objects) <= format.MaxRows; {
		n := bytes.IndexAny(text[at:], "\r\n\x00")
		if n < 0 {
			break
		}
		at += n + 1
		line := bytes.TrimRight(text[from:at], between)
		rest := bytes.TrimLeft(text[at:], between)
		at = len(text) - len(rest) // empty lines are looked at once
		if len(line) > 0 && line[len(line)-1] == closes && len(rest) > 0 && rest[0] == opens {
			objects = append(objects, line)
			from = at
		}
	}
	objects = append(objects, text[from:])
	return objects, len(objects) > 1 && len(objects) <= format.MaxRows
}

// elementsOf cuts what stands between the brackets of an array into its elements.
func elementsOf(text []byte) (objects [][]byte, ok bool) {
	text = trim(text)
	for len(text) > 0 && len(objects) <= format.MaxRows {
		end := objectEnd(text)
		if end == 0 {
			return nil, false
		}
		objects = append(objects, text[:end])
		rest := trim(text[end:])
		if len(rest) == 0 {
			return objects, len(objects) <= format.MaxRows
		}
		if text = trim(rest[1:]); rest[0] != ',' || len(text) == 0 {
			return nil, false
		}
	}
	return objects, len(objects) == 0
}

// objectEnd returns where the object ends with which text begins, or the string that holds one. It
// returns 0 if there is none.
func objectEnd(text []byte) int {
	if len(text) == 0 || text[0] == '[' || !format.BeginsJSON(text, 0) {
		return 0
	}
	return closing(text)
}

// closing returns where the object, array or string ends with which text begins, or 0 if it does not.
func closing(text []byte) int {
	depth, quoted := 0, false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\' && quoted:
			i++
		case c == '"':
			quoted = !quoted
		case quoted:
		case c == '{' || c == '[':
			depth++
		case c == '}' || c == ']':
			depth--
		}
		if depth == 0 && !quoted {
			return i + 1
		}
	}
	return 0
}
