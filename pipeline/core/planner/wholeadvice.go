package planner

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file advises the settings that take whole arrays and all booleans. What they cannot take is left to the names,
// ranges and derived fields of advice.go. With the default selection:
//
//	{"wave": [1, 2], "force": [3]}     fields: ["*", "*[:]"]
//	the same, with mean(wave[*])       fields: ["*", "force[:]"]
//	{"ok": true}                       booleans: true
//	{"legs": [{"load": 1}]}            fields: ["*", "legs[0:1].load"], from advice.go

// WhenAll is the sentence that follows advice with [:]. It has no full stop, because errors end without one.
const WhenAll = "If an array holds successive samples of one sensor, write [*] in place of [:] to aggregate its elements together"

// FlatArray returns the array that a leaf is an element of. ok is false if there is none, or if another array or a map is
// on the way, since globs enter neither.
func FlatArray(l stream.Leaf) (array stream.Leaf, ok bool) {
	last := len(l.Steps) - 1
	array = stream.Leaf{Steps: l.Steps[:last]}
	_, key := mapOf(array)
	return array, l.Steps[last].Array && !array.InArray() && key == ""
}

// adviseWhole adds what takes whole arrays and booleans, and returns the places that need something else.
func (c *Coverage) adviseWhole(a *additions, places []*place) (rest []*place) {
	globs := c.arrayGlobs(places)
	for _, at := range places {
		glob := c.arrayGlob(at)
		isBoolean := at.leaf.Kind == stream.LeafBoolean
		switch item := c.arrayItem(at); {
		case isBoolean && !c.source.Spec.Booleans && !at.leaf.Unreadable && c.globTakes(at.leaf):
			a.booleans = true
		case globs[glob] > 1 || globs[glob] == 1 && (item == "" || c.plain()): // A name would refuse [1, "N/A"].
			a.fields = appendNew(a.fields, glob)
			a.booleans = a.booleans || isBoolean && !c.source.Spec.Booleans
		case item != "" && len(a.fields) < maxItems && !a.names[c.source.result(at.leaf.First())]:
			a.fields = append(a.fields, item)
			a.names[c.source.result(at.leaf.First())] = true
		case at.taken && c.isTakenWhole(at.leaf): // A range or a derived field would not mend the results of the array.
		default:
			rest = append(rest, at)
		}
	}
	return rest
}

// isTakenWhole reports whether a glob selects the array of a leaf.
func (c *Coverage) isTakenWhole(l stream.Leaf) bool { return l.InArray() && c.globTakes(l) }

// excludesElements reports whether a leaf is in an array that a glob selects, and all positions of its range are excluded.
func (c *Coverage) excludesElements(l stream.Leaf) bool {
	if l.Open() || !c.isTakenWhole(l) {
		return false
	}
	array, _ := FlatArray(l)
	span := l.Steps[len(array.Steps)]
	isOutside := func(position int) bool { return position < span.From || position >= span.To }
	return len(slices.DeleteFunc(c.source.ExcludedElements(array.Name()), isOutside)) == span.To-span.From
}

// wholeArray returns the field that would stand for the array of a place, which has [*] only if a glob has chosen that.
// ok is false if the spec cannot have it.
func (c *Coverage) wholeArray(at *place) (f stream.Field, ok bool) {
	array, isFlat := FlatArray(at.leaf)
	if !isFlat || at.leaf.Unreadable || c.plan.seriesOperation() != "" {
		return f, false
	}
	way := stream.EachElement
	if c.plan.OpensArray(c.index, array.Name(), len(array.Steps) > 1, stream.AllElements) {
		way = stream.AllElements
	}
	f = c.source.arrayField(stream.Field{}, array.Name(), way)
	return f, !c.names[stream.OutputName("", f.Name)] && !c.plan.aggregatedAs(f.Name)
}

// arrayItem returns the item of fields that names the array of a place, or "" if that would make records bad.
func (c *Coverage) arrayItem(at *place) string {
	f, ok := c.wholeArray(at)
	if !ok || !nameable(at.leaf) || !c.listable(at) || c.harms(at) {
		return ""
	}
	if single := c.byName[f.ArrayPath()]; single != nil && single.kinds != 1<<stream.LeafNull {
		return ""
	}
	return f.Path
}

// arrayGlob returns the glob that would take all numbers of a place as an array, or "".
func (c *Coverage) arrayGlob(at *place) string {
	_, ok := c.wholeArray(at)
	if !ok || c.globTakes(at.leaf) || at.has(stream.LeafDecimal, stream.LeafMixed, stream.LeafQuoted, stream.LeafTime) {
		return ""
	}
	return c.plan.ArrayGlob(c.index, at.leaf)
}

// arrayGlobs counts the places that each glob would take. It leaves out a glob if the results of one of its arrays
// would have no name of their own.
func (c *Coverage) arrayGlobs(places []*place) map[string]int {
	globs := map[string]int{}
	names := map[string]bool{}
	for _, at := range places {
		if array, isFlat := FlatArray(at.leaf); isFlat {
			_, ok := c.wholeArray(at)
			name := c.source.result(array.Name())
			if !ok || names[name] {
				globs[c.plan.ArrayGlob(c.index, at.leaf)] = -len(places)
			}
			names[name] = true
			globs[c.arrayGlob(at)]++
		}
	}
	delete(globs, "")
	return globs
}

// ArrayGlob returns a glob with [:] that takes the array of a leaf, or "" if the spec cannot have one. It is made from the
// source's own glob for such a number, if there is one, so that it selects nothing which the user has left out.
func (p *Plan) ArrayGlob(source int, l stream.Leaf) string {
	array, isFlat := FlatArray(l)
	if !isFlat || p.seriesOperation() != "" || !stream.CanJoin(array.Name()) || p.Sources[source].readsOtherArray(l) {
		return ""
	}
	isInner := len(array.Steps) > 1
	for _, sel := range p.Sources[source].take {
		if sel.takesAt(array.Name(), isInner) {
			return sel.text + stream.Each
		}
	}
	if !isInner {
		return "*" + stream.Each
	}
	if glob := globOf(array); glob != "" {
		return glob + stream.Each
	}
	return ""
}

// readsOtherArray reports whether the spec reads elements of another array than that of a leaf, as in mean(wave[*]) or
// wave[0:4], or excludes only some. A glob with [:] would take that array too, and make its records bad if it is too long.
func (s *Source) readsOtherArray(l stream.Leaf) bool {
	isOther := func(path string) bool {
		return strings.HasSuffix(s.leafName(path), "[]") && s.leafName(path) != l.Name()
	}
	return slices.ContainsFunc(s.needs, func(n fieldReference) bool { return isOther(n.path) }) ||
		slices.ContainsFunc(s.take, func(sel selector) bool { return isOther(sel.text) }) ||
		slices.ContainsFunc(s.leave, func(sel selector) bool { return isOther(sel.text) })
}

// AdviseFields returns the advice to add some items to the fields of a source.
func (p *Plan) AdviseFields(source int, items []string) advice.Advice {
	return p.Spec.Advise(additions{source: p.Sources[source], fields: items}.edits()...)
}

// asWholeArrays rewrites the offers that are ranges of a flat array, such as wave[0:8], to take all of it.
func (p *Plan) asWholeArrays(offers []string) []string {
	offers = slices.Clone(offers)
	for i, offer := range offers {
		array, rest, _ := strings.Cut(offer, "[")
		if p.seriesOperation() == "" && halfOpen.MatchString("["+rest) {
			offers[i] = array + stream.Each
		}
	}
	return offers
}
