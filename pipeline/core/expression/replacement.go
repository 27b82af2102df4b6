package expression

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// This file reads the replacement of replace_regex(s, regex, with). We do that ourselves, because Go's regexp package takes
// $1_x for the name of a group, and silently inserts nothing for a group that does not exist.

// piece is a part of a replacement: a text, and then what a group has captured.
type piece struct {
	text  string
	group int // -1: none
}

// withReplacement gives a call of replace_regex, which has its regular expression, the pieces of its replacement.
func (b *builder) withReplacement(n *node) *node {
	with := n.args[2]
	if with.op != opText {
		return b.fail(with.start, `replace_regex takes a constant replacement, as in replace_regex(path, "[0-9]+", ":id")`)
	}
	pieces, wrong := parseReplacement(with.text, n.pattern)
	if wrong != "" {
		return b.fail(with.start, "%s", wrong)
	}
	n.pieces = pieces
	return n
}

var (
	groupReference = regexp.MustCompile(`^\$(?:([0-9]+)|\{(\w+)\})`)
	// foreignEscape matches how SQL, sed, Python and Java write a group, the whole match or a dollar sign.
	foreignEscape = regexp.MustCompile(`\\(?:([0-9])|g<(\w+)>|(&)|\$)`)
)

// parseReplacement returns the pieces of a replacement, or what is wrong with it.
func parseReplacement(with string, pattern *regexp.Regexp) (pieces []piece, wrong string) {
	if found := foreignEscape.FindStringSubmatch(with); found != nil {
		return nil, fmt.Sprintf("%s has no special meaning in a replacement; write %s instead", found[0], ownEscape(found))
	}
	for {
		text, _, hasDollar := strings.Cut(with, "$")
		if !hasDollar {
			return append(pieces, piece{text, -1}), ""
		}
		with = with[len(text):]
		if after, isDoubled := strings.CutPrefix(with, "$$"); isDoubled {
			pieces = append(pieces, piece{text + "$", -1})
			with = after
			continue
		}
		found := groupReference.FindStringSubmatch(with)
		if found == nil {
			return nil, "a $ in a replacement must begin a group, as in $1 or ${name}. Write $0 for the whole match, " +
				"and $$ for a dollar sign"
		}
		group := groupNamed(found[1]+found[2], pattern)
		if group < 0 {
			return nil, noSuchGroup(found[0], found[1], pattern)
		}
		pieces = append(pieces, piece{text, group})
		with = with[len(found[0]):]
	}
}

// ownEscape returns what to write for a match of foreignEscape.
func ownEscape(found []string) string {
	switch {
	case found[1] != "":
		return "$" + found[1]
	case found[2] != "":
		return "${" + found[2] + "}"
	case found[3] != "":
		return "$0"
	}
	return "$$"
}

// groupNamed returns the group that has a number or a name, or -1.
func groupNamed(name string, pattern *regexp.Regexp) int {
	group, err := strconv.Atoi(name)
	if err != nil {
		return pattern.SubexpIndex(name)
	}
	if group > pattern.NumSubexp() {
		return -1
	}
	return group
}

// noSuchGroup explains a reference to a group that does not exist. digits are those that follow the $ without braces.
func noSuchGroup(reference, digits string, pattern *regexp.Regexp) string {
	wrong := fmt.Sprintf("the regular expression has no group %s", reference)
	switch {
	case pattern.NumSubexp() == 0:
		return wrong + ". Put parentheses around the part that you want to keep, or write $$ for a dollar sign"
	case len(digits) > 1 && groupNamed(digits[:1], pattern) >= 0:
		return fmt.Sprintf("%s. For group %s followed by digits, write ${%[2]s}%s", wrong, digits[:1], digits[1:])
	}
	return fmt.Sprintf("%s; its last group is $%d", wrong, pattern.NumSubexp())
}
