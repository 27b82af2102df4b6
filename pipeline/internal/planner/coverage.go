package planner

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/internal/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file finds the numbers that a user would expect to have operations, and that have none: those
// of some records and schemas, less those that decoders take, less those that the spec leaves out or
// uses otherwise. advice.go says what to write for them. No result depends on any of this.

// Coverage is what is known about the numbers of one source.
type Coverage struct {
	plan   *Plan
	index  int
	source *Source
	listed map[string]bool // the names, as of leaves, that fields lists
	uses   map[string]bool // those that the spec uses otherwise
	byName map[string]*place
	news   []*place        // that may have something to tell
	maps   map[string]bool // with entries that are known, by their names
	names  map[string]bool // of results, without the operation
	told   int             // how often there were omissions
}

// place is what records have had at one path.
type place struct {
	leaf  stream.Leaf // a number that is not taken; no steps: there was none
	taken bool        // some number there is aggregated
	words bool        // some string there holds no number
	told  Concern
}

// Concern says how much it matters that a number is not aggregated.
type Concern uint8

// The concerns, from the least.
const (
	noConcern Concern = iota
	Doubtful          // it may not be meant as a measurement: a boolean, a time, an id in a string
	Missing           // results do not have it
	Partial           // results have it, but only from some of the records
)

// Limits for producers that write ids as keys.
const (
	maxPlaces = 20_000
	maxTold   = 10 // after so many times, only what is partial is told
)

// NewCoverage makes the coverage of a source of which nothing is known yet.
func (p Opened) NewCoverage(source int) *Coverage {
	s := p.Sources[source]
	c := &Coverage{
		plan: p.Plan, index: source, source: s, byName: map[string]*place{},
		listed: map[string]bool{}, uses: map[string]bool{}, maps: map[string]bool{}, names: map[string]bool{},
	}
	for _, path := range p.Listed(source) {
		c.listed[s.leafName(path)], c.names[s.result(path)] = true, true
		for end := range path {
			c.maps[s.leafName(path[:end])] = c.maps[s.leafName(path[:end])] || path[end] == '.'
		}
	}
	for _, n := range s.needs { // a number that where compares is a measurement like any other
		if n.at != s.Spec.Path+".where" || n.form != stream.Number {
			c.uses[s.leafName(n.path)] = true
		}
	}
	for _, f := range s.fields {
		c.names[stream.OutputName("", f.Name)] = true
	}
	return c
}

// leafName returns the name of the leaf that a path of the spec leads to.
func (s *Source) leafName(path string) string {
	base := stream.Outer
	if s.Spec.Within != "" {
		base += s.Spec.Within + "."
	}
	return element.ReplaceAllString(strings.TrimPrefix(path, base), "[]")
}

// Add notes the leaves of a record or a schema. schema is nil for plain JSON.
func (c *Coverage) Add(leaves []stream.Leaf, schema Numbers) {
	takes := c.opens
	if schema != nil {
		takes = c.takenOf(schema)
	}
	for _, l := range leaves {
		taken := l.IsNumber() && takes(l)
		at := c.place(l, taken)
		switch {
		case at == nil:
		case !l.IsNumber():
			at.words = at.words || l.Kind == stream.LeafWord
		case taken && !at.taken:
			at.taken, c.names[c.source.result(l.First())] = true, true
			c.news = append(c.news, at)
		case taken:
		case at.leaf.Steps == nil || l.Kind < at.leaf.Kind:
			at.leaf, at.leaf.Steps = l, slices.Clone(l.Steps)
			c.news = append(c.news, at)
		default:
			at.leaf.Widen(l)
		}
	}
}

// place returns the place of a leaf, or nil if there are too many.
func (c *Coverage) place(l stream.Leaf, taken bool) *place {
	name := l.Name()
	if c.byName[name] == nil && (taken || len(c.byName) < maxPlaces) {
		c.byName[name] = &place{}
		if in, entry := mapOf(l); entry != "" && entry != stream.AnyKey {
			c.maps[in] = true
		}
	}
	return c.byName[name]
}

// mapOf returns the name of the first map on a leaf's way, and the key in it. Both are empty if
// there is none.
func mapOf(l stream.Leaf) (name, key string) {
	i := slices.IndexFunc(l.Steps, func(s stream.Step) bool { return s.Entry })
	if i < 0 {
		return "", ""
	}
	return stream.Leaf{Steps: l.Steps[:i]}.Name(), l.Steps[i].Key
}

// takenOf returns which leaves of a schema are aggregated. Whoever lists some elements of an array has
// chosen them, so all count as taken.
func (c *Coverage) takenOf(schema Numbers) func(stream.Leaf) bool {
	fields, _ := c.plan.Take(c.index, schema) // whoever reads records reports the error
	taken := map[string]bool{}
	for _, f := range fields {
		taken[c.source.leafName(f.Path)] = true
	}
	return func(l stream.Leaf) bool { return taken[l.Name()] || c.listed[l.Name()] }
}

// opens reports whether a leaf of plain JSON is aggregated. It asks what the decoder asks on its way.
func (c *Coverage) opens(l stream.Leaf) bool {
	if c.listed[l.Name()] {
		return true
	}
	if l.Kind != stream.LeafPlain || l.InArray() {
		return false
	}
	for n := 1; n < len(l.Steps); n++ {
		if _, inside := c.plan.Opens(c.index, stream.Leaf{Steps: l.Steps[:n]}.Name(), n > 1); !inside {
			return false
		}
	}
	number, _ := c.plan.Opens(c.index, l.Name(), len(l.Steps) > 1)
	return number
}

// Omission is some numbers that are not aggregated.
type Omission struct {
	Concern Concern
	Paths   []string
	Write   string // the settings of the source that aggregate them, in YAML; "": there are none
}

// News returns the numbers that are not aggregated and were not returned before, by concern, the
// gravest first. A number comes again only if its concern has grown.
func (c *Coverage) News() (all []Omission) {
	for i, places := range slices.Backward(c.untold()) {
		if len(places) > 0 && (c.told < maxTold || Concern(i) == Partial) {
			o := Omission{Concern: Concern(i), Write: c.advise(places).String()}
			for _, at := range places {
				o.Paths = append(o.Paths, at.leaf.Range())
			}
			all = append(all, o)
		}
	}
	c.told += min(len(all), 1)
	return all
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
	switch {
	case at.taken:
		return Partial
	case derived, s.excludesWithin(path), c.uses[l.Name()], c.plan.aggregated(s, path), key == stream.AnyKey && c.maps[in]:
		return noConcern
	}
	itself, reached := c.reach(l)
	switch bare := len(c.names) == 0; {
	case l.Kind == stream.LeafBoolean || l.Kind == stream.LeafTime:
		return concernIf(itself, Doubtful)
	case !reached && !bare:
		return noConcern
	case !bare && len(s.take) == 0 && l.Kind == stream.LeafQuoted, path == "time", path == "window_size":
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
// is in. A glob that ends at an array stands for its elements. A source without fields has the glob *.
func (c *Coverage) reach(l stream.Leaf) (itself, reached bool) {
	globs := c.source.take
	if len(globs) == 0 {
		globs = []selector{{text: "*", glob: true}}
	}
	var keys []string // a key with dots is one name
	for n, step := range l.Steps {
		if !step.Array {
			keys = append(keys, strings.ReplaceAll(step.Key, ".", "\x01"))
		}
		path, named := stream.Leaf{Steps: l.Steps[:n+1]}.First(), strings.Join(keys, ".")
		itself = slices.ContainsFunc(globs, func(sel selector) bool {
			if !sel.glob {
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
func (c *Coverage) plain() bool { return c.source.Spec.Format == spec.FormatJSON }
