package kafka

import (
	"context"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/planner"
	"github.com/aggrun/aggrun/pipeline/registry"
	"github.com/aggrun/aggrun/spec"
)

// plainKeys returns the registry for Avro keys beside values of plain JSON. It returns nil if none is
// given, or the spec reads no such keys.
func (r *run) plainKeys() (*registry.Client, error) {
	reads := func(s *planner.Source) bool {
		return s.Spec.Format == spec.FormatJSON && s.Spec.Key == "" && s.ReadsKey()
	}
	if r.cfg.Registries[spec.SourceRegistry] == "" || !slices.ContainsFunc(planner.Open(r.plan).Sources, reads) {
		return nil, nil
	}
	return r.common.registry(r.cfg, spec.SourceRegistry)
}

// lookAtKeys warns of keys that cannot be decoded, and of fields of keys that the spec names and new
// topics do not have. It looks at the schemas of keys, and at the last keys. It ignores errors, since
// the worker meets them again.
func (r *run) lookAtKeys(ctx context.Context, all []*newTopic) {
	plan := planner.Open(r.plan)
	for source, s := range plan.Sources {
		if !s.ReadsKey() {
			continue
		}
		var keys []planner.Schema
		topics := namesOf(slices.DeleteFunc(slices.Clone(all), func(a *newTopic) bool { return a.source != source }))
		tails := r.tails(ctx, topics)
		for _, topic := range topics {
			keys = append(keys, r.keysOf(ctx, source, topic, tails[topic])...)
		}
		if err := plan.CheckKeys(source, keys); err != nil {
			r.warnOfMisfit("the keys", err)
		}
	}
}

// keysOf returns the schema of a topic's keys, and tells the serde of it. Without one, it returns the
// last keys. Plain JSON does not wait for a registry that its keys may not need.
func (r *run) keysOf(ctx context.Context, source int, topic string, last *tail) (keys []planner.Schema) {
	samples := r.serde.SampleKeys(ctx, topic, last.records)
	if registry := r.source[source]; registry != nil && r.plan.Spec.Sources[source].Key == "" {
		if schema, _ := registry.Latest(ctx, topic+"-key"); schema != nil && !schema.IsBytes() {
			r.serde.DescribeKey(topic, schema.AsRecord())
			return []planner.Schema{described{schema.AsRecord()}}
		}
	}
	for _, key := range samples {
		keys = append(keys, key)
	}
	return keys
}
