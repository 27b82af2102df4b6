package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file finds the elements of arrays that a range such as wave[0:4] or "*[0:8]" leaves out. No result depends on it.

// CutArray is an array of which only some elements are aggregated.
type CutArray struct {
	text  string // says how many elements are left out, and where
	whole string // the item of fields that would take all of them, or "" if the spec cannot have one
}

// HasElementGlobs reports whether a glob in the fields of a source selects elements of arrays.
func (p *Plan) HasElementGlobs(source int) bool {
	return slices.ContainsFunc(p.Sources[source].take, func(sel selector) bool { return sel.glob && element.MatchString(sel.text) })
}

// HasRanges reports whether the operations of a source apply to a range of elements, or to a glob with an index.
func (p *Plan) HasRanges(source int) bool {
	s := p.Sources[source]
	return len(p.Operations) > 0 && slices.ContainsFunc(s.take, s.isRange)
}

// isRange is false for a single element such as wave[3], because whoever names it has chosen it.
func (s *Source) isRange(sel selector) bool {
	return (sel.glob || sel.text != s.Spec.Fields[sel.item]) && element.MatchString(sel.text)
}

// CutArrays returns the arrays among the leaves of some records of which ranges take only some elements, the longest
// first. An excluded element does not count as left out. schema is nil for plain JSON.
func (p *Plan) CutArrays(source int, topic string, schema Numbers, leaves []stream.Leaf) (cuts []CutArray) {
	s := p.Sources[source]
	all := p.Listed(source)
	if schema != nil {
		all = append(all, p.Taken(source, schema)...)
	}
	for _, sel := range s.leave {
		all = append(all, sel.text)
	}
	chosen := map[string][]string{} // paths by the name of their leaf
	for _, path := range once(all) {
		chosen[s.leafName(path)] = append(chosen[s.leafName(path)], path)
	}
	longestFirst := func(a, b stream.Leaf) int { return cmp.Compare(lengthOf(b), lengthOf(a)) }
	for _, l := range slices.SortedStableFunc(slices.Values(leaves), longestFirst) {
		paths := chosen[l.Name()]
		if len(paths) == 0 || !l.IsNumber() || !l.InArray() || p.takesWhole(s, l) {
			continue
		}
		delete(chosen, l.Name())
		left := lengthOf(l) - len(slices.DeleteFunc(slices.Clone(paths), func(path string) bool { return !isWithin(path, arraysOf(l)) }))
		i := slices.IndexFunc(s.take, func(sel selector) bool {
			return s.isRange(sel) && (s.leafName(sel.text) == l.Name() || slices.ContainsFunc(paths, sel.matches))
		})
		if left <= 0 || i < 0 {
			continue
		}
		cut := CutArray{text: fmt.Sprintf("%d of %d in %s of topic %s", left, lengthOf(l), l.Name(), topic)}
		if _, isFlat := FlatArray(l); isFlat && p.seriesOperation() == "" && lengthOf(l) <= stream.MaxElements {
			cut.whole = lastIndex.ReplaceAllString(s.take[i].text, stream.Each)
		}
		cuts = append(cuts, cut)
	}
	return cuts
}

// CutNote returns the note about some arrays of a source. The advice keeps the ranges, since having, a later stage or a
// consumer may read their results.
func (p *Plan) CutNote(source int, cuts []CutArray) finding.Finding {
	const mostNamed = 5
	var texts, wholes []string
	for _, cut := range cuts {
		texts = append(texts, cut.text)
		if cut.whole != "" {
			wholes = append(wholes, cut.whole)
		}
	}
	remedy, args := "widen the range.", []any{words.List(texts, mostNamed)}
	if len(wholes) > 0 {
		remedy = "write %s, and remove the ranges whose results you no longer need. %s."
		args = append(args, p.AdviseFields(source, wholes), WhenAll)
	}
	f := finding.New(finding.NumbersNotAggregated, "Some arrays have more elements than fields selects, so the results leave out %s. "+
		"If you need these elements too, "+remedy, args...)
	f.Severity = finding.Note
	return f
}

// takesWhole reports whether [:] or [*] selects the array of a leaf.
func (p *Plan) takesWhole(s *Source, l stream.Leaf) bool {
	array, isFlat := FlatArray(l)
	return isFlat && slices.ContainsFunc(stream.Elementwises, func(e stream.Elementwise) bool {
		return s.listsArray(array.Name(), e) || p.globsTakeArray(s, array.Name(), len(array.Steps) > 1, e)
	})
}

func arraysOf(l stream.Leaf) []stream.Step {
	return slices.DeleteFunc(slices.Clone(l.Steps), func(step stream.Step) bool { return !step.Array })
}

// lengthOf returns how many elements a leaf stands for.
func lengthOf(l stream.Leaf) int {
	length := 1
	for _, array := range arraysOf(l) {
		length *= array.To - array.From
	}
	return length
}

// isWithin reports whether a record has the element at a path. arrays has its elements for each index in the path.
func isWithin(path string, arrays []stream.Step) bool {
	return slices.EqualFunc(element.FindAllString(path, -1), arrays, func(bracketed string, array stream.Step) bool {
		index, _ := strconv.Atoi(strings.Trim(bracketed, "[]")) // The pattern admits only digits.
		return array.From <= index && index < array.To
	})
}
