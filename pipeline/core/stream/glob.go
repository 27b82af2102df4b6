package stream

import (
	"path"
	"strings"
)

// GlobCharacters have a special meaning in a glob. A backslash escapes the character after it.
const GlobCharacters = `*?[\`

// IsGlob reports whether a name has to be matched, because it does not simply stand for itself.
func IsGlob(name string) bool { return strings.ContainsAny(name, GlobCharacters) }

// GlobMatches reports whether a glob matches a name. A malformed glob matches nothing.
func GlobMatches(glob, name string) bool {
	ok, _ := path.Match(glob, name)
	return ok
}
