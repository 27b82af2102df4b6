package kafka

import (
	"context"
	"slices"

	"github.com/aggrun/aggrun/pipeline/codec"
	"github.com/aggrun/aggrun/pipeline/internal/planner"
	"github.com/aggrun/aggrun/pipeline/internal/stream"
	"github.com/aggrun/aggrun/pipeline/records"
)

// logFields logs which fields of new topics have operations, and which numbers have none.
func (r *run) logFields(ctx context.Context, all []*newTopic) {
	if len(r.plan.Operations) == 0 {
		return
	}
	r.logTaken(all)
	open := slices.DeleteFunc(slices.Clone(all), func(a *newTopic) bool { return !r.needsRecords(a) })
	tails := r.tails(ctx, namesOf(open))
	for _, a := range open {
		a.last = tails[a.Topic].records // the worker will meet an error again
	}
	var known []records.Known
	for _, a := range all {
		known = append(known, records.Known{Topic: a.Topic, Schemas: a.types, Last: a.last})
	}
	r.serde.LogNumbers(ctx, known)
}

// needsRecords reports whether a topic's schemas have numbers in arrays or maps, and not all numbers are
// aggregated. Only records say which elements and entries to list.
func (r *run) needsRecords(a *newTopic) bool {
	return slices.ContainsFunc(a.types, func(s *codec.Schema) bool {
		open := slices.ContainsFunc(s.Leaves(nil), func(l stream.Leaf) bool { return l.IsNumber() && l.Open() })
		return open && len(r.plan.Selection(a.source, s).Left) > 0
	})
}

// logTaken logs which fields of schemas have operations, and warns of topics that have none.
func (r *run) logTaken(all []*newTopic) {
	plan := planner.Open(r.plan)
	schemas := make([][]planner.Numbers, len(r.source))
	var bare []string
	for _, a := range all {
		from := len(schemas[a.source])
		for _, schema := range a.types {
			schemas[a.source] = append(schemas[a.source], schema)
		}
		if len(a.types) > 0 && len(plan.Taken(a.source, schemas[a.source][from:]...)) == 0 {
			bare = append(bare, a.Topic)
		}
	}
	for source, known := range schemas {
		if taken := plan.Taken(source, known...); len(known) > 0 && len(taken) > 0 {
			r.log.Info("operations are computed of these fields", "fields", stream.Few(taken))
		}
	}
	if len(bare) > 0 {
		r.log.Warn("no field of these topics is aggregated", "topics", stream.Few(bare))
	}
}
