package spectest

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file reads and writes the $warnings of expected results. Like any field, they are compared only if a test states
// them, so the tests that were written before results had warnings still pass.

// warnings returns the codes that a test states, in the form in which codesOf returns those of a result.
func (p *parser) warnings(at place) []string {
	const want = "a list of warnings, such as [bad-records], or [] for none"
	stated := []string{}
	if !p.into(at, &stated, want) {
		return nil
	}
	known := stream.KnownWarnings.Codes()
	for _, code := range stated {
		if slices.Contains(known, code) {
			continue
		}
		hint := planner.DidYouMean(code, known)
		if hint == "" {
			hint = "; the warnings are " + strings.Join(known, ", ")
		}
		p.errs = append(p.errs, at.errorf("there is no warning %q%s", code, hint))
	}
	slices.Sort(stated)
	return slices.Compact(stated)
}

// codesOf returns the warnings of a result as a sorted list, which is empty rather than nil if there are none.
func codesOf(r *result) []string { return append([]string{}, r.Warnings...) }

// appendWarnings appends the warnings of a result as a further member of a JSON object, if it has any.
func (r *result) appendWarnings(dst []byte) []byte {
	if len(r.Warnings) == 0 {
		return dst
	}
	dst = append(dst, `,"`+results.WarningsName+`":`...)
	return append(dst, asJSON(r.Warnings)...)
}
