package textparts

import "slices"

// IsKey reports whether s can be a key of logfmt.
func IsKey(s []byte) bool { return len(s) > 0 && !slices.ContainsFunc(s, endsKey) }

func endsKey(c byte) bool { return c == '=' || c == '"' || isSpace(c) }

// Logfmt returns the value of a key in a line such as
//
//	12:00:01 INFO "GET /?q=1" status=200 msg="job done"
//
// Many lines mix pairs with prose, so it skips quoted text and words that have no equals sign. If a key is repeated, its
// first value counts, because loggers write their own time and level before the pairs of the application.
func Logfmt(line, key []byte) []byte {
	if len(key) == 0 {
		return nil
	}
	for rest := skipSpaces(withoutBOM(line)); len(rest) > 0; rest = skipSpaces(rest) {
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
			value, rest = cutAtSpace(rest)
		}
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
