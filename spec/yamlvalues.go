package spec

// This file finds the unquoted values of a YAML text as their author meant them. Unlike YAML, it lets no value end within
// brackets or quotes, so {a: f(x, y), b: z} has the values "f(x, y)" and "z". It knows only as much YAML as specs commonly
// use, which is enough because unquoted.go has the real parser confirm what it finds.

import (
	"regexp"
	"strings"
)

// yamlValue is an unquoted value, or one line of it.
type yamlValue struct {
	at     int // the byte offset in the file
	text   string
	inFlow bool // it is within { } or [ ]
}

// longestYAMLValue is the number of bytes after which the search for a closing bracket gives up. It keeps the time linear.
const longestYAMLValue = 2000

var (
	// yamlPrefix matches a comment, an anchor or a tag of YAML's own, any of which may come before a value.
	yamlPrefix = regexp.MustCompile(`^(#.*|(&|!!)[\w-]+|! +['"])`)
	yamlLabel  = regexp.MustCompile(`^(([\pL\pN_.$</-]+ *:)\s|("[^"\n]*" *:|'[^'\n]*' *:))`)
	// yamlNextEntry matches a comma that is followed by a key.
	yamlNextEntry = regexp.MustCompile(`^, *\w+: `)
	// yamlQuoted matches a string in quotes that is a whole value.
	yamlQuoted = regexp.MustCompile(`^("(?s:[^"\\]|\\.)*"|'(?:[^']|'')*')[ \t]*([,\]}#\r\n]|$)`)
)

type yamlScanner struct {
	text      string
	at        int  // the offset of the next byte
	depth     int  // the number of open { and [
	lineStart int  // the offset of the current line
	afterKey  bool // a value comes next, on the line of its key
	indent    int  // the column of the last key or dash, from 0
	inText    bool // lines that are indented further than indent continue an unquoted value
	values    []yamlValue
}

func scanYAMLValues(text string) []yamlValue {
	s := yamlScanner{text: text}
	for s.at < len(text) {
		s.at += s.next(text[s.at:])
	}
	return s.values
}

// next handles the token at the start of rest, and returns its length, which is at least 1.
func (s *yamlScanner) next(rest string) int {
	switch rest[0] {
	case ' ', '\t', '\r':
		return 1
	case '\n':
		s.lineStart = s.at + 1
		s.afterKey = false
		return 1
	}
	if prefix := yamlPrefix.FindString(rest); prefix != "" {
		if strings.HasPrefix(prefix, "! ") { // The tag is only this character, and the quote belongs to the value.
			return 1
		}
		return len(prefix)
	}
	if s.inText && s.at-s.lineStart > s.indent {
		return s.value(rest)
	}
	s.inText = false
	if n := s.keyOrDash(rest); n > 0 {
		s.indent = s.at - s.lineStart
		return n
	}
	s.afterKey = false
	if m := yamlQuoted.FindStringSubmatch(rest); m != nil {
		return len(m[1])
	}
	switch c := rest[0]; {
	case c == '|' || c == '>':
		return s.blockLength(rest)
	case c == '{' || c == '[' && s.isList(rest):
		s.depth++
	case c == '}' || c == ']':
		s.depth = max(s.depth-1, 0)
	case c != ',':
		return s.value(rest)
	}
	return 1
}

// keyOrDash returns the length of the key, or of the dash of a list item, at the start of rest. It is 0 if there is none.
func (s *yamlScanner) keyOrDash(rest string) int {
	if s.afterKey {
		return 0
	}
	if strings.HasPrefix(rest, "- ") && s.depth == 0 {
		return 1
	}
	m := yamlLabel.FindStringSubmatch(rest)
	if m == nil {
		return 0
	}
	s.afterKey = true
	return len(m[2]) + len(m[3])
}

// isList tells a list from an expression that begins with one, such as [1, 2][i] > 1.
func (s *yamlScanner) isList(rest string) bool {
	text := balancedValue(rest, s.depth > 0)
	return text == "" || strings.HasSuffix(text, "]")
}

// blockLength returns the length of a value that begins with | or >, without its last line break.
func (s *yamlScanner) blockLength(rest string) (n int) {
	for line := range strings.Lines(rest) {
		if n > 0 && strings.TrimSpace(line) != "" && indentOf(line) <= s.indent {
			return n - 1
		}
		n += len(line)
	}
	return n
}

// value notes the value at the start of rest, and returns its length. One with unmatched brackets or quotes is skipped.
func (s *yamlScanner) value(rest string) int {
	inFlow := s.depth > 0
	s.inText = !inFlow && s.at > s.lineStart // A line such as --- is no value.
	if text := balancedValue(rest, inFlow); text != "" {
		s.values = append(s.values, yamlValue{s.at, text, inFlow})
		return len(text)
	}
	ends := "\n"
	if inFlow {
		ends = ",]}\n"
	}
	if n := strings.IndexAny(rest, ends); n > 0 {
		return n
	}
	return len(rest)
}

// balancedValue returns the value at the start of rest, or "" if its brackets and quotes are not closed on its line.
func balancedValue(rest string, inFlow bool) string {
	line, _, _ := strings.Cut(rest[:min(len(rest), longestYAMLValue)], "\n")
	var quote byte // the quote that is open, or 0
	open := 0      // the number of open brackets
	for i := 0; i < len(line); i++ {
		c := line[i]
		startsComment := strings.HasPrefix(line[i:], " #") || strings.HasPrefix(line[i:], "\t#")
		endsValue := inFlow && (c == ',' || c == ']' || c == '}')
		switch {
		case inFlow && c == ',' && yamlNextEntry.MatchString(line[i:]):
			line = line[:i] // A bracket or quote that is still open is a mistake of its own.
		case quote != 0 && c == quote:
			quote = 0
		case quote != 0:
			if c == '\\' && quote != '`' {
				i++
			}
		case startsComment || open == 0 && endsValue:
			line = line[:i] // This ends the loop.
		case c == '"' || c == '\'' || c == '`':
			quote = c
		case c == '(' || c == '[':
			open++
		case c == ')' || c == ']':
			open--
		}
	}
	if quote != 0 || open != 0 || len(line) == longestYAMLValue {
		return ""
	}
	return strings.TrimRight(line, " \t\r")
}
