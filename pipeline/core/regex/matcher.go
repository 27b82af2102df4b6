package regex

import (
	"bytes"
	"regexp/syntax"
	"slices"
	"unicode/utf8"
)

// This file searches by backtracking. Take \d+x in "12y". At the 2, the choice between another digit and the x needs no
// second try, because the table of x does not allow a 2. At the y, neither way is allowed, and the search begins again at
// the 2. That leads to the same choice at the y, which is known to fail. Since no choice is tried twice at one position,
// no text can make a search slow.

// Matcher has the memory for searches, with any patterns. Its zero value is ready, and it must have one owner.
type Matcher struct {
	tried  []uint64 // for each position in the text, the choices that the search has reached there
	groups []int    // the start and end of the match and then of each group, or -1
}

// Matches reports whether the text contains a match.
func (m *Matcher) Matches(p *Pattern, text []byte) bool {
	if !p.takes(text) {
		return p.library.Match(text)
	}
	return m.Find(p, text) != nil
}

// Find returns the first match as regexp's FindSubmatchIndex does. It is valid until the next search.
func (m *Matcher) Find(p *Pattern, text []byte) []int {
	if !p.takes(text) {
		return p.library.FindSubmatchIndex(text)
	}
	m.begin(text)
	return m.search(p, text, 0)
}

// Each calls found with the matches of regexp's FindAllSubmatchIndex. A match is valid only during its call.
func (m *Matcher) Each(p *Pattern, text []byte, found func(match []int)) {
	if !p.takes(text) {
		for _, match := range p.library.FindAllSubmatchIndex(text, -1) {
			found(match)
		}
		return
	}
	m.begin(text)
	lastEnd := -1
	for match := m.search(p, text, 0); match != nil; {
		start, end := match[0], match[1]
		if end > lastEnd { // An empty match does not count right after another one.
			found(match)
		}
		lastEnd = end
		m.tried[end] = 0 // Some of these choices have led to the match. Those at later positions have all failed.
		if start == end {
			end = afterCharacter(text, end)
		}
		match = m.search(p, text, end)
	}
}

func (m *Matcher) begin(text []byte) {
	m.tried = slices.Grow(m.tried[:0], len(text)+1)[:len(text)+1]
	clear(m.tried)
}

// search returns the first match that begins at or after a position, or nil.
func (m *Matcher) search(p *Pattern, text []byte, from int) []int {
	m.groups = m.groups[:0]
	for range p.library.NumSubexp() + 1 {
		m.groups = append(m.groups, -1, -1)
	}
	last := len(text)
	if p.isAnchored {
		last = 0
	}
	for at := from; at <= last; at = afterCharacter(text, at) {
		if len(p.prefix) > 0 {
			skipped := bytes.Index(text[at:], p.prefix)
			if skipped < 0 {
				return nil
			}
			at += skipped
		}
		if p.start.allows[byteAt(text, at)] && m.run(p.start, text, at) {
			m.groups[0] = at
			return m.groups
		}
	}
	return nil
}

// run reports whether the program reaches a match from an instruction and a position. If not, the groups are unchanged.
func (m *Matcher) run(in *instruction, text []byte, at int) bool {
	for {
		c := byteAt(text, at)
		if !in.allows[c] {
			return false
		}
		switch in.Op {
		case syntax.InstRune, syntax.InstRune1, syntax.InstRuneAny, syntax.InstRuneAnyNotNL:
			if c < utf8.RuneSelf {
				at++
				break
			}
			character, size := utf8.DecodeRune(text[at:])
			if !in.MatchRune(character) {
				return false
			}
			at += size
		case syntax.InstAlt:
			if m.tried[at]&in.bit != 0 {
				return false
			}
			m.tried[at] |= in.bit
			if !in.other.allows[c] {
				break
			}
			if in.next.allows[c] && m.run(in.next, text, at) {
				return true
			}
			in = in.other
			continue
		case syntax.InstCapture:
			before := m.groups[in.Arg]
			m.groups[in.Arg] = at
			if m.run(in.next, text, at) {
				return true
			}
			m.groups[in.Arg] = before
			return false
		case syntax.InstEmptyWidth:
			if !in.MatchEmptyWidth(neighbour(text, at-1), neighbour(text, at)) {
				return false
			}
		case syntax.InstMatch:
			m.groups[1] = at
			return true
		}
		in = in.next
	}
}

func byteAt(text []byte, at int) int {
	if at < len(text) {
		return int(text[at])
	}
	return endOfText
}

// neighbour returns the byte at a position, or -1 outside the text. ^, $ and \b only tell characters of ASCII apart, so
// they need no more of the others.
func neighbour(text []byte, at int) rune {
	if at < 0 || at == len(text) {
		return -1
	}
	return rune(text[at])
}

// afterCharacter returns the position that follows at. After the end of the text, that is one beyond it.
func afterCharacter(text []byte, at int) int {
	_, size := utf8.DecodeRune(text[at:])
	return at + max(size, 1)
}
