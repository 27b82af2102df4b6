package expression

import (
	"regexp"

	"github.com/aggrun/aggrun/pipeline/core/regex"
)

// This file has the primitives that search with a regular expression.

// searcher is the memory of an evaluator for these primitives.
type searcher struct {
	regex.Matcher
	draft []byte // the result that replace_regex is putting together
	block []byte // holds finished results
}

// searching makes the primitive of a function that needs a searcher.
func searching[R cell](fn func(with *searcher, s []byte) R) *primitive {
	p := of1(func(s []byte) R { return fn(&searcher{}, s) })
	p.step = func(out int, in []int) func(*frame) {
		return func(f *frame) {
			results := registers[R](f)[out]
			for row, s := range f.texts[in[0]][:f.n] {
				results[row] = fn(&f.searcher, s)
			}
		}
	}
	return p
}

func matching(compiled *regexp.Regexp) *primitive {
	pattern := regex.New(compiled)
	return searching(func(with *searcher, s []byte) float64 {
		if s == nil {
			return nan
		}
		return truth(with.Matches(pattern, s))
	})
}

func extracting(call *node) *primitive {
	pattern := regex.New(call.pattern)
	group := min(call.pattern.NumSubexp(), 1)
	return searching(func(with *searcher, s []byte) []byte { return captured(s, with.Find(pattern, s), group) })
}

// captured returns the text of a group, or nil if there is no match or the group takes no part in it.
func captured(s []byte, match []int, group int) []byte {
	if match == nil || group < 0 || match[2*group] < 0 {
		return nil
	}
	return s[match[2*group]:match[2*group+1]]
}

func replacing(call *node) *primitive {
	pattern := regex.New(call.pattern)
	return searching(func(with *searcher, s []byte) []byte {
		out := with.draft[:0]
		done, isFound := 0, false
		with.Each(pattern, s, func(match []int) {
			out = append(out, s[done:match[0]]...)
			done, isFound = match[1], true
			for _, p := range call.pieces {
				if len(out) <= maxReplaced {
					out = append(out, p.text...)
					out = append(out, captured(s, match, p.group)...)
				}
			}
		})
		switch {
		case s == nil || !isFound:
			return s
		case len(out)+len(s)-done > maxReplaced:
			return nil
		}
		out = append(out, s[done:]...)
		if cap(out) <= maxBlock {
			with.draft = out
		}
		return with.keep(out)
	})
}

// maxBlock is the size to which the blocks of a searcher grow, in bytes.
const maxBlock = 4096

// keep returns a copy of s. Many copies share one allocation, which is never written over, because results travel with
// their batch while the evaluator goes on with the next one.
func (r *searcher) keep(s []byte) []byte {
	if len(s) > cap(r.block)-len(r.block) {
		r.block = make([]byte, 0, max(len(s), min(2*cap(r.block), maxBlock)))
	}
	from := len(r.block)
	r.block = append(r.block, s...)
	return present(r.block[from:len(r.block):len(r.block)])
}
