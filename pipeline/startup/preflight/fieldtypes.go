package preflight

import (
	"context"
	"slices"
	"sync"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file finds fields that a glob such as "*" used to select, and that are no longer numbers. A glob skips such a
// field, so its statistics become null without any error. Only plan runs this check, because a running serde notices
// the change itself. Errors of the registry are ignored, as in the other checks that only warn.
//
// The most recent records decide which schema is current. A producer that goes back to its old schema registers no new
// version, so the latest version of the subject would keep the warning alive after the repair.

// usedSchema is a schema together with the last record of a partition that uses it.
type usedSchema struct {
	*format.Schema
	name string      // for messages, such as "schema 17"
	last *kgo.Record // nil if the topic has no records
	body []byte      // what follows the schema id in last
}

func (c *check) findChangedTypes(ctx context.Context, all Topics) {
	if len(c.plan.Operations) == 0 || c.Reload {
		return
	}
	var mu sync.Mutex
	cluster.Each(all.where(func(a *Topic) bool { return c.source(a).NeedsRegistry() }), func(a *Topic) {
		found := c.changedTypes(ctx, a)
		mu.Lock()
		defer mu.Unlock()
		for _, f := range found {
			c.find(c.source(a).Path, f)
		}
	})
}

// changedTypes compares the current schema of each record type in a topic with its earlier schemas.
func (c *check) changedTypes(ctx context.Context, a *Topic) (found []finding.Finding) {
	ctx, cancel := context.WithTimeout(ctx, c.Limits.Registry)
	defer cancel()
	used := c.usedSchemas(ctx, a)
	current := currentSchemas(used)
	if len(current) == 0 && a.registered != nil {
		current = []usedSchema{{Schema: a.registered, name: "the latest schema"}}
	}
	takesArrays := c.plan.Sources[a.Source].HasArrays()
	if !takesArrays && !slices.ContainsFunc(current, usedSchema.hasNonNumbers) {
		return nil // This saves a request for each version of the subject.
	}
	versions, _ := c.schemas.Versions(ctx, a.Source, a.Name+"-value")
	for _, now := range current {
		var earlier, others []*format.Schema
		if i := slices.IndexFunc(versions, func(v *format.Schema) bool { return v.Text() == now.Text() }); i >= 0 {
			earlier = versions[:i]
		} else {
			others = slices.Clone(versions)
		}
		for _, other := range used {
			others = append(others, other.Schema)
		}
		found = append(found, c.lostNumbers(a, now, earlier, others)...)
	}
	return found
}

func (s usedSchema) hasNonNumbers() bool {
	for _, field := range s.All() {
		if !field.Forms.Has(stream.Number) {
			return true
		}
	}
	return false
}

// usedSchemas returns the schemas of the sampled records of each partition, beginning with its newest record.
func (c *check) usedSchemas(ctx context.Context, a *Topic) (used []usedSchema) {
	framing := c.schemas.Framing(a.Source, a.Name)
	byID := map[registry.ID]*format.Schema{}
	for _, r := range slices.Backward(a.Tail.Records) {
		id, body, err := framing.Split(ctx, r.Value, r.Headers)
		if err != nil {
			continue
		}
		if _, asked := byID[id]; !asked {
			byID[id], _ = c.schemas.ByID(ctx, a.Source, a.Name, id, 0)
		}
		if byID[id] == nil {
			continue
		}
		schema, body, err := byID[id].Message(body)
		isSame := func(s usedSchema) bool { return s.Schema == schema && s.last.Partition == r.Partition }
		if err == nil && !slices.ContainsFunc(used, isSame) {
			used = append(used, usedSchema{schema, "schema " + id.String(), r, body})
		}
	}
	return used
}

// currentSchemas returns the schema of the most recent record of each record type. Offsets decide within a partition,
// and timestamps between partitions.
func currentSchemas(used []usedSchema) (current []usedSchema) {
	for _, s := range used {
		isSameType := func(other usedSchema) bool { return sameType(other.Schema, s.Schema) }
		replacesIt := func(other usedSchema) bool {
			return other.last.Partition == s.last.Partition && other.last.Offset > s.last.Offset && isSameType(other)
		}
		if slices.ContainsFunc(used, replacesIt) {
			continue
		}
		if i := slices.IndexFunc(current, isSameType); i < 0 {
			current = append(current, s)
		} else if s.last.Timestamp.After(current[i].last.Timestamp) {
			current[i] = s
		}
	}
	return current
}

// lostNumbers returns a finding for each field that a glob selects in another schema, and that is not a number now.
// The registry has the earlier schemas as earlier versions, whereas the order of the others is unknown.
func (c *check) lostNumbers(a *Topic, now usedSchema, earlier, others []*format.Schema) (found []finding.Finding) {
	current, err := unwrapped(c, a.Source, now.Schema)
	if err != nil {
		return nil
	}
	if _, err := c.plan.Take(a.Source, current[0]); err != nil {
		return nil // checkFields reports the fields that the spec lists by name.
	}
	changes := records.NewTypeChanges(c.plan, a.Source, a.Name, current[0], now.name)
	for i, other := range slices.Backward(slices.Concat(earlier, others)) {
		if inner, err := unwrapped(c, a.Source, other); err == nil && sameType(now.Schema, other) {
			changes.Compare(inner[0], i < len(earlier))
		}
	}
	for _, f := range changes.Findings() {
		found = append(found, f.Keyed(f.Part))
	}
	return found
}
