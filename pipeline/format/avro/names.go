package avro

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode"
)

// This file lets the parser take names that the standard does not allow. Java's Avro takes any letter in
// a name, and anything in namespaces and aliases, and so do we. The library's only switch for this is a
// variable of the whole program. So such characters are escaped on the way in, and restored on the way out.

// escapeMark begins an escaped character. Its number follows, and then _.
const escapeMark = "_aggrun"

var escaped = regexp.MustCompile(escapeMark + `[0-9]+_`)

// escape escapes a name. If it is the name of a type, its dots stay.
func escape(name string, ofType bool) string {
	var b strings.Builder
	for i, c := range name {
		first := i == 0 || ofType && name[i-1] == '.'
		switch {
		case c == '_' && !strings.HasPrefix(name[i:], escapeMark), c < 0x80 && unicode.IsLetter(c), '0' <= c && c <= '9' && !first, c == '.' && ofType:
			b.WriteRune(c)
		default:
			fmt.Fprintf(&b, "%s%d_", escapeMark, c)
		}
	}
	return b.String()
}

func unescape(text string) string {
	if !strings.Contains(text, escapeMark) {
		return text
	}
	return escaped.ReplaceAllStringFunc(text, func(one string) string {
		c, _ := strconv.ParseInt(one[len(escapeMark):len(one)-1], 10, 32) // escape wrote it
		return string(rune(c))
	})
}

func unescapeAll(names []string) (all []string) {
	for _, name := range names {
		all = append(all, unescape(name))
	}
	return all
}

// escapeType escapes the names in the JSON of a type, whose depth is checked.
func escapeType(v any) any {
	switch v := v.(type) {
	case string:
		return escape(v, true)
	case []any:
		for i := range v {
			v[i] = escapeType(v[i])
		}
	case map[string]any:
		escapeMembers(v, escapeType, "type", "items", "values", "name", "namespace", "aliases")
		escapeMembers(v, escapeName, "symbols", "default")
		fields, _ := v["fields"].([]any)
		for _, f := range fields {
			f, _ := f.(map[string]any)
			escapeMembers(f, escapeType, "type")
			escapeMembers(f, escapeName, "name", "aliases")
		}
	}
	return v
}

// escapeName escapes the name of a field or a symbol, or a list of them.
func escapeName(v any) any {
	switch v := v.(type) {
	case string:
		return escape(v, false)
	case []any:
		for i := range v {
			v[i] = escapeName(v[i])
		}
	}
	return v
}

func escapeMembers(object map[string]any, by func(any) any, keys ...string) {
	for _, key := range keys {
		if v, ok := object[key]; ok {
			object[key] = by(v)
		}
	}
}
