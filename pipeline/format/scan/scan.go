// Package scan extracts the values at a given set of paths from a stream of JSON records. It is the JSON parser behind
// package plainjson.
//
//	New(paths) -> Scanner.Scan(record) -> one Value for each path
//
// The scanner is fast because the records of a topic nearly always have the same keys in the same order. In every
// object that leads to a wanted value, it remembers the text before each value, such as `,"value1":` with any white
// space. In the next record, a single comparison with that text identifies the field. If the text differs, the scanner
// parses it as ordinary JSON and remembers it too.
//
// The syntax of the complete record is checked, except that strings need not be valid UTF-8. If a key occurs twice, its
// last value counts. NaN and the infinities are not valid JSON, but some programs write them anyway, so they are read
// as null.
package scan

import (
	"bytes"
	"fmt"
	"unicode/utf8"

	"github.com/aggrun/aggrun/internal/nonfinite"
)

// Value is what a record has at a path.
type Value struct {
	Kind       Kind
	Inner      bool    // of all but Missing: it is inside an object or array, so the record itself has no such key
	Escaped    bool    // of Text: it has escapes, which Unescape replaces
	Start, End int     // of Text, Integer, Long and Number: where it is in the record; of Nest: where it begins
	Integer    int64   // of Integer; 0 or 1 of Boolean; of Long: what Number loses of up to 64 bits
	Number     float64 // of Integer, Long and Number; NaN of all others
}

// Kind says what a Value is.
type Kind uint8

// The kinds. Missing stands for null, NaN, Infinity and a path that the record does not have.
const (
	Missing Kind = iota
	Integer      // a whole number that an int64 holds
	Long         // a whole number that no int64 holds
	Number       // any other number
	Boolean
	Text
	Nest // an object or an array
)

// The limits of a Scanner, for any record.
const (
	maxDepth   = 1000
	maxKept    = 1 << 20 // bytes
	maxShape   = 1024    // members of an object
	maxSkipped = 64      // members of an object from which nothing is read
	ahead      = 16      // remembered members to compare with the next one: a record may lack some
	renewal    = 4096    // records after which a full memory is emptied
)

// vectorSize is how many bytes the vector code reads at once (vector_amd64.go).
const vectorSize = 32

// Scanner reads records. It has a memory, so only one goroutine may use it.
type Scanner struct {
	root   want
	base   *want // the object where paths begin
	found  Value // what Base returns
	open   Open
	wider  Wider
	values []Value
	news   []string
	count  int64 // records
	kept   int   // bytes remembered
	full   bool  // something was not remembered because there was no room

	b   []byte
	at  int
	err error // the first; nothing is read after it
}

// Envelope says where paths begin in records that wrap others.
type Envelope struct {
	Within string       // the path of the object; "": the record itself
	Outer  map[int]bool // paths, by index, that begin at the record itself
	Absent map[int]bool // paths, by index, that are missing in every record
	Wider  Wider
}

// Wider says what News lists besides numbers.
type Wider struct {
	// Booleans says that a boolean counts as a number.
	Booleans bool
	// Array reports whether News lists the array at a path, with [*] after that path. It does so only if an element is
	// a number or null. The arguments are those of Open. nil: it lists none.
	Array func(path string, inner bool) bool
	// Quoted returns what News lists if a string at a path holds a number, or "". The arguments are those of Open. It may
	// be nil.
	Quoted func(path string, inner bool) string
}

// New makes the scanner of some paths, such as a, a.b and wave[3].x. A path also matches the key that is spelt like it, so
// a.b is found in {"a":{"b":1}} and in {"a.b":1}. open says which other numbers News lists, and is nil for none.
func (e Envelope) New(paths []string, open Open) *Scanner {
	s := &Scanner{root: want{at: nowhere, nest: true}, open: open, wider: e.Wider, values: make([]Value, len(paths))}
	s.base = s.root.trail(e.Within)
	s.base.nest, s.base.asks = true, open != nil
	for i, path := range paths {
		switch {
		case e.Absent[i]:
		case e.Outer[i]:
			s.root.lead(path, i)
		default:
			s.base.lead(path, i)
		}
	}
	for _, w := range s.base.fields {
		w.within()
	}
	s.ask(s.base)
	return s
}

// Open reports whether News lists the number at a path of keys, such as a or a.b, and whether
// the keys of an object there are asked about too. inner: the path leads into an object; otherwise
// it is one key, even if it has dots.
type Open func(path string, inner bool) (number, inside bool)

// ask asks about the keys of w that paths lead to.
func (s *Scanner) ask(w *want) {
	if !w.asks {
		return
	}
	for key, inner := range w.fields {
		s.askAbout(inner, w, key)
		s.ask(inner)
	}
}

// askAbout asks about a key of w. It returns false if nothing is read there for News.
func (s *Scanner) askAbout(inner, w *want, key string) bool {
	number, inside := s.open(w.prefix+key, w != s.base)
	if number {
		inner.news = w.prefix + key
	}
	array := s.wider.Array != nil && s.wider.Array(w.prefix+key, w != s.base)
	if array {
		inner.arrayNews = w.prefix + key + "[*]"
	}
	if s.wider.Quoted != nil {
		inner.quotedNews = s.wider.Quoted(w.prefix+key, w != s.base)
	}
	if inside {
		inner.asks, inner.nest, inner.prefix = true, true, w.prefix+key+"."
	}
	return number || array || inside || inner.quotedNews != ""
}

// Scan reads a record, which must be an object. The values are valid until the next
// call.
func (s *Scanner) Scan(record []byte) ([]Value, error) {
	s.b, s.at, s.err, s.news = record, 0, nil, s.news[:0]
	if s.count++; s.full && s.count%renewal == 0 {
		s.root.forget()
		s.kept, s.full = 0, false
	}
	for i := range s.values {
		s.values[i] = missing
	}
	if s.next() != '{' {
		s.fail("{, which begins an object")
	}
	s.value(&s.root, 0)
	if s.next(); s.at < len(s.b) {
		s.fail("the end of the record")
	}
	s.b = nil
	return s.values, s.err
}

// Base says what the last record has where paths begin: Nest if it is an object, Text with that text
// and Missing if it is null, there or on the way to it, and Number if it is anything else or absent.
func (s *Scanner) Base() Value { return s.found }

// News returns the open paths at which the last record has numbers, in the record's
// order.
func (s *Scanner) News() []string { return s.news }

// fail records what was expected at the current byte, and stops reading.
func (s *Scanner) fail(want string) {
	if s.err == nil {
		found := "the end"
		if s.at < len(s.b) {
			found = fmt.Sprintf("%q", s.b[s.at:s.at+1])
		}
		s.err = fmt.Errorf("invalid JSON at byte %d of %d: found %s, expected %s", s.at, len(s.b), found, want)
	}
	s.at = len(s.b)
}

// next skips white space and returns the byte that follows, 0 at the end.
func (s *Scanner) next() byte {
	for ; s.at < len(s.b); s.at++ {
		if c := s.b[s.at]; c > ' ' || c != ' ' && c != '\n' && c != '\r' && c != '\t' {
			return c
		}
	}
	return 0
}

// take skips c if it is the next byte after white space.
func (s *Scanner) take(c byte) bool {
	ok := s.next() == c && s.at < len(s.b)
	if ok {
		s.at++
	}
	return ok
}

// value reads the value that begins here, for w.
func (s *Scanner) value(w *want, depth int) {
	if w.nest {
		s.enter(w)
	}
	switch c := s.next(); {
	case c-'0' < 10 || c == '-':
		s.number(w)
	case c == '"':
		s.textValue(w)
	case c != '{' && c != '[':
		s.word(w)
	case depth == maxDepth:
		s.fail(fmt.Sprintf("at most %d nested values", maxDepth))
	default:
		if w.at != nowhere {
			s.values[w.at] = Value{Kind: Nest, Inner: w.inner, Start: s.at, End: s.at, Number: missing.Number}
		}
		if !w.nest && (c == '{' || w.arrayNews == "") {
			w = nothing
		}
		if w == s.base && c == '{' {
			s.found.Kind = Nest
		}
		if c == '{' {
			s.object(w, depth+1)
		} else {
			s.array(w, depth+1)
		}
	}
}

// textValue reads the text that begins here.
func (s *Scanner) textValue(w *want) {
	start, end, escaped := s.text()
	if w.at != nowhere {
		s.values[w.at].setText(start, end, escaped)
		s.values[w.at].Inner = w.inner
	}
	if w.leads {
		s.found.setText(start, end, escaped)
	}
	if w.quotedNews != "" && s.err == nil && holdsNumber(s.b[start:end], escaped) {
		s.news = append(s.news, w.quotedNews)
	}
}

// holdsNumber reports whether the text between the quotes of a string is a finite number.
func holdsNumber(text []byte, escaped bool) bool {
	if len(text) == 0 || text[0] > '9' && text[0] != '\\' && text[0] < utf8.RuneSelf {
		return false // Most strings begin with a letter.
	}
	if escaped {
		var room [64]byte
		text = Unescape(room[:0], text)
	}
	if !isDecimal(bytes.TrimSpace(text)) {
		return false
	}
	_, ok := ParseNumber(text) // The number may be too large for a double.
	return ok
}

// setText sets v to the text between two places of the record.
func (v *Value) setText(start, end int, escaped bool) {
	*v = missing
	v.Kind = Text
	v.Escaped = escaped
	v.Start = start
	v.End = end
}

// word reads null, true, false, NaN or Infinity.
func (s *Scanner) word(w *want) {
	end, v := nonfinite.WordEnd(s.b, s.at), missing
	switch text := s.b[s.at:end]; {
	case string(text) == "true":
		v.Kind, v.Integer = Boolean, 1
	case string(text) == "false":
		v.Kind = Boolean
	case string(text) == "null":
		if w.leads {
			s.found.Kind = Missing
		}
	case !nonfinite.IsWord(text):
		s.fail("a value")
		return
	}
	s.at = end
	if w.at != nowhere {
		v.Inner = w.inner && v.Kind == Boolean
		s.values[w.at] = v
	}
	if w.news != "" && v.Kind == Boolean && s.wider.Booleans {
		s.news = append(s.news, w.news)
	}
}

// array reads the array that begins here.
func (s *Scanner) array(w *want, depth int) {
	s.at++
	if s.take(']') {
		return
	}
	items := w.items
	mayBeNews := w.arrayNews != ""
	for i := 0; s.err == nil; i++ {
		if mayBeNews && s.beginsNumberOrNull() {
			s.news = append(s.news, w.arrayNews)
			mayBeNews = false
		}
		inner := nothing
		if len(items) > 0 && items[0].at == i {
			inner, items = items[0].want, items[1:]
		}
		s.value(inner, depth)
		if s.take(']') {
			return
		}
		if !s.take(',') {
			s.fail("a comma or ]")
		}
	}
}

// beginsNumberOrNull reports whether the next value is a number or is Missing, provided that it is valid.
func (s *Scanner) beginsNumberOrNull() bool {
	switch s.next() {
	case '"', '{', '[':
		return false
	case 't', 'f':
		return s.wider.Booleans
	}
	return true
}
