package main

// This file finds the pairs of pipelines that may share a sink, without comparing each with each.

import (
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/spec"
)

// overlaps returns, for each plan, the earlier ones for which Plan.SharedSink may find a sink, in order.
//
// Two plans share a sink only if a pattern of one matches a topic or a pattern of the other, and its
// sink.topic leads to the other's sink. Either condition rules out most pairs, but not in every spec:
// many pipelines may have one source, or one sink.topic. So the one with fewer candidates is used.
func overlaps(plans []*planner.Plan) [][]int {
	bySource, bySink := literalIndex{}, literalIndex{}
	for i, p := range plans {
		for _, s := range p.Spec.Sources {
			for _, literal := range literalsOf(s) {
				bySource.add(literal, i)
			}
		}
		for _, template := range sinkTemplates(p) {
			bySink.add(longest(placeholder.Split(template, -1)), i)
		}
	}
	earlier := make([][]int, len(plans))
	for i, p := range plans {
		sources, sinks := bySource.within(namesOf(p)), bySink.within(append(knownSinks(p), sinkTemplates(p)...))
		if countAll(sinks) < countAll(sources) {
			sources = sinks
		}
		for _, j := range slices.Concat(sources...) {
			if i != j {
				earlier[max(i, j)] = append(earlier[max(i, j)], min(i, j))
			}
		}
	}
	for i := range earlier {
		slices.Sort(earlier[i])
		earlier[i] = slices.Compact(earlier[i])
	}
	return earlier
}

var (
	placeholder = regexp.MustCompile(`\{[^}]*\}`)
	wildcard    = regexp.MustCompile(`[*?]|\[[^\]]*\]`)
)

// namesOf returns the topics, globs and regular expressions of a plan's sources.
func namesOf(p *planner.Plan) (names []string) {
	for _, s := range p.Spec.Sources {
		if names = append(names, s.Topics...); s.Regex != "" {
			names = append(names, s.Regex)
		}
	}
	return names
}

// literalsOf returns strings one of which is in every topic or pattern that a source covers.
func literalsOf(s spec.Source) (literals []string) {
	for _, glob := range s.Topics {
		literals = append(literals, longest(wildcard.Split(glob, -1)))
	}
	re, err := syntax.Parse(s.Regex, syntax.Perl)
	if s.Regex == "" || err != nil {
		return literals
	}
	return append(literals, longest(required(re)), s.Regex)
}

// required returns strings that every match of re contains.
func required(re *syntax.Regexp) (literals []string) {
	switch {
	case re.Op == syntax.OpLiteral && re.Flags&syntax.FoldCase == 0:
		return []string{string(re.Rune)}
	case re.Op == syntax.OpConcat || re.Op == syntax.OpCapture:
		for _, sub := range re.Sub {
			literals = append(literals, required(sub)...)
		}
	}
	return literals
}

func longest(all []string) (most string) {
	for _, s := range all {
		if len(s) > len(most) {
			most = s
		}
	}
	return most
}

func countAll(lists [][]int) (n int) {
	for _, l := range lists {
		n += len(l)
	}
	return n
}

// literalIndex has plans by a string, and the strings by their length.
type literalIndex map[int]map[string][]int

func (x literalIndex) add(literal string, plan int) {
	if x[len(literal)] == nil {
		x[len(literal)] = map[string][]int{}
	}
	x[len(literal)][literal] = append(x[len(literal)][literal], plan)
}

// within returns the plans of each string that one of the names contains.
func (x literalIndex) within(names []string) (found [][]int) {
	all, seen := strings.Join(names, " "), map[string]bool{}
	for n, plans := range x {
		for at := 0; at+n <= len(all); at++ {
			if part := all[at : at+n]; plans[part] != nil && !seen[part] {
				seen[part], found = true, append(found, plans[part])
			}
		}
	}
	return found
}
