package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/arrayfield"
	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file says which numbers of a coverage to tell of, and how much each matters.

// Concern says how much it matters that a number is not aggregated.
type Concern uint8

// The concerns, from the least.
const (
	noConcern Concern = iota
	Doubtful          // it may not be meant as a measurement: a boolean, a time, an id in a string
	Missing           // results do not have it
	Partial           // results have it, but only from some of the records
)

// Omission is some numbers that are not aggregated.
type Omission struct {
	Concern Concern
	Paths   []string
	Write   advice.Advice // the settings that aggregate them, if there are any
	Within  string        // if some are in an array of objects: what within would be if each of these is a reading

	// AddsEach says whether the advice of an omission adds an item with [:] to fields.
	AddsEach bool
	// Renames is a sentence that says which results the advice of an omission renames, or "".
	Renames string
}

// News returns the numbers that are not aggregated and were not returned before, by concern, the
// gravest first. A number comes again only if its concern has grown.
func (c *Coverage) News() (all []Omission) {
	for i, places := range slices.Backward(c.untold()) {
		if len(places) > 0 && (c.told < maxTold || Concern(i) == Partial) {
			added := c.advise(places)
			o := Omission{Concern: Concern(i), Write: c.plan.Spec.Advise(added.edits()...)}
			o.AddsEach = arrayfield.Selects(added.fields, stream.Each)
			o.Renames = c.renaming(added)
			for _, at := range places {
				o.Paths = append(o.Paths, c.pathOf(at))
				o.Within = cmp.Or(o.Within, c.source.rowsAt(at.leaf))
			}
			all = append(all, o)
		}
	}
	c.told += min(len(all), 1)
	return all
}

// renaming says what becomes of the results of a field that a derived one replaces. It returns "" if there is none.
func (c *Coverage) renaming(a additions) string {
	if a.replaced[0] == "" {
		return ""
	}
	reach := ""
	if !c.source.oneTopic() {
		reach = " in all topics of the source"
	}
	naming, op := c.plan.Naming, c.plan.Operations[0].Name
	return fmt.Sprintf("That renames results such as %s to %s%s.", naming.Of(op, a.replaced[0]), naming.Of(op, a.replaced[1]), reach)
}

// pathOf names a place in a message. Users copy such names into fields, so an array that can be taken whole gets no range,
// and one that must not be listed is called wave[].
func (c *Coverage) pathOf(at *place) string {
	whole, _ := c.wholeArray(at)
	if whole.Path != "" && c.harms(at) {
		return at.leaf.Name()
	}
	return cmp.Or(whole.Path, at.leaf.Range())
}

// rowsAt returns the within under which the objects that hold a leaf are rows, if they are in an array.
func (s *Source) rowsAt(l stream.Leaf) string {
	if path := l.Within(); path != "" && l.InArray() && nameable(l) {
		return strings.TrimPrefix(s.Spec.Within+"."+path, ".")
	}
	return ""
}

// untold returns the places that have something to tell, by concern, and notes that they are told.
func (c *Coverage) untold() [][]*place {
	by := make([][]*place, Partial+1)
	for _, at := range c.news {
		if concern := c.concern(at); concern > at.told {
			by[concern], at.told = append(by[concern], at), concern
		}
	}
	c.news = nil
	return by
}

func (c *Coverage) concern(at *place) Concern {
	l, s := at.leaf, c.source
	if l.Steps == nil || len(c.plan.Operations) == 0 {
		return noConcern
	}
	path := l.First()
	_, derived := s.find(path)
	in, key := mapOf(l)
	isExcluded := s.excludesWithin(path) && !c.isTakenWhole(l) // Add has dealt with the elements of a whole array.
	switch {
	case at.taken:
		return Partial
	case derived, s.isLabel(l), isExcluded, c.uses[l.Name()], c.plan.aggregated(s, path), key == stream.AnyKey && c.nests[in]:
		return noConcern
	case slices.ContainsFunc(c.labels, func(object string) bool { return strings.HasPrefix(l.Name(), object) }):
		return noConcern
	}
	itself, reached := c.reach(l)
	switch bare := len(c.names) == 0; {
	case l.Kind == stream.LeafBoolean || l.Kind == stream.LeafTime:
		return concernIf(itself, Doubtful)
	case !reached && !bare:
		return noConcern
	case !bare && s.takesAll() && l.Kind == stream.LeafQuoted, path == "time", path == "window_size":
		return Doubtful
	}
	return Missing
}

func concernIf(holds bool, c Concern) Concern {
	if holds {
		return c
	}
	return noConcern
}

// reach reports whether a glob of fields matches a leaf itself, and whether one matches it or what it
// is in. A glob that ends at an array stands for its elements, and one with [:] or [*] matches only there. A source
// without fields has the glob *.
func (c *Coverage) reach(l stream.Leaf) (itself, reached bool) {
	globs := slices.Concat(c.source.take, c.source.arrays)
	if c.source.takesAll() {
		globs = []selector{{text: "*", glob: true}}
	}
	var keys []string // a key with dots is one name
	for n, step := range l.Steps {
		if !step.Array {
			keys = append(keys, strings.ReplaceAll(step.Key, ".", "\x01"))
		}
		path, named := stream.Leaf{Steps: l.Steps[:n+1]}.First(), strings.Join(keys, ".")
		itself = slices.ContainsFunc(globs, func(sel selector) bool {
			if !sel.glob || sel.elements != stream.NoElements && !step.Array {
				return false
			}
			byPath, _ := sel.reaches(path)
			byKeys, _ := sel.reaches(named)
			return byPath || byKeys || n == 0 && sel.matches(path)
		})
		reached = reached || itself
	}
	return itself, reached
}

// plain reports whether the source's records are plain JSON.
func (c *Coverage) plain() bool { return c.source.Spec.Format.Schemaless() }
