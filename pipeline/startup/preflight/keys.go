package preflight

import (
	"context"

	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// checkKeys warns of keys that cannot be decoded, and of fields of keys that the spec names and new
// topics do not have. It looks at the schemas of keys, and at the last keys. It ignores errors, since
// the worker meets them again.
func checkKeys(ctx context.Context, c *check, all Topics) {
	plan := c.plan
	for source, s := range plan.Sources {
		if !s.ReadsKey() {
			continue
		}
		var keys []planner.Schema
		topics := all.where(func(a *Topic) bool { return a.Source == source })
		c.readTails(ctx, topics)
		for _, a := range topics {
			keys = append(keys, keysOf(ctx, c, a)...)
		}
		if err := plan.CheckKeys(source, keys); err != nil {
			c.warnOfMisfit("The record keys", err)
		}
	}
}

// keysOf finds the schema of a topic's keys, and returns it. Without one, it returns the last keys.
// Plain JSON does not wait for a registry that its keys may not need.
func keysOf(ctx context.Context, c *check, a *Topic) (keys []planner.Schema) {
	trial := c.trial(c.source(a).Path)
	trial.Patience = c.Limits.Schema
	samples := trial.SampleKeys(ctx, a.Name, a.Last())
	if !c.isPlain(a) && c.source(a).Key == "" {
		if schema, _ := c.schemas.Latest(ctx, a.Source, a.Name+"-key"); schema != nil && !schema.IsBytes() {
			a.Key = schema.AsRecord()
			return []planner.Schema{described{a.Key}}
		}
	}
	for _, key := range samples {
		keys = append(keys, key)
	}
	return keys
}
