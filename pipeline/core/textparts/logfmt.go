package textparts

import (
	"bytes"
	"slices"
	"strings"
)

// IsKey reports whether s can be a key of logfmt.
func IsKey(s []byte) bool { return len(s) > 0 && !slices.ContainsFunc(s, endsKey) }

func endsKey(c byte) bool { return c == '=' || c == '"' || isSpace(c) }

// Logfmt returns the value of a key in a line such as
//
//	12:00:01 INFO "GET /?q=1" status=200 msg="job done"
//
// Many lines mix pairs with prose, so it skips quoted text and words that have no equals sign. If a key is repeated, its
// first value counts, because loggers write their own time and level before the pairs of the application.
func (m *Marks) Logfmt(line, key []byte) []byte {
	if len(key) == 0 {
		return nil
	}
	rest := skipSpaces(withoutBOM(line))
	for at := 0; len(rest) > 0; at++ {
		if rest[0] == '<' && key[0] != '<' { // A spec may have the priority in its key.
			rest = withoutPriority(rest)
		}
		if next, known := m.seek(line, at+1); known > at && !bytes.HasPrefix(rest, key) {
			rest = next
			continue
		}
		end := 0
		for end < len(rest) && !endsKey(rest[end]) {
			end++
		}
		name := rest[:end]
		isPair := startsWith(rest[end:], '=')
		if isPair {
			rest = rest[end+1:]
		}

		var value []byte
		isQuoted := startsWith(rest, '"')
		if isQuoted {
			value, rest = cutQuoted(rest)
		} else {
			value, rest = cutBare(rest)
		}
		rest = skipSpaces(rest)
		m.note(at+1, rest)
		if !isPair || string(name) != string(key) {
			continue
		}
		if isQuoted {
			return unescaped(value)
		}
		return value
	}
	return nil
}

// withoutPriority removes the priority that syslog puts directly before a message, as in <189>date=2025-12-01.
func withoutPriority(s []byte) []byte {
	digits, rest := cutDigits(s[1:])
	if len(digits) < 1 || len(digits) > 3 || !startsWith(rest, '>') {
		return s
	}
	return rest[1:]
}

// cutBare cuts s at the first space that is outside of quotes, so that said("a n=5") is one word. A quote opens a string
// only after punctuation, because that of 5" disk has no partner.
func cutBare(s []byte) (word, rest []byte) {
	end := 0
	for end < len(s) && !isSpace(s[end]) {
		end++
		if !startsWith(s[end:], '"') || strings.IndexByte("=:,([{", s[end-1]) < 0 {
			continue
		}
		inside, after := cutQuoted(s[end:])
		isAtEnd := len(after) == 0 || isSpace(after[0]) || strings.IndexByte(",)]}", after[0]) >= 0
		opensNextValue := !isAtEnd && bytes.HasSuffix(inside, []byte("=")) // as in url=/?q=" n=5 msg="ok"
		if inside != nil && !opensNextValue {
			end = len(s) - len(after)
		}
	}
	return s[:end], s[end:]
}
