package planner

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file finds out whether a slice keeps its groups whole. A slice is a pipeline whose where depends on hash, so that
// several pipelines can share the groups of a topic. That is right only if all records of a group have the same hash.
// With group_by: [site, tags.*] and without: tags.pod:
//
//	hash(site), hash(lower(site), tags.service)   follow the groups
//	hash(tags.pod), hash(site, user)              split them

// Slicing describes the calls of hash on which the where of a source depends.
type Slicing struct {
	// Hashes is false if there are none.
	Hashes bool
	// Splitting is the first call whose value can differ within a group, or "".
	Splitting string
	// Basis lists what the calls read: parts of the group by their names outside the source, and other fields by their paths.
	Basis []string
	// Whole is a call that follows the groups. It is "" if group_by has no single value that an expression can name.
	Whole string
}

// SlicingOf describes how a source selects its slice.
func (p *Plan) SlicingOf(source int) Slicing {
	w := p.slicerOf(p.Sources[source])
	if w.found.Hashes {
		w.found.Whole = w.wholeCall()
	}
	return w.found
}

// slicerOf returns a slicer that has visited the where of a source.
func (p *Plan) slicerOf(s *Source) *slicer { return p.slicerWithin(s, p.Spec.GroupBy) }

// slicerWithin is like slicerOf, but takes only some parts of group_by, or entries of them, to be the group.
func (p *Plan) slicerWithin(s *Source, groups []string) *slicer {
	w := &slicer{plan: p, source: s, groups: groups, visited: map[string]bool{}, bases: map[string]groupBasis{}}
	if s.where != nil {
		w.visit(s.where.tree.Root(), false)
	}
	return w
}

// slicer walks through a where, and through the derived fields and lookups that it reads.
type slicer struct {
	plan   *Plan
	source *Source
	groups []string // the names whose values a slice has to keep together
	found  Slicing

	// A name can be reached on very many paths, so these remember which were visited, and what was found for them.
	visited map[string]bool
	bases   map[string]groupBasis
}

// groupBasis says whether the group determines a value, and which parts of the group do.
type groupBasis struct {
	determined bool
	parts      []string
}

// visit looks for calls of hash. isFixed says that the group determines some value that is computed from part, such as
// a derived field hash(user) % 4 that is itself in group_by.
func (w *slicer) visit(part expression.Part, isFixed bool) {
	basis := w.basisOf(part)
	if part.IsHash() {
		w.found.Hashes = true
		w.found.Basis = append(w.found.Basis, basis.parts...)
		if !isFixed && !basis.determined && w.found.Splitting == "" {
			w.found.Splitting = part.String()
		}
		return
	}
	isFixed = isFixed || basis.determined
	if name, ok := part.Name(); ok {
		w.visitName(name, isFixed)
	}
	for _, operand := range part.Operands() {
		w.visit(operand, isFixed)
	}
}

func (w *slicer) visitName(name string, isFixed bool) {
	if wasFixed, ok := w.visited[name]; ok && (isFixed || !wasFixed) {
		return
	}
	w.visited[name] = isFixed
	if l, _ := w.source.lookupOf(name); l != nil {
		for _, key := range l.Spec.Key {
			w.visitName(key.Field, isFixed)
		}
	} else if d, ok := w.source.find(name); ok {
		w.visit(d.tree.Root(), isFixed)
	}
}

func (w *slicer) basisOf(part expression.Part) groupBasis {
	if name, ok := part.Name(); ok {
		return w.basisOfName(name)
	}
	if group, ok := w.groupWith(part.Digest(w.source.digestInside)); ok {
		return groupBasis{true, []string{group}}
	}
	all := groupBasis{determined: true}
	for _, operand := range part.Operands() {
		all.add(w.basisOf(operand))
	}
	return all
}

func (b *groupBasis) add(other groupBasis) {
	b.determined = b.determined && other.determined
	for _, part := range other.parts {
		b.parts = appendNew(b.parts, part)
	}
}

// basisOfName takes a name as expressions inside the source write it.
func (w *slicer) basisOfName(name string) groupBasis {
	basis, ok := w.bases[name]
	if !ok {
		basis = w.findBasis(name)
		w.bases[name] = basis
	}
	return basis
}

func (w *slicer) findBasis(name string) groupBasis {
	s := w.source
	if group, ok := w.groupWith(s.digestInside(name)); ok {
		return groupBasis{true, []string{group}}
	}
	if l, _ := s.lookupOf(name); l != nil {
		all := groupBasis{determined: l.Spec.Since == ""} // With since, the row also depends on the event time.
		for _, key := range l.Spec.Key {
			all.add(w.basisOfName(w.nameInside(s.keyName(key))))
		}
		return all
	}
	if d, ok := s.find(name); ok {
		return w.basisOf(d.tree.Root())
	}
	if entry, ok := w.entryOfGroup(name); ok {
		return groupBasis{true, []string{entry}}
	}
	hasOwnResults := name == metaTopic && (!w.plan.OneSink() || len(w.plan.Sources) == 1 && s.oneTopic())
	inGroupedKey := stream.IsKeyField(name) && slices.Contains(w.groups, metaKey)
	return groupBasis{hasOwnResults || inGroupedKey, []string{name}}
}

// groupWith returns the part of group_by whose values have a digest.
func (w *slicer) groupWith(digest uint64) (string, bool) {
	for _, group := range w.groups {
		if w.source.digestOutside(group) == digest {
			return group, true
		}
	}
	return "", false
}

// entryOfGroup returns the outside name of a field that is an entry of an object in group_by, unless without removes it.
func (w *slicer) entryOfGroup(path string) (string, bool) {
	for i, column := range w.plan.GroupByColumns(w.source) {
		group := w.plan.Spec.GroupBy[i]
		entry, isEntry := spec.EntryOf(column.path+".*", path)
		isRemoved := slices.ContainsFunc(column.Without, func(removed string) bool {
			return entry == removed || strings.HasPrefix(entry, removed+".")
		})
		name := strings.TrimSuffix(group, "*") + entry
		isInGroup := slices.Contains(w.groups, group) || slices.Contains(w.groups, name)
		if column.entries && isEntry && !isRemoved && isInGroup {
			return name, true
		}
	}
	return "", false
}

// nameInside undoes the renaming of map.
func (w *slicer) nameInside(name string) string {
	if _, ok := w.source.find(name); ok {
		return name
	}
	return w.source.path(name)
}

// wholeCall returns the hash of the single values of group_by.
func (w *slicer) wholeCall() string {
	var names []string
	for _, group := range w.plan.Spec.GroupBy {
		name := w.nameInside(group)
		tree, err := w.plan.parser().Parse(name)
		if err != nil { // An object such as tags.* is no expression.
			continue
		}
		if read, ok := tree.Root().Name(); ok && read == name {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "hash(" + strings.Join(names, ", ") + ")"
}
