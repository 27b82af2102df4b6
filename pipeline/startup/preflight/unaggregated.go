package preflight

import (
	"context"
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

// logFields reports which fields of new topics have operations, and which numbers have none, and what else the
// serde finds in their last records.
func (c *check) logFields(ctx context.Context, all Topics) {
	if len(all) == 0 {
		return
	}
	if len(c.plan.Operations) > 0 {
		logTaken(c, all)
		c.readTails(ctx, all.where(c.needsRecords)) // the worker will meet an error again
	}
	trial := c.trial("")
	trial.WatchNumbers()
	trial.LogNumbers(ctx, all.Known())
}

// Known returns the schemas and the last records of topics, as a serde takes them.
func (all Topics) Known() (known []records.Known) {
	for _, a := range all {
		known = append(known, records.Known{Topic: a.Name, Schemas: a.Schemas, Last: all.sampleOf(a)})
	}
	return known
}

// needsRecords reports whether a topic's schemas have numbers in arrays or maps, and not all numbers are
// aggregated. Only records say which elements and entries to list.
func (c *check) needsRecords(a *Topic) bool {
	return slices.ContainsFunc(a.Schemas, func(s *format.Schema) bool {
		open := slices.ContainsFunc(s.Leaves(nil), func(l stream.Leaf) bool { return l.IsNumber() && l.Open() })
		return open && len(c.plan.Selection(a.Source, s).Left) > 0
	})
}

// logTaken logs one line with the aggregated fields of all topics, and warns of topics that have none.
func logTaken(c *check, all Topics) {
	var fields, aggregated, bare []string
	seen := map[string]bool{}
	for _, a := range all.where(func(a *Topic) bool { return len(a.Schemas) > 0 }) {
		var schemas []planner.Numbers
		for _, schema := range a.Schemas {
			schemas = append(schemas, schema)
		}
		taken := c.plan.Taken(a.Source, schemas...)
		if len(taken) == 0 {
			bare = append(bare, a.Name)
			continue
		}
		aggregated = append(aggregated, a.Name)
		if c.Log != nil {
			c.Log.Debug("Selected the fields of topic "+a.Name+".", "topic", a.Name, "fields", words.Few(taken))
		}
		for _, field := range taken {
			if !seen[field] {
				seen[field] = true
				fields = append(fields, field)
			}
		}
	}
	if len(fields) > 0 {
		message := fmt.Sprintf("Aggregating %s of %s: %s.",
			words.Plural(len(fields), "field"), words.Plural(len(aggregated), "topic"), words.List(fields, mostListed))
		c.report.Log = append(c.report.Log, finding.Finding{Message: message}.With("fields", words.Few(fields)))
	}
	if len(bare) > 0 {
		f := finding.New(finding.NothingAggregated, "No field is aggregated in %s, because the source selects no "+
			"numeric field there. Check fields and exclude_fields, or exclude such topics.", named("topic", bare))
		c.warn("operations", f.Keyed(words.Few(bare)).With("topics", words.Few(bare)))
	}
}
