// Package regex matches regular expressions in short texts, such as the lines of a log, without allocating.
//
// Go's library parses and compiles the expression, and this package only runs that program. It finds the same matches and
// groups as package regexp, several times faster, because a table for each instruction says which bytes can come next.
// Like regexp, it takes time in proportion to the text. Large expressions and long texts are left to regexp.
package regex

import (
	"regexp"
	"regexp/syntax"
	"unicode/utf8"
)

// These limit the memory of the tables, and the depth to which a search recurses.
const (
	maxInstructions = 500
	maxChoices      = 64      // Each has a bit in Matcher.tried.
	maxText         = 2048    // bytes
	maxDepth        = 1 << 15 // calls of Matcher.run
)

// Pattern is a compiled regular expression. It is immutable, and may be shared.
type Pattern struct {
	library    *regexp.Regexp
	start      *instruction // nil if the expression is too large
	maxText    int          // the longest text on which a search stays within maxDepth
	prefix     []byte       // with which every match begins
	isAnchored bool         // a match can only begin at the start of the text
}

// instruction is a step of the program. A choice tries next first, and then other.
type instruction struct {
	syntax.Inst
	next, other *instruction
	bit         uint64 // of a choice, in Matcher.tried
	// allows is false for the bytes with which the text cannot go on here. If the instruction reads a character, it is
	// exact for ASCII.
	allows [endOfText + 1]bool
}

// endOfText stands for the byte after the last one.
const endOfText = 256

// New prepares an expression that regexp.Compile has returned.
func New(library *regexp.Regexp) *Pattern {
	p := &Pattern{library: library}
	tree, _ := syntax.Parse(library.String(), syntax.Perl) // Neither can fail, since regexp has done the same.
	program, _ := syntax.Compile(tree.Simplify())
	if len(program.Inst) > maxInstructions {
		return p
	}

	all := make([]instruction, len(program.Inst))
	choices, captures := 0, 0
	for i, in := range program.Inst {
		all[i] = instruction{Inst: in, next: &all[in.Out]}
		if in.Op == syntax.InstAlt {
			all[i].other = &all[in.Arg]
			all[i].bit = 1 << choices
			choices++
		}
		if in.Op == syntax.InstCapture {
			captures++
		}
	}
	if choices > maxChoices {
		return p
	}
	for i := range all {
		all[i].allowFirstBytesOf(&all[i], map[*instruction]bool{})
	}

	prefix, _ := program.Prefix()
	p.prefix = []byte(prefix)
	p.maxText = min(maxText, maxDepth/(choices+captures+1)) // Each of them can recurse at every byte.
	p.start = &all[program.Start]
	p.isAnchored = program.StartCond()&syntax.EmptyBeginText != 0
	return p
}

// allowFirstBytesOf allows every byte that the program may read first when it goes on with from. Conditions such as \b
// are assumed to hold, which can only allow too much.
func (in *instruction) allowFirstBytesOf(from *instruction, seen map[*instruction]bool) {
	if seen[from] {
		return
	}
	seen[from] = true
	switch from.Op {
	case syntax.InstFail:
	case syntax.InstMatch:
		for c := range in.allows {
			in.allows[c] = true
		}
	case syntax.InstAlt:
		in.allowFirstBytesOf(from.next, seen)
		in.allowFirstBytesOf(from.other, seen)
	case syntax.InstCapture, syntax.InstEmptyWidth, syntax.InstNop:
		in.allowFirstBytesOf(from.next, seen)
	default:
		for c := range endOfText {
			in.allows[c] = in.allows[c] || c >= utf8.RuneSelf || from.MatchRune(rune(c))
		}
	}
}

// takes reports whether a text is matched here, and not by the library.
func (p *Pattern) takes(text []byte) bool { return p.start != nil && len(text) <= p.maxText }
