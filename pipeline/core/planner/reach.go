package planner

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file matches globs with paths where no schema lists the fields: in plain JSON.

// maxReach limits how many objects within one another ** enters.
const maxReach = 64

// Opens says of a value in plain JSON whether a number there has operations, if the spec does not
// list it, and whether an object there may hold such numbers. inner is true for a path into
// objects, and false for a key of the record, which may have dots.
func (p *Plan) Opens(source int, at string, inner bool) (number, inside bool) {
	s := p.Sources[source]
	if _, derived := s.find(at); len(p.Operations) == 0 || derived || !stream.InValue(at) {
		return false, false
	}
	for _, sel := range s.take {
		takes, enters := sel.reaches(at)
		number, inside = number || takes, inside || enters
	}
	for _, sel := range s.arrays {
		_, enters := sel.reaches(at)
		inside = inside || enters
	}
	if inner {
		number = number && !s.excludesWithin(at) && !s.used(at) && !p.aggregated(s, at)
	} else {
		number = p.takesTop(s, at)
	}
	// format.NewFields lists an array as wave[*], so a number with such a name could not be told from one.
	looksLikeArray := s.HasArrays() && stream.HasEvery(at)
	return number && !s.lists(at) && !looksLikeArray, inside
}

// reaches reports whether a glob takes the number at a path, and whether it takes numbers in a
// record there.
func (sel selector) reaches(at string) (takes, enters bool) {
	if !sel.glob {
		return false, false
	}
	parts := slices.CompactFunc(strings.Split(sel.text, "."), func(a, b string) bool { return a == "**" && b == a })
	if parts[len(parts)-1] == "**" {
		parts = append(parts, "*")
	}
	names := strings.Split(at, ".")
	if len(names) > maxReach {
		return false, false
	}
	return reach(parts, names, len(names) < maxReach)
}

// Reaches reports whether a glob of fields matches a path.
func Reaches(glob, path string) bool {
	takes, _ := selector{text: glob, glob: true}.reaches(path)
	return takes
}

func reach(glob, names []string, enter bool) (takes, enters bool) {
	switch {
	case len(names) == 0:
		return len(glob) == 0, len(glob) > 0 && enter
	case len(glob) == 0:
		return false, false
	case glob[0] == "**":
		takes, enters = reach(glob[1:], names, enter)
		further, deeper := reach(glob, names[1:], enter)
		return takes || further, enters || deeper
	}
	if !matchesName(glob[0], names[0]) {
		return false, false
	}
	return reach(glob[1:], names[1:], enter)
}

// matchesName reports whether one part of a glob matches one of a path. The indices of an element
// match only themselves. Other brackets belong to the name, as in temp[C].
func matchesName(glob, name string) bool {
	if at := strings.IndexByte(name, '['); at >= 0 && element.ReplaceAllString(name[at:], "") == "" {
		indices := name[at:]
		if !strings.HasSuffix(glob, indices) {
			return false
		}
		glob, name = strings.TrimSuffix(glob, indices), name[:at]
	}
	return matchesText(glob, name)
}
