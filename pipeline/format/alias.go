package format

import "slices"

// Called returns the schema with further names for its fields at the top: aliases that a spec
// uses. The field keeps its own name. names has each name of the spec, and what the spec renames
// it to.
//
// An alias does not count if the spec has another name of the field too: then each record would
// count twice. Nor does it count if another field has the name. All of this depends on the
// writer's schema and the spec alone, so a record is read alike before and after a restart.
func (s *Schema) Called(names map[string]string) *Schema {
	top, own := *s.inner, map[string]string{}
	top.Fields = slices.Clip(top.Fields)
	for _, f := range s.inner.Fields {
		alias, ok := f.calledBy(names)
		if !ok || !top.lacks(alias) || !top.lacks(names[alias]) {
			continue
		}
		own[alias] = f.Name
		f.Name = alias
		top.Fields = append(top.Fields, f)
	}
	if len(own) == 0 {
		return s
	}
	called := *s
	called.top, called.own = &top, own
	return &called
}

// calledBy returns the alias among names, if it is the only one of the field's names there.
func (f Member) calledBy(names map[string]string) (alias string, ok bool) {
	used := map[string]bool{}
	for _, name := range append([]string{f.Name}, f.Aliases...) {
		if _, ok := names[name]; ok {
			used[name], alias = true, name
		}
	}
	return alias, len(used) == 1 && !used[f.Name]
}

// lacks reports whether a record has no field of that name.
func (n *Type) lacks(name string) bool { return len(n.named(name)) == 0 }

// Aliased reports whether a path begins with an alias that Called has added.
func (s *Schema) Aliased(path string) bool {
	w, err := s.locate(path)
	return err == nil && !w.outer && s.own[w.steps[0].Name] != ""
}
