package planner

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// Names are the names at the top of a source's records that the spec uses, and what map renames
// them to. A schema may have one of them as an alias. exclude_fields is not among them: what a spec
// leaves out under its old name stays in under the other.
func (p *Plan) Names(source int) map[string]string {
	s := p.Sources[source]
	names := map[string]string{}
	for _, path := range s.paths() {
		name, _, _ := strings.Cut(path, ".")
		if !isFieldGlob(name) && !strings.HasPrefix(path, "$") {
			name, _, _ = strings.Cut(name, "[")
			names[name] = s.rename(stream.Field{Path: name}).Name
		}
	}
	for _, d := range s.Derived {
		delete(names, d.name)
	}
	for _, to := range s.Spec.Map {
		delete(names, to) // outside the source, this is another field
	}
	return names
}

// paths are the paths and globs that the spec has for fields of the source.
func (s *Source) paths() []string {
	paths := sortedKeys(s.Spec.Map)
	for _, sel := range slices.Concat(s.take, s.arrays) {
		paths = append(paths, sel.text)
	}
	for _, n := range s.needs {
		paths = append(paths, n.path)
	}
	return paths
}
