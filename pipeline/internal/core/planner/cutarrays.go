package planner

import (
	"slices"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file finds the elements of arrays that a glob such as "*[0:8]" leaves out. No result depends on it.

// CutArray is an array of which only some elements are aggregated.
type CutArray struct {
	Name         string // as of a leaf, such as force[]
	Length, Left int    // how many elements it has, and how many of them are left out
	CanBeWhole   bool   // [:] could take it
}

// HasElementGlobs reports whether a glob in the fields of a source selects elements of arrays.
func HasElementGlobs(p Opened, source int) bool {
	return slices.ContainsFunc(p.Sources[source].take, func(sel selector) bool { return sel.glob && element.MatchString(sel.text) })
}

// CutArrays returns the arrays among the leaves of a record of which globs take only some elements. Whoever lists
// elements by name has chosen them, so such arrays are not returned, and neither are those that [:] or [*] takes.
func CutArrays(p Opened, source int, schema Numbers, leaves []stream.Leaf) (cuts []CutArray) {
	s := p.Sources[source]
	taken := map[string][]string{} // paths by the name of their leaf
	for _, path := range p.Taken(source, schema) {
		name := s.leafName(path)
		taken[name] = append(taken[name], path)
	}
	for _, path := range p.Listed(source) {
		delete(taken, s.leafName(path))
	}
	fields, _ := p.Take(source, schema) // Whoever reads records reports the error.
	for _, f := range fields {
		if f.Elements != stream.NoElements {
			delete(taken, s.leafName(stream.ColumnPath(f)))
		}
	}
	for _, l := range leaves {
		paths := taken[l.Name()]
		if len(paths) == 0 || !l.IsNumber() {
			continue
		}
		arrays := slices.DeleteFunc(slices.Clone(l.Steps), func(step stream.Step) bool { return !step.Array })
		length := 1
		for _, array := range arrays {
			length *= array.To - array.From
		}
		left := length
		for _, path := range paths {
			if isWithin(path, arrays) {
				left--
			}
		}
		if left > 0 {
			cuts = append(cuts, CutArray{l.Name(), length, left, ArrayGlob(p, source, l) != ""})
		}
	}
	return cuts
}

// isWithin reports whether a record has the element at a path. arrays has its elements for each index in the path.
func isWithin(path string, arrays []stream.Step) bool {
	return slices.EqualFunc(element.FindAllString(path, -1), arrays, func(bracketed string, array stream.Step) bool {
		index, _ := strconv.Atoi(strings.Trim(bracketed, "[]")) // The pattern admits only digits.
		return array.From <= index && index < array.To
	})
}
