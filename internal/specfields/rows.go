package specfields

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/aggrun/aggrun/spec"
)

// This file builds the rows of the table.

// row is a Field, and how to find its values in a pipeline or a source.
type row[T any] struct {
	Field
	values func(T) []Value // without their Field
	unset  *string         // see unless
	isSafe func(T) bool    // see repairs.go; nil if the row has no decision
}

// one returns the row of a field with one value.
func one[T any](path, holds string, effect Effect, hash string, text func(T) string) row[T] {
	return row[T]{Field: Field{Path: path, Holds: holds, Impact: Impact{effect, hash}}, values: func(of T) []Value {
		return []Value{{Path: path, Text: text(of)}}
	}}
}

// named returns the row of a mapping, which has a value for each entry.
func named[T any](path, holds string, effect Effect, hash string, entries func(T) []spec.Named) row[T] {
	return row[T]{Field: Field{Path: path, Holds: holds, Impact: Impact{effect, hash}}, values: func(of T) (all []Value) {
		for _, e := range entries(of) {
			all = append(all, Value{Path: path + "." + e.Name, Text: cmp.Or(e.Text, `""`), name: e.Name})
		}
		return all
	}}
}

// unless leaves a row out of Values while it has the text of its default. A new field needs this, because the export hashes
// those values, and must get the same hash as earlier releases for a spec that does not set the field.
func (r row[T]) unless(defaultText string) row[T] {
	r.unset = &defaultText
	return r
}

func (r row[T]) isUnset(v Value) bool { return r.unset != nil && v.Text == *r.unset }

func (r row[T]) further(effect Effect, hash string) row[T] {
	r.Further = Impact{effect, hash}
	return r
}

// below returns the Field of a source's row as that of a pipeline.
func (f Field) below(path, holder string) Field {
	f.Path, f.Holds = path+"."+f.Path, holder+"."+strings.ReplaceAll(f.Holds, " ", " "+holder+".")
	return f
}

// ofSources returns rows that have the values of each source.
func ofSources(rows []row[spec.Source]) (all []row[spec.Pipeline]) {
	for _, r := range rows {
		all = append(all, row[spec.Pipeline]{Field: r.below("source", "Sources"), unset: r.unset, values: func(p spec.Pipeline) (values []Value) {
			for i, s := range p.Sources {
				for _, v := range r.values(s) {
					v.Path, v.source = cmp.Or(s.Path, fmt.Sprintf("sources[%d]", i))+"."+v.Path, i
					values = append(values, v)
				}
			}
			return values
		}}.safeIf(func(p spec.Pipeline) bool { return allowsAll(r, p) }))
	}
	return all
}

// ofWindowFrom returns the rows of the topic that declares windows, which is read like a source. But whatever
// changes its records changes the windows, and is in their hash. Only the registry is in none.
func ofWindowFrom(rows []row[spec.Source]) (all []row[spec.Pipeline]) {
	for _, r := range rows {
		f := r.below("window.from", "Window.Spans.From")
		switch f.Further = (Impact{}); r.Path {
		case "time", "fields", "exclude_fields", "booleans": // a spec cannot set them here
			continue
		case "registry", "format.schema":
			f.Hash = ""
		default:
			f.Hash = HashWindow
		}
		all = append(all, row[spec.Pipeline]{Field: f, unset: r.unset, values: func(p spec.Pipeline) (values []Value) {
			if p.Window.Spans == nil {
				return nil
			}
			for _, v := range r.values(p.Window.Spans.From) {
				v.Path = "window.from." + v.Path
				values = append(values, v)
			}
			return values
		}}.safe()) // The row of window decides about spans.
	}
	return all
}

// rollupSinks has the sink of each rollup. Its change need not show in that of the first size: with a
// window of 1m, out-1m and out-{size} are the same there.
func rollupSinks(p spec.Pipeline) (all []Value) {
	for _, r := range p.Rollups {
		all = append(all, Value{Path: "sink.topic of " + r.Name, Text: r.Sink, rollup: r.Name})
	}
	return all
}

// rollupSinkNames has the sink.name of each rollup, if it has one of its own.
func rollupSinkNames(p spec.Pipeline) (all []Value) {
	for _, r := range p.Rollups {
		all = append(all, Value{Path: "sink.name of " + r.Name, Text: r.SinkName, rollup: r.Name})
	}
	return all
}
