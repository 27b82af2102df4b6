package spec

// This file maps each byte of a string value back to its position in the user's file, so that an error can point at the
// exact character. The two differ because a quoted string can have escapes, and a multi-line string has indentation.
// CUE has already decoded the string, so a trace walks through the literal byte by byte for as long as it yields the
// same text. If the literal yields another text, the value did not come from there.

import "strings"

// trace is the state of the walk through one literal.
type trace struct {
	src  string // the file, from the start of the line on which the literal begins
	text string // the string that the literal is expected to evaluate to
	from []int  // for each byte of text so far, the offset in src of the character that stands for it
	lost bool   // the literal has turned out not to evaluate to text
}

// follow follows the literal at src[at:] in a file of kind k. It returns the offset
// in src of each byte of text and, last, of its end. It returns nil if no single
// literal there means text.
func follow(k kind, src string, at int, text string) []int {
	t := &trace{src: src, text: text, from: make([]int, 0, len(text)+1)}
	if at < 0 || at > len(src) {
		return nil
	}
	literal := t.cue
	if k == yamlKind {
		literal = t.yaml
	}
	end := literal(at)
	if t.lost || len(t.from) != len(text) {
		return nil
	}
	return append(t.from, t.end(end))
}

// end returns where to show the end of the text, if the literal ends at offset at.
// This is after the last line with content, not before the next line.
func (t *trace) end(at int) int {
	if last := len(strings.TrimRight(t.text, "\n")); last < len(t.text) {
		return t.from[last]
	}
	return at
}

// put notes that the character at src[at] stands for s.
func (t *trace) put(s string, at int) {
	if t.lost = t.lost || !strings.HasPrefix(t.text[len(t.from):], s); t.lost {
		return
	}
	for range len(s) {
		t.from = append(t.from, at)
	}
}

// done reports whether the literal has given the whole text.
func (t *trace) done() bool { return len(t.from) == len(t.text) }

// rune puts the character at src[at] as it is, and returns the offset of the next.
func (t *trace) rune(at int) int {
	size := runeSize(t.src[at:])
	t.put(t.src[at:at+size], at)
	return at + size
}

// lose notes that the literal does not mean the text.
func (t *trace) lose() int {
	t.lost = true
	return 0
}
