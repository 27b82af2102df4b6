package influx

import (
	"bytes"
	"strconv"

	"github.com/aggrun/aggrun/pipeline/format/scan"
	"github.com/influxdata/line-protocol/v2/lineprotocol"
)

// This file reads the lines that producers usually write, several times as fast as the library and
// without allocating. It gives up at anything else, such as an escape or an error, so it
// never has to say what is wrong.

// inName says which bytes a usual measurement, key or tag has.
var inName = func() (in [256]bool) {
	for c := range in {
		in[c] = c > ' ' && c != 0x7f && c != ',' && c != '=' && c != '\\'
	}
	return in
}()

// nameEnd returns where the name ends that begins at i, and the byte there. That is 0 if the name is
// empty, or the last thing in text.
func nameEnd(text []byte, i int) (end int, next byte) {
	for end = i; end < len(text); end++ {
		if !inName[text[end]] {
			if end > i {
				next = text[end]
			}
			break
		}
	}
	return end, next
}

// readUsual reads a line if it is a usual one.
func (l *line) readUsual(text []byte) bool {
	end, next := nameEnd(text, 0)
	if next == 0 || text[0] == '#' {
		return false
	}
	l.measurement, l.entries = text[:end], l.entries[:0]
	for next == ',' {
		var e *entry
		if e, end = l.addKey(text, end+1); e == nil {
			return false
		}
		from := end
		end, next = nameEnd(text, from)
		e.kind, e.text = lineprotocol.String, text[from:end:end]
	}
	l.tags = len(l.entries)
	return next == ' ' && l.readUsualFields(text, end+1)
}

// addKey adds an entry for the key that begins at i, and returns where its value begins. e is nil if
// there is no key, or nothing follows it.
func (l *line) addKey(text []byte, i int) (e *entry, value int) {
	end, next := nameEnd(text, i)
	if next != '=' || end+1 == len(text) {
		return nil, 0
	}
	l.entries = append(l.entries, entry{}) // set in place: to copy a new entry is slower
	e = &l.entries[len(l.entries)-1]
	e.key = text[i:end]
	return e, end + 1
}

// readUsualFields reads the rest of a line, from its first field on.
func (l *line) readUsualFields(text []byte, i int) bool {
	for {
		e, at := l.addKey(text, i)
		if e == nil {
			return false
		}
		switch i = e.readUsual(text, at); {
		case i == 0:
			return false
		case i == len(text):
			l.time, l.timed = 0, false
			return true
		case text[i] != ',':
			return text[i] == ' ' && l.readUsualTime(text, i+1)
		}
		i++
	}
}

// readUsualTime does not use ReadPlain, which gives up at numbers halfway between two doubles. Many whole
// milliseconds are, as ns.
func (l *line) readUsualTime(text []byte, i int) bool {
	l.time, l.timed = scan.ReadDigits(text[i:])
	return l.timed
}

// readUsual reads the value that begins at i, and returns where it ends, or 0.
func (e *entry) readUsual(text []byte, i int) (end int) {
	var v scan.Value
	switch end = v.ReadPlain(text, i); {
	case end == 0:
		return e.readOther(text, i)
	case end == len(text) || v.Kind != scan.Integer:
	case text[end] == 'i':
		e.kind, e.whole = lineprotocol.Int, v.Integer
		return end + 1
	case text[end] == 'u' && text[i] != '-':
		e.kind, e.whole = lineprotocol.Uint, v.Integer
		return end + 1
	}
	e.kind, e.number = lineprotocol.Float, v.Number
	return end
}

// readOther is readUsual for strings, booleans, and floats with an exponent or many digits.
func (e *entry) readOther(text []byte, i int) (end int) {
	switch rest := text[i:]; {
	case bytes.HasPrefix(rest, []byte("true")):
		e.kind, e.whole = lineprotocol.Bool, 1
		return i + len("true")
	case bytes.HasPrefix(rest, []byte("false")):
		e.kind = lineprotocol.Bool
		return i + len("false")
	case rest[0] == '"':
		if n := bytes.IndexByte(rest[1:], '"'); n >= 0 && bytes.IndexByte(rest[:n+1], '\\') < 0 {
			e.kind, e.text = lineprotocol.String, rest[1:n+1:n+1]
			return i + n + 2
		}
	case rest[0] == '-' || rest[0]-'0' < 10:
		n := len(rest) - len(bytes.TrimLeft(rest, "0123456789.eE+-"))
		if number, err := strconv.ParseFloat(string(rest[:n]), 64); err == nil {
			e.kind, e.number = lineprotocol.Float, number
			return i + n
		}
	}
	return 0
}
