package problems

import "slices"

// This file lets the page and aggrun status explain a cause only once, however many sinks and pipelines it affects.
// These are functions and not methods, because Problem is a part of the public API.

// OnePerCause returns the first example of a problem, and the first of each other cause that is known.
func OnePerCause(p Problem) (distinct []Example) {
	for i, e := range p.Examples {
		isRepeat := slices.ContainsFunc(distinct, func(earlier Example) bool { return earlier.Cause == e.Cause })
		if i == 0 || e.Cause != "" && !isRepeat {
			distinct = append(distinct, e)
		}
	}
	return distinct
}

// CauseOf returns the cause that all examples of a problem have, or "" if they are not known to have the same one.
func CauseOf(p Problem) string {
	cause := p.First().Cause
	if slices.ContainsFunc(p.Examples, func(e Example) bool { return e.Cause != cause }) {
		return ""
	}
	return cause
}

// Explained has, for each cause that a text has explained, the pipeline under which it did.
type Explained map[string]string

// Describe returns the headline of a pipeline's problem and the lines below it, for a terminal. If its cause has already
// been explained, the headline only says where.
func (x Explained) Describe(pipeline string, p Problem) (headline string, lines []string) {
	cause := CauseOf(p)
	if earlier, isExplained := x[cause]; isExplained {
		return "The cause is the same as in pipeline " + earlier + ".", nil
	}
	if cause != "" {
		x[cause] = pipeline
	}
	for _, e := range OnePerCause(p) {
		lines = append(lines, e.Lines()...)
	}
	return p.Headline(), lines
}
