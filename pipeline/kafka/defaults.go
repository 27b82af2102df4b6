package kafka

import (
	"context"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/codec"
	"github.com/aggrun/aggrun/pipeline/internal/planner"
	"github.com/aggrun/aggrun/pipeline/internal/stream"
	"github.com/aggrun/aggrun/pipeline/records"
)

// This file warns of fields that a newer schema has added with a default. Consumers that read with that
// schema see the default in older records. Here each record is read by its own schema, so the field is
// missing. Errors of the registry are ignored, since the worker meets them again.

// warnOfDefaults compares the schemas of new topics with their older ones. It warns of each use once.
func (r *run) warnOfDefaults(ctx context.Context, all []*newTopic) {
	told := map[string]bool{}
	for _, a := range all {
		if r.source[a.source] == nil {
			continue
		}
		values := versions{newest: a.types, older: func() []*codec.Schema { return r.olderValues(ctx, a) }}
		keys := r.keyVersions(ctx, a)
		err := planner.Open(r.plan).CheckDefaults(a.source, func(path string) (string, bool) {
			if inKey, ok := strings.CutPrefix(path, stream.InKey); ok {
				return keys.fallback(inKey)
			}
			return values.fallback(path)
		})
		if err != nil && !told[err.Error()] {
			told[err.Error()] = true
			r.log.Warn("the defaults of a schema do not apply to records of older schemas", "topic", a.Topic, "advice", err)
		}
	}
}

// versions are the schemas of a topic's values or keys. Each older one is a request, so they are asked
// for only if there is a default.
type versions struct {
	newest []*codec.Schema
	older  func() []*codec.Schema
}

// fallback returns what readers with a newest schema see at a path that an older one lacks.
func (v *versions) fallback(path string) (expression string, ok bool) {
	for _, newer := range v.newest {
		if !newer.HasDefault(path) {
			continue
		}
		older := v.older()
		v.older = func() []*codec.Schema { return older }
		for _, old := range older {
			if expression, ok = newer.Fallback(old, path); ok && sameType(newer, old) {
				return expression, true
			}
		}
	}
	return "", false
}

// sameType reports whether two schemas are versions of one record, and not two types of a topic.
func sameType(newer, older *codec.Schema) bool {
	short := func(name string) string { return name[strings.LastIndexByte(name, '.')+1:] }
	names := older.Names()
	return len(names) == 0 || slices.ContainsFunc(newer.Names(), func(name string) bool { return short(name) == short(names[0]) })
}

// olderValues returns the versions of a topic's subject, and the types of its last records.
func (r *run) olderValues(ctx context.Context, a *newTopic) []*codec.Schema {
	listed, _ := r.source[a.source].Versions(ctx, a.Topic+"-value")
	ids, _ := schemaIDs(ctx, records.NewFraming(r.source[a.source], a.Topic), r.tails(ctx, []string{a.Topic})[a.Topic].records)
	last, _ := r.typesOf(ctx, a, ids, 0)
	types, _ := r.unwrapped(a.source, append(listed, last...)...)
	return types
}

// keyVersions returns the versions of the subject of a topic's keys, if the spec reads keys.
func (r *run) keyVersions(ctx context.Context, a *newTopic) (v versions) {
	if !planner.Open(r.plan).Sources[a.source].ReadsKey() {
		return v
	}
	if latest, _ := r.source[a.source].Latest(ctx, a.Topic+"-key"); latest != nil {
		v.newest = append(v.newest, latest)
	}
	v.older = func() []*codec.Schema {
		listed, _ := r.source[a.source].Versions(ctx, a.Topic+"-key")
		return listed
	}
	return v
}
