package planner

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/state"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file stores a layout beside a snapshot. Each process numbers fields as it meets them, so they are
// matched by name. And a restored window may close before any record is read, so the schema of the sink
// needs what the records in it have shown: fields, units and types.

// Stored returns all that the layout has learnt from schemas and records.
func (l *Layout) Stored() []byte {
	var w state.Writer
	w.Count(len(l.Fields))
	for _, f := range l.Fields {
		writeStrings(&w, f.Path, f.Name, f.Doc, f.Units, f.Description)
		w.Uint(uint64(f.Input))
	}
	for _, g := range l.Groups {
		writeStrings(&w, g.Doc, g.Units, g.Description)
		w.Count(len(g.Types))
		for _, t := range g.Types {
			w.Uint(uint64(t))
		}
	}
	w.Count(len(l.types))
	for _, t := range l.types {
		w.Uint(uint64(t.input))
		w.Bool(t.isString)
	}
	return w.Bytes
}

func writeStrings(w *state.Writer, all ...string) {
	for _, s := range all {
		w.String(s)
	}
}

// Restore adds what another layout of the same source has stored. It returns this layout's number for
// each input of that one.
func (l *Layout) Restore(stored []byte) (inputs []int, err error) {
	for i := range l.fixed {
		inputs = append(inputs, i)
	}
	r := state.NewReader(stored)
	for range r.Count() {
		f := stream.Field{Path: r.String(), Name: r.String(), Doc: r.String(), Units: r.String(), Description: r.String()}
		joined := r.Uint() >= uint64(l.fixed) // in the order of Fields
		if i, known := l.names[f.Name]; !known || l.Fields[i].Path != f.Path {
			if err := l.Add(f); err != nil {
				return nil, err
			}
		}
		if own := l.Fields[l.names[f.Name]].Input; joined && l.rests {
			inputs = append(inputs, own, own+1)
		} else if joined {
			inputs = append(inputs, own)
		}
	}
	l.restoreTypes(r)
	return inputs, r.Err()
}

func (l *Layout) restoreTypes(r *state.Reader) {
	for i := range l.Groups {
		g := &l.Groups[i]
		if doc, units, description := r.String(), r.String(), r.String(); g.Doc == "" && g.Units == "" && g.Description == "" {
			g.Doc, g.Units, g.Description = doc, units, description
		}
		for range r.Count() {
			g.Types = appendNew(g.Types, stream.KeyType(r.Uint()))
		}
	}
	for range r.Count() {
		l.types = appendNew(l.types, inputType{int(r.Uint()), r.Bool()})
	}
}

func appendNew[T comparable](list []T, v T) []T {
	if slices.Contains(list, v) {
		return list
	}
	return append(list, v)
}
