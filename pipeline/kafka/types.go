package kafka

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/codec"
	"github.com/aggrun/aggrun/pipeline/internal/planner"
	"github.com/aggrun/aggrun/pipeline/internal/stream"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/aggrun/aggrun/pipeline/registry"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file compares a spec with topics that may hold several record types. Whether a pipeline starts
// must not depend on the type that came last. So a name is a mistake only if no version of a topic's
// subject has it. If a topic has no subject, nothing lists its types, and such a name gives a warning.

// lastTypes finds the types of a topic's last records, and returns their ids. If one of them can be
// used, the others are no error.
func (r *run) lastTypes(ctx context.Context, a *newTopic, last []*kgo.Record) (ids []registry.ID) {
	if ids, a.err = schemaIDs(ctx, records.NewFraming(r.source[a.source], a.Topic), last); a.err != nil {
		return nil
	}
	a.types, a.err = r.typesOf(ctx, a, ids, 0)
	if len(a.types) == 0 && a.err == nil && r.cfg.UntilEnd { // there is no next look
		a.types, a.err = r.typesOf(ctx, a, ids, r.cfg.Timing.Schema)
	}
	return ids
}

func (r *run) typesOf(ctx context.Context, a *newTopic, ids []registry.ID, patience time.Duration) (types []*codec.Schema, unusable error) {
	for _, id := range ids {
		switch schema, err := r.source[a.source].AwaitID(ctx, a.Topic+"-value", id, patience); {
		case errors.As(err, new(*registry.SchemaError)):
			unusable = err
		case err != nil:
			return nil, err
		case schema != nil:
			types = append(types, schema)
		}
	}
	if len(types) > 0 {
		return types, nil
	}
	return nil, unusable
}

// schemaIDs returns the schema ids of records, sorted. The worker reports records without an id.
func schemaIDs(ctx context.Context, framing *records.Framing, of []*kgo.Record) (ids []registry.ID, err error) {
	for _, rec := range of {
		id, _, err := framing.Split(ctx, rec.Value, rec.Headers)
		if err != nil && !errors.As(err, new(records.FrameError)) {
			return nil, err
		}
		if err == nil && !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, func(a, b registry.ID) int { return cmp.Compare(a.Number, b.Number) })
	return ids, nil
}

// unwrap makes the names of a topic's types begin where its source says.
func (r *run) unwrap(ctx context.Context, a *newTopic) (err error) {
	if a.schema != nil {
		a.types, err = r.unwrapSubject(ctx, a)
	} else if len(a.types) > 0 {
		r.untyped = append(r.untyped, a.source)
		var wrong error
		if a.types, wrong = r.unwrapped(a.source, a.types...); wrong != nil {
			r.log.Warn("the last records have no record where within leads", "topic", a.Topic, "reason", wrong)
		}
	}
	if !r.prepared {
		r.schemas[a.source] = append(r.schemas[a.source], a.types...)
	}
	return err
}

// unwrapSubject unwraps the latest schema of a topic, or else the other versions of its subject.
func (r *run) unwrapSubject(ctx context.Context, a *newTopic) ([]*codec.Schema, error) {
	if types, err := r.unwrapped(a.source, a.schema); err == nil {
		return types, nil
	}
	versions, err := r.source[a.source].Versions(ctx, a.Topic+"-value")
	if err != nil {
		return nil, err
	}
	return r.unwrapped(a.source, append(versions, a.schema)...)
}

// unwrapped returns the schemas that have a record at within, with the source's names. If none has
// one, the error is a Stop.
func (r *run) unwrapped(source int, schemas ...*codec.Schema) (types []*codec.Schema, err error) {
	s := r.plan.Spec.Sources[source]
	for _, schema := range schemas {
		if schema, err = schema.Within(s.Within); err == nil {
			types = append(types, schema.Called(r.plan.Names(source)))
		}
	}
	if len(types) == 0 && err != nil {
		return nil, &stream.Stop{Msg: r.plan.Spec.Errorf(s.Path+".within", "%v", err).Error()}
	}
	return types, nil
}

// checkTypes is checkFields for all types that the topics may hold.
func (r *run) checkTypes(ctx context.Context) error {
	missing := r.checkFields()
	if missing == nil {
		return nil
	}
	all, err := r.listedTypes(ctx)
	if err == nil {
		err = r.plan.CheckFields(func(source int) []planner.Schema { return all[source] })
	}
	if err == nil {
		r.warnOfMisfit("the newest schemas", missing)
	}
	return err
}

// listedTypes returns the versions of the topics' subjects, by source. A source has none if one of its
// topics has records and no subject.
func (r *run) listedTypes(ctx context.Context) ([][]planner.Schema, error) {
	schemas := slices.Clone(r.schemas)
	for _, topic := range r.topics.names() {
		source, _ := r.plan.SourceOf(topic)
		if r.source[source] == nil || slices.Contains(r.untyped, source) {
			schemas[source] = nil
			continue
		}
		versions, err := r.source[source].Versions(ctx, topic+"-value")
		if err != nil {
			return nil, err
		}
		for _, version := range versions {
			if types, err := r.unwrapped(source, version); err == nil { // otherwise it may have names of $record
				version = types[0]
			}
			schemas[source] = append(schemas[source], version)
		}
	}
	return describeAll(schemas), nil
}

func describeAll(schemas [][]*codec.Schema) [][]planner.Schema {
	all := make([][]planner.Schema, len(schemas))
	for source := range schemas {
		for _, s := range schemas[source] {
			all[source] = append(all[source], described{s})
		}
	}
	return all
}
