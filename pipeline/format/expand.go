package format

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// Expand returns the fields that match a pattern of paths and are plain numbers, in
// the schema's order. Each part between dots is a glob (*, ?, [a-z]) over the names
// of one record, optionally followed by the indices of an element: value*, a.*, *.x,
// wave*[3].x. The part ** stands for any number of records within one another, none
// included, and at the end for everything in them: **.x, a.**. A type within itself
// is not entered. A pattern without a match is no error. [*] is an error, because no
// schema says how long arrays are.
func (s *Schema) Expand(pattern string) ([]stream.Field, error) {
	if strings.HasSuffix(pattern, stream.Every) {
		return nil, allElements(pattern)
	}
	return s.ExpandWith(pattern, false)
}

// ExpandWith is like Expand, but also finds booleans if asked to. The pattern may end in [*], and then finds the arrays
// of such values, with paths such as wave[*].
func (s *Schema) ExpandWith(pattern string, booleans bool) ([]stream.Field, error) {
	found, err := s.matches(pattern)
	if err != nil {
		return nil, err
	}
	return s.numbersAmong(found, booleans)
}

// NonNumbers returns the paths of the fields at any depth that are not plain numbers. It does not enter arrays or maps.
func (s *Schema) NonNumbers() (paths []string) {
	found, _ := s.matches("**") // If there are too many fields, none is returned.
	for _, m := range found {
		if !m.Type.Numeric() {
			paths = append(paths, m.path)
		}
	}
	return paths
}

// matches returns the fields of any type that match a pattern. A field of several
// records of a union comes several times.
func (s *Schema) matches(pattern string) ([]match, error) {
	parts, err := parsePattern(pattern)
	if err != nil {
		return nil, err
	}
	at := []match{{Member: Member{Type: s.top}}}
	for _, p := range parts {
		var next []match
		for _, m := range at {
			if p.deep {
				next = m.records(next, nil)
			} else {
				next = append(next, p.within(m)...)
			}
			if len(next) > MaxFields {
				return nil, fmt.Errorf("pattern %q matches more than %d fields", pattern, MaxFields)
			}
		}
		at = next
	}
	return at, nil
}

// records appends m and the records in it, however deep. It stops beyond MaxFields.
func (m match) records(found []match, around []*Type) []match {
	found = append(found, m)
	for _, n := range m.Type.entered(around) {
		inside := append(around[:len(around):len(around)], n)
		for _, f := range n.Fields {
			if len(found) <= MaxFields && len(f.Type.entered(inside)) > 0 {
				found = match{m.member(f.Name), f}.records(found, inside)
			}
		}
	}
	return found
}

// entered returns the records among the types of n, except those that are around it. Called copies
// the record at the top, so names are compared.
func (n *Type) entered(around []*Type) []*Type {
	return slices.DeleteFunc(slices.Clone(n.members()), func(m *Type) bool {
		return !m.isStructure() || slices.ContainsFunc(around, func(a *Type) bool { return a.Name == m.Name })
	})
}

// member is the path of a field of m.
func (m match) member(name string) string {
	if m.path == "" {
		return name
	}
	return m.path + "." + name
}

// numbersAmong describes each path among the matches once. In a union several
// records may have the path; it counts only if all of them have a number there.
func (s *Schema) numbersAmong(matches []match, booleans bool) (fields []stream.Field, err error) {
	seen := map[string]bool{}
	for _, m := range matches {
		if seen[m.path] || !m.Type.isPlain(booleans) {
			continue
		}
		seen[m.path] = true
		at, err := s.locate(m.path)
		if err != nil {
			return nil, err
		}
		found, err := s.find(at)
		if err == nil && !slices.ContainsFunc(found, func(f Member) bool { return !f.Type.isPlain(booleans) }) {
			fields = append(fields, describe(m.path, found).Field)
		}
	}
	return fields, nil
}

// part is one part of a pattern: a glob, and the indices that follow it; or **.
type part struct {
	glob    string
	indices []Step
	deep    bool
}

// match is a field that matches the parts read so far.
type match struct {
	path string
	Member
}

func parsePattern(pattern string) (parts []part, err error) {
	arrays, ofElements := strings.CutSuffix(pattern, stream.Every)
	for text := range strings.SplitSeq(arrays, ".") {
		if text == "**" {
			if len(parts) == 0 || !parts[len(parts)-1].deep {
				parts = append(parts, part{deep: true})
			}
			continue
		}
		var p part
		for text != "" {
			open := strings.LastIndexByte(text, '[')
			if open < 0 || text[len(text)-1] != ']' {
				break
			}
			inner := text[open+1 : len(text)-1]
			if inner == "*" {
				return nil, allElements(pattern)
			}
			index, ok := parseIndex(inner)
			if !ok {
				break // a class of characters
			}
			p.indices = append([]Step{{Index: index}}, p.indices...)
			text = text[:open]
		}
		p.glob = text
		if _, err := path.Match(text, ""); err != nil || text == "" {
			return nil, fmt.Errorf("%q is not a valid field pattern", pattern)
		}
		parts = append(parts, p)
	}
	if parts[len(parts)-1].deep {
		parts = append(parts, part{glob: "*"})
	}
	if last := &parts[len(parts)-1]; ofElements {
		last.indices = append(last.indices, everyStep)
	}
	return parts, nil
}

// within returns the members of m that match p. It returns none if m is not a
// record.
func (p part) within(m match) (found []match) {
	for _, n := range m.Type.members() {
		for _, f := range n.Fields {
			if ok, _ := path.Match(p.glob, f.Name); !ok || !n.isStructure() {
				continue
			}
			if f, ok := f.element(p.indices); ok {
				found = append(found, match{m.member(writePath(append([]Step{{Name: f.Name}}, p.indices...))), f})
			}
		}
	}
	return found
}

// element follows indices into nested arrays. It returns false if f has no such
// element.
func (f Member) element(indices []Step) (Member, bool) {
	for range indices {
		members := f.Type.members()
		if len(members) != 1 || members[0].Kind != KindArray {
			return Member{}, false
		}
		f.Type = members[0].Item
	}
	return f, true
}
