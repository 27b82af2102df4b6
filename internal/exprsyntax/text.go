package exprsyntax

import (
	"regexp"
	"strings"
)

// This file handles the two things that expr's parser would misread: comments and [*].

// Commented returns where a comment begins outside texts, or -1 if there is none.
// expr accepts // and /* */ comments, so it would silently ignore a part of the
// expression: mean(x) // 10 would not divide, and in a folded block everything
// after // would be lost.
func Commented(src string) int {
	for i := 0; i < len(src); i++ {
		switch {
		case strings.HasPrefix(src[i:], "//"), strings.HasPrefix(src[i:], "/*"):
			return i
		case strings.IndexByte("'\"`", src[i]) >= 0:
			i += quoted(src[i:])
		}
	}
	return -1
}

var starred = regexp.MustCompile(`^\[\s*\*\s*\]`)

// WithoutStars replaces the star of each [*] by a name, which expr's parser accepts. All offsets
// stay the same.
func WithoutStars(src string) string {
	plain := []byte(src)
	for i := 0; i < len(src); i++ {
		switch {
		case src[i] == '[' && starred.MatchString(src[i:]):
			plain[i+strings.IndexByte(src[i:], '*')] = '_'
		case strings.IndexByte("'\"`", src[i]) >= 0:
			i += quoted(src[i:])
		}
	}
	return string(plain)
}

// quoted returns the offset of the quote that ends the text at the start of src, or
// the length of src if the text has no end.
func quoted(src string) int {
	for i := 1; i < len(src); i++ {
		switch {
		case src[i] == src[0]:
			return i
		case src[i] == '\\' && src[0] != '`':
			i++
		}
	}
	return len(src)
}
