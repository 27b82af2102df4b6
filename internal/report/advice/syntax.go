package advice

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"unicode"
)

// Syntax is the language of a spec file.
type Syntax int

// The syntaxes.
const (
	YAML Syntax = iota
	CUE
	JSON
)

// Entry writes a key and its value on one line.
func (s Syntax) Entry(key string, value any) string {
	if s != CUE || !cueLabel.MatchString(key) || keyword.MatchString(key) {
		key = s.Value(key)
	}
	return key + ": " + s.Value(value)
}

// Value writes a value on one line. In YAML it is also valid within brackets or braces.
func (s Syntax) Value(value any) string {
	var parts []string
	switch v := value.(type) {
	case string:
		return s.quoted(v)
	case []string:
		for _, text := range v {
			parts = append(parts, s.quoted(text))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	case mapping:
		for _, e := range v {
			parts = append(parts, s.Entry(e.Key, e.Value))
		}
		return "{" + strings.Join(parts, ", ") + "}"
	}
	return fmt.Sprint(value)
}

var (
	cueLabel = regexp.MustCompile(`^[A-Za-z]\w*$`) // one that begins with _ would be hidden
	yamlBare = regexp.MustCompile(`^([A-Za-z_$][\w.()/-]*|([\d.]+(ns|us|ms|s|m|h|d|mo|y))+)$`)
	keyword  = regexp.MustCompile(`^(?i:true|false|null)$`)
)

func (s Syntax) quoted(text string) string {
	switch {
	case s != YAML || strings.ContainsFunc(text, func(c rune) bool { return !unicode.IsPrint(c) }):
		var b strings.Builder
		e := json.NewEncoder(&b) // its strings mean the same in all three
		e.SetEscapeHTML(false)
		_ = e.Encode(text) // it cannot fail
		return strings.TrimSpace(b.String())
	case yamlBare.MatchString(text) && !keyword.MatchString(text):
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", "''") + "'"
}
