package textparts

import (
	"bytes"
	"strings"
)

// JSON returns the value at a path: a string without its quotes and escapes, and anything else as it is written. The
// result is missing for null, and if any part of the text is not JSON.
//
// As in the decoder in format/scan, the last value of a repeated key counts, and the NaN and Infinity that Python
// writes are null. That decoder cannot be used here, because it has a memory, and expressions are shared.
func (m *Marks) JSON(text []byte, path Path) []byte {
	r := jsonReader{rest: withoutBOM(text), whole: text, marks: m}
	found := r.value(path, 0)
	if r.bad || len(skipSpaces(r.rest)) > 0 {
		return nil
	}
	if startsWith(found, '"') {
		return unescaped(found[1 : len(found)-1])
	}
	return found
}

// maxDepth bounds the nesting of objects and arrays, and with it the stack.
const maxDepth = 1000

// jsonReader takes values off the start of a text.
type jsonReader struct {
	rest []byte
	bad  bool // the text is not JSON; rest is then empty, which ends every loop

	whole []byte
	marks *Marks // of whole, at the end of each valid member of the outermost object
}

// require gives up on the text unless ok is true.
func (r *jsonReader) require(ok bool) {
	if !ok {
		r.bad = true
		r.rest = nil
	}
}

// take takes c, if it is next.
func (r *jsonReader) take(c byte) bool {
	if !startsWith(r.rest, c) {
		return false
	}
	r.rest = r.rest[1:]
	return true
}

// takeMark is take for punctuation, which may follow white space.
func (r *jsonReader) takeMark(c byte) bool {
	r.rest = skipSpaces(r.rest)
	return r.take(c)
}

func (r *jsonReader) takeWord(word string) (ok bool) {
	r.rest, ok = bytes.CutPrefix(r.rest, []byte(word))
	return ok
}

// value takes one value, and returns the JSON text that path leads to within it, or nil.
func (r *jsonReader) value(path Path, depth int) (found []byte) {
	r.require(depth <= maxDepth)
	r.rest = skipSpaces(r.rest)
	start := r.rest
	switch {
	case r.take('"'):
		r.text()
	case r.take('{'):
		found = r.object(path, depth+1)
	case r.take('['):
		found = r.array(path, depth+1)
	case r.takeWord("true"), r.takeWord("false"):
	case r.takeWord("null"), r.takeWord("NaN"), r.takeWord("Infinity"), r.takeWord("-Infinity"):
		return nil
	default:
		r.number()
	}
	if path == arrived {
		return start[:len(start)-len(r.rest)]
	}
	return found
}

// object is value for what follows an opening brace.
func (r *jsonReader) object(path Path, depth int) (found []byte) {
	if r.takeMark('}') {
		return nil
	}
	var foundUnder []byte
	for i := 0; i == 0 || r.takeMark(','); i++ {
		r.require(r.takeMark('"'))
		key := unescaped(r.text())
		r.require(r.takeMark(':'))
		inner := r.member(i, path.afterKey(key), depth)
		// A repeated key replaces the earlier value even if the path leads nowhere in the new one.
		if inner != nil || bytes.Equal(key, foundUnder) {
			found = inner
			foundUnder = key
		}
	}
	r.require(r.takeMark('}'))
	return found
}

// member is value for member i of an object. It jumps over one that is not needed, if an earlier search has checked it.
func (r *jsonReader) member(i int, path Path, depth int) (found []byte) {
	if depth > 1 {
		return r.value(path, depth)
	}
	if after, known := r.marks.seek(r.whole, i+1); known > i && path == elsewhere {
		r.rest = after
		return nil
	}
	found = r.value(path, depth)
	r.marks.note(i+1, r.rest)
	return found
}

// array is value for what follows an opening bracket.
func (r *jsonReader) array(path Path, depth int) (found []byte) {
	if r.takeMark(']') {
		return nil
	}
	wanted, inner := path.cutIndex()
	for i := 0; i == 0 || r.takeMark(','); i++ {
		if i == wanted {
			found = r.value(inner, depth)
		} else {
			r.value(elsewhere, depth)
		}
	}
	r.require(r.takeMark(']'))
	return found
}

// text takes what follows the opening quote of a string, and returns the content with its escapes.
func (r *jsonReader) text() []byte {
	s := r.rest
	for i := 0; i < len(s) && s[i] >= ' '; i++ {
		if s[i] == '"' {
			r.rest = s[i+1:]
			return s[:i]
		}
		if s[i] == '\\' {
			if !isJSONEscape(s[i:]) {
				break
			}
			i++
		}
	}
	r.require(false)
	return nil
}

// isJSONEscape reports whether the backslash at the start of s begins an escape that JSON has.
func isJSONEscape(s []byte) bool {
	_, isCodeUnit := codeUnit(s)
	return isCodeUnit || len(s) > 1 && strings.IndexByte(`"\/bfnrt`, s[1]) >= 0
}

func (r *jsonReader) number() {
	r.take('-')
	if !r.take('0') {
		r.digits()
	}
	if r.take('.') {
		r.digits()
	}
	if r.take('e') || r.take('E') {
		if !r.take('+') {
			r.take('-')
		}
		r.digits()
	}
}

func (r *jsonReader) digits() {
	digits, rest := cutDigits(r.rest)
	r.rest = rest
	r.require(len(digits) > 0)
}
