package initspec

// This file names places in records, as specs and expressions do.

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// step leads to a member of an object.
type step struct {
	key     string
	arrays  int  // how many arrays within one another it holds; the path goes on in their elements
	encoded bool // it holds an object as a string of JSON
}

// path leads from a row to a place in it.
type path []step

// name is unique for a place, and is the Name of its stream.Leaf.
func (p path) name() string { return p.join("[]") }

// String returns the path as within takes it: without its arrays.
func (p path) String() string { return p.join("") }

func (p path) join(array string) string {
	keys := make([]string, len(p))
	for i, s := range p {
		keys[i] = s.key + strings.Repeat(array, s.arrays)
	}
	return strings.Join(keys, ".")
}

// shared returns the number of steps with which both paths begin.
func (p path) shared(other path) (n int) {
	for n < min(len(p), len(other)) && p[n] == other[n] {
		n++
	}
	return n
}

func (p path) isBelow(outer path) bool { return len(p) > len(outer) && p.shared(outer) == len(outer) }

// needsWithin reports whether only within can lead along the path.
func (p path) needsWithin() bool {
	return slices.ContainsFunc(p, func(s step) bool { return s.arrays > 0 || s.encoded })
}

// nameable reports whether a spec can have the path without taking it for a glob or for a name of its own.
func (p path) nameable() bool {
	return !slices.ContainsFunc(p, func(s step) bool { return s.key == "" || s.key[0] == '$' || strings.ContainsAny(s.key, `*?[]\`) })
}

var identifier = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)

func (p path) plain() bool {
	return !slices.ContainsFunc(p, func(s step) bool { return !identifier.MatchString(s.key) })
}

// keywords are the words of expressions that cannot begin a path.
var keywords = strings.Fields("and or not in let if else nil null true false matches contains startsWith endsWith")

// expression returns how an expression names the place, in a source with within.
func (p path) expression(within path) string {
	inner := p[p.shared(within):]
	if p.isBelow(within) && inner[:1].plain() && !slices.Contains(keywords, inner[0].key) {
		return inner[0].key + inner[1:].members()
	}
	return strings.TrimSuffix(stream.Outer, ".") + p.members()
}

func (p path) members() (text string) {
	for i, s := range p {
		if p[i : i+1].plain() {
			text += "." + s.key
		} else {
			text += "[" + strconv.Quote(s.key) + "]"
		}
	}
	return text
}

// words splits the last key at other characters than letters, and where a capital follows a small letter.
func (p path) words() []string {
	var spaced []rune
	for _, r := range p[len(p)-1].key {
		if n := len(spaced); n > 0 && unicode.IsLower(spaced[n-1]) && unicode.IsUpper(r) {
			spaced = append(spaced, ' ')
		}
		spaced = append(spaced, r)
	}
	return strings.FieldsFunc(strings.ToLower(string(spaced)), func(r rune) bool { return !unicode.IsLetter(r) })
}

// says reports whether the words of the last key, with spaces between them, match a pattern.
func (p path) says(pattern *regexp.Regexp) bool {
	return pattern.MatchString(strings.Join(p.words(), " "))
}
