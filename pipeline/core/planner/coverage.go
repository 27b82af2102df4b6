package planner

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file finds the numbers that a user would expect to have operations, and that have none: those
// of some records and schemas, less those that decoders take, less those that the spec leaves out or
// uses otherwise. omission.go chooses what to tell, and advice.go what to write.
// No result depends on any of this.

// Coverage is what is known about the numbers of one source.
type Coverage struct {
	plan   *Plan
	index  int
	source *Source
	listed map[string]bool // the names, as of leaves, that fields lists
	uses   map[string]bool // those that the spec uses otherwise
	labels []string        // the objects of which group_by takes all entries, each with a dot after it
	byName map[string]*place
	others int             // places that were not taken when they were added
	news   []*place        // that may have something to tell
	nests  map[string]bool // the names of objects, arrays and maps of which a member is known
	names  map[string]bool // of results, without the operation
	told   int             // how often there were omissions

	dropped     []stream.Leaf // strings and booleans that Dropped has not looked at yet
	toldDropped int           // how often Dropped has returned some

	// The last schema, and what is taken of it. To find that out costs as much as thousands of records.
	schema Numbers
	takes  func(stream.Leaf) bool
}

// place is what records have had at one path.
type place struct {
	leaf  stream.Leaf // a number that is not taken; no steps: there was none
	taken bool        // some number there is aggregated
	kinds uint16      // of all leaves there, a bit for each
	told  Concern

	maybeDropped bool // it has been in Coverage.dropped
}

// has reports whether a leaf of one of the kinds was there.
func (at *place) has(kinds ...stream.LeafKind) bool {
	return slices.ContainsFunc(kinds, func(k stream.LeafKind) bool { return at.kinds&(1<<k) != 0 })
}

// Limits for producers that write ids as keys.
const (
	maxPlaces = 20_000
	maxTold   = 10 // after so many times, only what is partial is told
)

// NewCoverage makes the coverage of a source of which nothing is known yet.
func (p *Plan) NewCoverage(source int) *Coverage {
	s := p.Sources[source]
	c := &Coverage{
		plan: p, index: source, source: s, byName: map[string]*place{},
		listed: map[string]bool{}, uses: map[string]bool{}, nests: map[string]bool{}, names: map[string]bool{},
	}
	for _, path := range p.Listed(source) {
		c.listed[s.leafName(path)], c.names[s.result(path)] = true, true
		for end := range path {
			if path[end] == '.' {
				c.nests[s.leafName(path[:end])] = true
			}
		}
	}
	for _, f := range p.ListedArrays(source) {
		c.listed[s.leafName(f.ColumnPath())] = true
		c.names[s.result(f.ArrayPath()+"[0]")] = true // as add notes an array
	}
	for _, n := range s.needs { // a number that where compares is a measurement like any other
		if n.at != s.Spec.Path+".where" || n.form == stream.Boolean || n.form == stream.Text {
			c.uses[s.leafName(n.path)] = true
		}
		if n.form == stream.Entries {
			c.labels = append(c.labels, s.leafName(n.path)+".")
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
	if path = strings.TrimPrefix(path, base); !strings.Contains(path, "[") {
		return path
	}
	return anyIndex.ReplaceAllString(path, "[]")
}

// Add notes the leaves of a record or a schema. schema is nil for plain JSON.
func (c *Coverage) Add(leaves []stream.Leaf, schema Numbers) {
	takes := c.opens
	if schema != nil {
		if schema != c.schema {
			c.schema, c.takes = schema, c.takenOf(schema)
		}
		takes = c.takes
	}
	for _, l := range leaves {
		if at := c.byName[l.Steps[0].Key]; at != nil && at.taken && len(l.Steps) == 1 && l.Kind == stream.LeafPlain {
			at.kinds |= 1 << l.Kind
			continue // most leaves are of this kind
		}
		if c.isAmongNumbers(l, leaves) {
			continue
		}
		if taken := l.IsNumber() && takes(l); taken || !c.excludesElements(l) {
			c.add(l, taken)
		}
	}
}

// isAmongNumbers reports whether a leaf is a numeric string in an array that is aggregated, and that has a real number in
// the same record. leaves are those of that record.
func (c *Coverage) isAmongNumbers(l stream.Leaf, leaves []stream.Leaf) bool {
	if l.Kind != stream.LeafQuoted || !l.InArray() || !c.plan.TakesQuoted(c.source) {
		return false
	}
	return slices.ContainsFunc(leaves, func(other stream.Leaf) bool {
		return other.Kind == stream.LeafPlain && other.Name() == l.Name() && c.opens(other)
	})
}

// countsBesideNumbers reports whether a leaf is a numeric string that is aggregated if its field has real numbers too.
func (c *Coverage) countsBesideNumbers(l stream.Leaf) bool {
	return l.Kind == stream.LeafQuoted && !l.InArray() && c.plan.TakesQuoted(c.source)
}

func (c *Coverage) add(l stream.Leaf, taken bool) {
	at := c.place(l, taken)
	if at == nil {
		return
	}
	if taken && c.countsBesideNumbers(at.leaf) {
		at.leaf = stream.Leaf{}
	}
	if at.taken && c.countsBesideNumbers(l) {
		at.kinds |= 1 << l.Kind
		return
	}
	if !taken {
		c.noteDropped(at, l)
	}
	switch at.kinds |= 1 << l.Kind; {
	case taken && !at.taken:
		at.taken, c.names[c.source.result(l.First())] = true, true
		c.news = append(c.news, at)
	case taken || !l.IsNumber():
	case at.leaf.Steps == nil || l.Kind < at.leaf.Kind:
		at.leaf, at.leaf.Steps = l, slices.Clone(l.Steps)
		c.news = append(c.news, at)
	default:
		at.leaf.Widen(l)
	}
}

// place returns the place of a leaf, or nil if there are too many.
func (c *Coverage) place(l stream.Leaf, taken bool) *place {
	name := l.Name()
	if c.byName[name] == nil && (taken || c.others < maxPlaces) {
		c.byName[name] = &place{}
		if !taken {
			c.others++
		}
		for n := 1; n < len(l.Steps) && l.Steps[n].Key != stream.AnyKey; n++ {
			c.nests[stream.Leaf{Steps: l.Steps[:n]}.Name()] = true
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
		taken[c.source.leafName(f.ColumnPath())] = true
	}
	return func(l stream.Leaf) bool { return taken[l.Name()] || c.listed[l.Name()] }
}

// opens reports whether a leaf of plain JSON is aggregated.
func (c *Coverage) opens(l stream.Leaf) bool {
	return c.listed[l.Name()] || l.IsPlain(c.source.Spec.Booleans) && c.globTakes(l)
}

// globTakes reports whether a glob or the default selection would take a plain number in the place of a leaf. It asks
// what the decoder of plain JSON asks on its way.
func (c *Coverage) globTakes(l stream.Leaf) bool {
	array, isElement := FlatArray(l)
	if _, key := mapOf(l); key != "" || l.InArray() && !isElement || !stream.CanJoin(l.Name()) {
		return false
	}
	if isElement {
		l = array
	}
	for n := 1; n < len(l.Steps); n++ {
		if _, inside := c.plan.Opens(c.index, stream.Leaf{Steps: l.Steps[:n]}.Name(), n > 1); !inside {
			return false
		}
	}
	isInner := len(l.Steps) > 1
	if isElement {
		return slices.ContainsFunc(stream.Elementwises, func(e stream.Elementwise) bool { return c.plan.OpensArray(c.index, l.Name(), isInner, e) })
	}
	number, _ := c.plan.Opens(c.index, l.Name(), isInner)
	return number
}
