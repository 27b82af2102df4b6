package preflight

import (
	"context"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/formats"
	"github.com/aggrun/aggrun/pipeline/format/plainjson"
)

// This file finds single topics that the spec of their source does not suit. Only plan and the check of a reload run these.

// findMisfits warns of each topic whose schema does not fit the spec, even if the topic is still empty. checkFields is
// content if a field fits in any one topic of its source. A worker reports such a schema at its first record.
func (c *check) findMisfits(ctx context.Context, all Topics) {
	if c.report.Refusal != nil {
		return
	}
	for _, shared := range all.BySink() {
		for source := range c.plan.Spec.Sources {
			c.findMisfitsAmong(ctx, shared.where(func(a *Topic) bool { return a.Source == source }), source)
		}
	}
}

// findMisfitsAmong checks topics with the same source and sink, from all of which a worker decodes the same columns.
func (c *check) findMisfitsAmong(ctx context.Context, topics Topics, source int) {
	layout := c.plan.NewLayout(source)
	for _, a := range topics {
		for _, schema := range a.Schemas {
			fields, _ := c.plan.Take(source, schema) // checkSinkSchemas reports the errors of both calls.
			for _, f := range fields {
				_ = layout.Add(f)
			}
		}
	}
	// If one schema fits, the others may be old versions, or types that where leaves out.
	whyNoneFits := func(schemas []*format.Schema) (reason string) {
		for _, schema := range schemas {
			if _, reason = format.Project(schema, "its schema", layout.Columns, c.plan.MustBeNumbers(source)); reason == "" {
				break
			}
		}
		return reason
	}
	hasWhere := c.plan.Sources[source].Where != nil
	for _, a := range topics {
		reason := whyNoneFits(a.Schemas)
		if reason == "" {
			continue
		}
		// A where may leave out the records that do not fit, which the sample shows. But the sample cannot show a version
		// that has no records yet, so a type that has fitted until now gets the warning.
		if hasWhere && len(a.Tail.Records) > 0 {
			written := c.writtenVersions(ctx, a)
			if len(written) == 0 || whyNoneFits(written) != "" {
				continue
			}
		}
		remedy := "Change the source so that it fits all its topics"
		if separate := c.plan.OwnEntry(source); separate != "" {
			remedy += ", or " + separate
		}
		f := finding.New(finding.SchemaUnusable, "The records of topic %s cannot be used: %s %s.", a.Name, words.Stop(reason), remedy)
		f.Severity = finding.Warning // The pipeline starts all the same.
		c.find(c.source(a).Path, f.On(a.Name).Keyed(reason))
	}
}

// writtenVersions returns the schema of the most recent record that has the type of the subject's latest version, if any.
func (c *check) writtenVersions(ctx context.Context, a *Topic) (written []*format.Schema) {
	if a.registered == nil {
		return nil
	}
	for _, used := range c.currentSchemasOf(ctx, a) {
		if sameType(a.registered, used.Schema) {
			inner, _ := unwrapped(c, a.Source, used.Schema)
			written = append(written, inner...)
		}
	}
	return written
}

// currentSchemasOf returns the currentSchemas of a topic's sample, as far as the registry answers within its time limit.
func (c *check) currentSchemasOf(ctx context.Context, a *Topic) []usedSchema {
	ctx, cancel := context.WithTimeout(ctx, c.Limits.Registry)
	defer cancel()
	return currentSchemas(c.usedSchemas(ctx, a))
}

// findCutArrays notes the arrays that are longer than a range reaches. That may be meant.
func (c *check) findCutArrays(ctx context.Context, all Topics) {
	plan := c.plan
	for i, source := range c.plan.Spec.Sources {
		if !plan.HasRanges(i) {
			continue
		}
		var cuts []planner.CutArray
		for _, a := range all.where(func(a *Topic) bool { return a.Source == i }) {
			cuts = append(cuts, c.cutArraysOf(ctx, a, all)...)
		}
		if len(cuts) > 0 {
			c.find(source.Path+".fields", plan.CutNote(i, cuts))
		}
	}
}

// cutArraysOf goes by the most recent records of a topic, since a schema does not say how long an array is.
func (c *check) cutArraysOf(ctx context.Context, a *Topic, all Topics) (cuts []planner.CutArray) {
	if len(a.Tail.Records) == 0 { // A schema file has none, and there is no registry to ask then.
		return nil
	}
	plan := c.plan
	if c.isPlain(a) {
		var leaves []stream.Leaf
		for _, rec := range all.sampleOf(a) {
			leaves = append(leaves, plainjson.Leaves(formats.AsJSON(*c.source(a), rec.Value), c.source(a).Within)...)
		}
		return plan.CutArrays(a.Source, a.Name, nil, leaves)
	}
	for _, used := range c.currentSchemasOf(ctx, a) {
		if inner, err := unwrapped(c, a.Source, used.Schema); err == nil {
			cuts = append(cuts, plan.CutArrays(a.Source, a.Name, inner[0], inner[0].Leaves(used.body))...)
		}
	}
	return cuts
}
