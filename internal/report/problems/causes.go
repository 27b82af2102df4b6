package problems

import "slices"

// This file lets the page and aggrun status explain a cause only once, however many sinks and pipelines it affects.

// OnePerCause returns the first example of a problem, and the first of each other cause that is known.
func (p Problem) OnePerCause() (distinct []Example) {
	for i, e := range p.Examples {
		isRepeat := slices.ContainsFunc(distinct, func(earlier Example) bool { return earlier.Cause == e.Cause })
		if i == 0 || e.Cause != "" && !isRepeat {
			distinct = append(distinct, e)
		}
	}
	return distinct
}

// Cause returns the cause that all examples of a problem have, or "" if they are not known to have the same one.
func (p Problem) Cause() string {
	cause := p.First().Cause
	if slices.ContainsFunc(p.Examples, func(e Example) bool { return e.Cause != cause }) {
		return ""
	}
	return cause
}
