package expression

import (
	"regexp/syntax"
	"slices"
)

// This file finds calls of extract whose author seems to expect the text of whichever group has matched. With the
// pattern "(.*)"|(\S+), a bare word matches, but the result is missing because the first group takes no part. Groups
// that only ever match together with the first one, as in (\d+(\.\d+)?)(ms|s), are harmless.

// IgnoresGroups reports whether the part is a call of extract whose pattern can match with a later group and without the
// first one.
func (p Part) IgnoresGroups() bool {
	if p.node.op != opCall || p.node.fn.name != "extract" {
		return false
	}
	pattern, err := syntax.Parse(p.node.pattern.String(), syntax.Perl)
	return err == nil && matchesLaterGroupAlone(pattern)
}

// matchesLaterGroupAlone reports whether a match can include some group, but not the first.
func matchesLaterGroupAlone(re *syntax.Regexp) bool {
	if needsFirstGroup(re) {
		return false
	}
	return re.Op == syntax.OpCapture || slices.ContainsFunc(re.Sub, matchesLaterGroupAlone)
}

// needsFirstGroup reports whether every match includes the first group. No other group can enclose that one.
func needsFirstGroup(re *syntax.Regexp) bool {
	switch re.Op {
	case syntax.OpCapture:
		return re.Cap == 1
	case syntax.OpConcat, syntax.OpPlus:
		return slices.ContainsFunc(re.Sub, needsFirstGroup)
	case syntax.OpRepeat:
		return re.Min > 0 && needsFirstGroup(re.Sub[0])
	}
	return false
}
