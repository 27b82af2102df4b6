package format

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// MaxOffers limits what Offer returns.
const MaxOffers = 20

// Offer returns what to write in a spec's fields for numbers that a pattern reaches but
// does not take. These are numbers in a record (az.*), elements of an array (wave[0:8], where
// 8 is an example), entries of a map (load.KEY), and decimals. Times and booleans, which can be
// read as numbers too, are offered only if the pattern matches them themselves. The record's own type
// is not searched again inside it.
func (s *Schema) Offer(pattern string) (paths []string) {
	found, _ := s.matches(pattern) // a wrong pattern reaches nothing
	w := LeafFinder{budget: maxVisits}
	for _, m := range found {
		w.schema(m.Type, []stream.Step{{Key: m.path}}, []*Type{s.inner})
	}
	for _, l := range w.found.All {
		if path, ok := offer(l); ok && len(paths) < MaxOffers && !slices.Contains(paths, path) && s.reads(l) {
			paths = append(paths, path)
		}
	}
	return paths
}

// offer returns what to write for a leaf whose first step is what a pattern has matched.
func offer(l stream.Leaf) (path string, ok bool) {
	last := len(l.Steps) - 1
	switch {
	case l.Kind == stream.LeafBoolean || l.Kind == stream.LeafTime:
		return l.Range(), last == 0
	case l.Kind != stream.LeafPlain:
		return l.Range(), l.Kind == stream.LeafDecimal
	case last == 0:
		return "", false
	case l.Steps[last].Array || slices.ContainsFunc(l.Steps, func(s stream.Step) bool { return s.Entry }):
		return l.Range(), true
	}
	return stream.Leaf{Steps: l.Steps[:last]}.Range() + ".*", true
}
