package specfields

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/spec"
)

// This file compares two versions of a pipeline.

// Value is what a pipeline has for a Field. There is one for each source, and for each entry of a mapping.
// The version of an export hashes all its fields, so a further one would change that hash.
type Value struct {
	Field Field
	Path  string // such as sources[1].derive.power
	Text  string // canonical; "": there is none

	source       int    // the index of its source
	name, rollup string // of its entry in a mapping, or of its rollup
	lookup       bool   // it is the file, the encoding or the rows of the lookup called name
}

// isDetail reports whether a value belongs to a rollup or lookup whose coming and going another row shows.
func (v Value) isDetail() bool { return v.rollup != "" || v.lookup }

// Values returns the values of a pipeline, in the order of the table. It lacks the defaults of newer fields (see unless).
func Values(p spec.Pipeline) (all []Value) {
	for _, r := range table {
		for _, v := range r.values(p) {
			if r.isUnset(v) {
				continue
			}
			v.Field = r.Field
			all = append(all, v)
		}
	}
	return all
}

// Change is a value that differs between two versions of a pipeline.
type Change struct {
	Field    Field
	Path     string // in the new version, if that has it
	Old, New string // canonical texts; "": there is none
}

// Changes returns all that differs, in the order of the table. Each source is compared with its counterpart
// (Counterparts), and a new order of the sources is a change of its own.
func Changes(old, next spec.Pipeline) (all []Change) {
	counterparts := Counterparts(old.Sources, next.Sources)
	for _, r := range table {
		if r.Path == "source.topics" {
			all = append(all, reorderedSources(r.Field, next.Sources, counterparts)...)
		}
		was := r.values(old)
		if strings.HasPrefix(r.Path, "source.") {
			for i := range was {
				was[i].source = counterparts[was[i].source]
			}
		}
		all = append(all, r.changes(was, r.values(next))...)
	}
	return all
}

// Largest returns the most drastic effect that is certain among changes.
func Largest(changes []Change) (e Effect) {
	for _, c := range changes {
		e = max(e, c.Field.Effect)
	}
	return e
}

// changes compares the values of one field. A rollup that comes or goes is a change of rollups alone.
func (f Field) changes(old, next []Value) (all []Change) {
	for _, v := range next {
		if was, ok := find(old, v); was.Text != v.Text && (ok || !v.isDetail()) {
			all = append(all, Change{f, v.Path, was.Text, v.Text})
		}
	}
	for _, v := range old {
		if _, ok := find(next, v); !ok && v.Text != "" && !v.isDetail() {
			all = append(all, Change{f, v.Path, v.Text, ""})
		}
	}
	return append(all, f.reordered(old, next)...)
}

// reordered finds mappings whose entries have changed places. The order of aggregates is that of the fields of
// results, and stored hashes depend on it, as on that of derive.
func (f Field) reordered(old, next []Value) (all []Change) {
	for i, v := range next {
		if v.name == "" || i > 0 && next[i-1].source == v.source {
			continue // each mapping is compared at its first entry
		}
		if was, is := sharedNames(old, next, v.source), sharedNames(next, old, v.source); !slices.Equal(was, is) {
			all = append(all, Change{f, strings.TrimSuffix(v.Path, "."+v.name), Sequence(was), Sequence(is)})
		}
	}
	return all
}

// sharedNames returns the names of a source's entries that others have too.
func sharedNames(values, others []Value, source int) (names []string) {
	for _, v := range values {
		if _, ok := find(others, v); ok && v.source == source {
			names = append(names, v.name)
		}
	}
	return names
}

// find returns the counterpart of v among the values that another version has for its field.
func find(values []Value, v Value) (Value, bool) {
	for _, other := range values {
		if other.source == v.source && other.name == v.name && other.rollup == v.rollup {
			return other, true
		}
	}
	return Value{}, false
}
