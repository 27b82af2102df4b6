package preflight

import (
	"context"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// This file warns of fields that a newer schema has added with a default. Consumers that read with that
// schema see the default in older records. Here each record is read by its own schema, so the field is
// missing. Errors of the registry are ignored, since the worker meets them again.

// warnOfDefaults compares the schemas of new topics with their older ones. It warns of each use once.
func (c *check) warnOfDefaults(ctx context.Context, all Topics) {
	told := map[string]bool{}
	for _, a := range all {
		if c.isPlain(a) {
			continue
		}
		values := versions{newest: a.Schemas, older: func() []*format.Schema { return olderValues(ctx, c, a) }}
		keys := keyVersions(ctx, c, a)
		err := c.plan.CheckDefaults(a.Source, func(path string) (string, bool) {
			if inKey, ok := strings.CutPrefix(path, stream.InKey); ok {
				return keys.fallback(inKey)
			}
			return values.fallback(path)
		})
		if err != nil && !told[err.Error()] {
			told[err.Error()] = true
			f := finding.New(finding.DefaultsIgnored, "The defaults in the newest schema of topic %s do not apply to "+
				"records of older schemas", a.Name)
			c.warnAtEach(f.On(a.Name).With("advice", err), err, "")
		}
	}
}

// versions are the schemas of a topic's values or keys. Each older one is a request, so they are asked
// for only if there is a default.
type versions struct {
	newest []*format.Schema
	older  func() []*format.Schema
}

// fallback returns what readers with a newest schema see at a path that an older one lacks.
func (v *versions) fallback(path string) (expression string, ok bool) {
	for _, newer := range v.newest {
		if !newer.HasDefault(path) {
			continue
		}
		older := v.older()
		v.older = func() []*format.Schema { return older }
		for _, old := range older {
			if expression, ok = newer.Fallback(old, path); ok && sameType(newer, old) {
				return expression, true
			}
		}
	}
	return "", false
}

// sameType reports whether two schemas are versions of one record, and not two types of a topic.
func sameType(newer, older *format.Schema) bool {
	short := func(name string) string { return name[strings.LastIndexByte(name, '.')+1:] }
	names := older.Names()
	return len(names) == 0 || slices.ContainsFunc(newer.Names(), func(name string) bool { return short(name) == short(names[0]) })
}

// olderValues returns the versions of a topic's subject, and the types of its last records.
func olderValues(ctx context.Context, c *check, a *Topic) []*format.Schema {
	listed, _ := c.schemas.Versions(ctx, a.Source, a.Name+"-value")
	c.readTails(ctx, Topics{a})
	ids, _ := c.schemas.IDs(ctx, a.Source, a.Name, a.Last())
	last, _ := typesOf(ctx, c, a, ids, 0)
	types, _ := unwrapped(c, a.Source, append(listed, last...)...)
	return types
}

// keyVersions returns the versions of the subject of a topic's keys, if the spec reads keys.
func keyVersions(ctx context.Context, c *check, a *Topic) (v versions) {
	if !c.plan.Sources[a.Source].ReadsKey() {
		return v
	}
	if latest, _ := c.schemas.Latest(ctx, a.Source, a.Name+"-key"); latest != nil {
		v.newest = append(v.newest, latest)
	}
	v.older = func() []*format.Schema {
		listed, _ := c.schemas.Versions(ctx, a.Source, a.Name+"-key")
		return listed
	}
	return v
}
