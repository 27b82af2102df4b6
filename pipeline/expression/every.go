package expression

import (
	"fmt"
	"regexp"
	"strings"
)

// This file reads [*], which stands for all elements of an array. To this package, wave[*] is a
// name like any other: the caller gives each element a row.

const every = "[*]"

var starred = regexp.MustCompile(`^\[\s*\*\s*\]`)

// withoutStars replaces the star of each [*] by a name, which expr's parser accepts. All offsets
// stay the same.
func withoutStars(src string) string {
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

// allElements returns the step [*] after a path, or what is wrong with it.
func (b *builder) allElements(path string) (step, wrong string) {
	switch {
	case strings.Contains(path, every):
		return "", fmt.Sprintf("a path can have [*] only once; select one element here, as in `%s[0]`", path)
	case b.place == inRecord, b.place == inResult:
		return "", fmt.Sprintf("[*] selects several values per record, so it can only be used inside an aggregate. "+
			"Write `mean(%s[*])` or `count_if(%[1]s[*] > 3)` under aggregates, or select one element here, as in `%[1]s[0]`", path)
	}
	return every, ""
}
