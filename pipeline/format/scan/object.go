package scan

import "bytes"

// This file reads objects and remembers their members.

// member is the text before a value in an object, and what to read of that value.
type member struct {
	text    string
	head    head // of text
	first   bool // it begins the object
	want    *want
	skipped *want  // remembers the members of an object from which nothing is read, or is nil
	same    string // the last text of an object or array from which nothing is read
	changed int    // how often that text has changed since it was last the same
}

// object reads the object that begins here.
func (s *Scanner) object(w *want, depth int) {
	next := 0 // of the shape
	for first := true; s.err == nil; first = false {
		if n := s.predicted(w.shape[next:], first); n > 0 {
			next, first = next+n, false
		}
		if !first && s.at < len(s.b) && s.b[s.at] == '}' {
			s.at++
			return
		}
		if i := w.recall(s.b[s.at:], next, first); i >= 0 {
			next = i + 1
			s.member(&w.shape[i], depth)
			continue
		}
		from := s.at
		if first && s.take('{') && s.take('}') || !first && s.take('}') {
			return
		}
		inner := s.key(w, first)
		if s.next(); s.err == nil && w != nothing && s.keep(s.at-from, len(w.shape) < maxShape) {
			w.shape = append(w.shape, member{})
			copy(w.shape[next+1:], w.shape[next:])
			w.shape[next] = member{text: string(s.b[from:s.at]), head: headOf(s.b[from:s.at]), first: first, want: inner}
			next++
		}
		s.value(inner, depth)
	}
}

// begins reports whether b begins with the member, and goes on after it.
func (m *member) begins(b []byte, first bool) bool {
	return m.first == first && len(b) > len(m.text) && string(b[:len(m.text)]) == m.text
}

// recall finds the member that b begins with among the next remembered ones; -1: none.
func (w *want) recall(b []byte, next int, first bool) int {
	for i := next; i < min(len(w.shape), next+ahead); i++ {
		if w.shape[i].begins(b, first) {
			return i
		}
	}
	return -1
}

// member reads the value of a remembered member. An object from which nothing is
// read is often the same in each record, such as the schema that Kafka Connect
// writes. Then one comparison is enough.
func (s *Scanner) member(m *member, depth int) {
	s.at += len(m.text)
	from := s.at
	rest := s.b[from:]
	if m.same != "" && len(rest) > len(m.same) && string(rest[:len(m.same)]) == m.same {
		s.at += len(m.same)
		m.changed = 0
		return
	}
	if m.want == nothing && rest[0] == '{' {
		s.value(s.skippedWant(m), depth)
	} else {
		s.value(m.want, depth)
	}
	if m.want == nothing && (rest[0] == '{' || rest[0] == '[') && m.changed < 8 && s.err == nil && s.keep(s.at-from, true) {
		m.same = string(s.b[from:s.at])
		m.changed++
	}
}

// skippedWant returns the want for an object from which nothing is read. Remembering its members makes it faster to
// skip, unless it has had very many, as an object does whose keys are ids. To leave room for the objects that are read,
// that also ends once half of the memory is used.
func (s *Scanner) skippedWant(m *member) *want {
	const wantBytes = 160 // about
	halfUsed := s.kept > maxKept/2
	hasTooMany := m.skipped != nil && len(m.skipped.shape) > maxSkipped
	if halfUsed || hasTooMany {
		return nothing
	}
	if m.skipped == nil {
		m.skipped = &want{at: nowhere, nest: true}
		s.kept += wantBytes
	}
	return m.skipped
}

// key reads a key and its colon, and returns what to read of the value.
func (s *Scanner) key(w *want, first bool) *want {
	if !first && !s.take(',') {
		s.fail("a comma or }")
	}
	if s.next() != '"' {
		s.fail("a key in quotes")
		return nothing
	}
	start, end, escaped := s.text()
	if !s.take(':') {
		s.fail("a colon")
		return nothing
	}
	key := s.b[start:end]
	if w == nothing {
		return nothing
	}
	if escaped {
		key = Unescape(nil, key)
	}
	if bytes.IndexByte(key, '.') >= 0 {
		return s.dotted(w, key)
	}
	return s.wantOf(w, key)
}

// wantOf returns what to read of a key of w.
func (s *Scanner) wantOf(w *want, key []byte) *want {
	if inner := w.fields[string(key)]; inner != nil {
		return inner
	}
	if w.asks {
		return s.other(w, key)
	}
	return nothing
}

// other returns what to read of a key of w that no path names: nothing, or what News needs.
func (s *Scanner) other(w *want, key []byte) *want {
	if inner := w.others[string(key)]; inner != nil {
		return inner
	}
	name, inner := string(key), &want{at: nowhere}
	if !s.askAbout(inner, w, name) {
		inner = nothing
	}
	s.remember(w, name, inner)
	return inner
}

// remember notes the want of a key of w that no path names, if there is room.
func (s *Scanner) remember(w *want, name string, inner *want) {
	if s.keep(len(w.prefix)+len(name), true) {
		if w.others == nil {
			w.others = map[string]*want{}
		}
		w.others[name] = inner
	}
}

// keep reports whether a text of n bytes may be remembered. room says whether its
// list has room.
func (s *Scanner) keep(n int, room bool) bool {
	const beside = 64 // bytes, about, that a remembered text takes in addition
	if s.kept+n+beside > maxKept || !room {
		s.full = true
		return false
	}
	s.kept += n + beside
	return true
}
