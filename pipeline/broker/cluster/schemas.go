package cluster

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/inquiry"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/formats"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Schemas reads the registries of a plan. It keeps their clients to itself, since these can register.
type Schemas struct {
	plan       *planner.Plan
	source     []*registry.Client
	sink, keys *registry.Client
}

// NewSchemas takes the registry of each source, of the sink, and of keys beside plain JSON. Each is nil
// if it is not needed.
func NewSchemas(plan *planner.Plan, source []*registry.Client, sink, keys *registry.Client) *Schemas {
	return &Schemas{plan, source, sink, keys}
}

// Latest returns the newest schema of a subject in a source's registry, or nil if there is none. For a
// source with a schema file it returns that.
func (s *Schemas) Latest(ctx context.Context, source int, subject string) (*format.Schema, error) {
	if s.source[source] == nil {
		return formats.Load(s.plan.Spec.Sources[source])
	}
	return s.source[source].Latest(ctx, subject)
}

// Versions returns the last versions of a subject in a source's registry, the oldest first.
func (s *Schemas) Versions(ctx context.Context, source int, subject string) ([]*format.Schema, error) {
	if s.source[source] == nil {
		return nil, nil
	}
	return s.source[source].Versions(ctx, subject)
}

// ByID returns the schema of a topic's values with an id, or nil if the registry does not know it within patience.
func (s *Schemas) ByID(ctx context.Context, source int, topic string, id registry.ID, patience time.Duration) (*format.Schema, error) {
	return s.source[source].AwaitID(ctx, topic+"-value", id, patience)
}

// Framing returns the framing of a topic's values.
func (s *Schemas) Framing(source int, topic string) *records.Framing {
	return records.NewFraming(s.source[source], topic)
}

// IDs returns the schema ids of records of a topic, sorted. The worker reports records without an id.
func (s *Schemas) IDs(ctx context.Context, source int, topic string, of []*kgo.Record) (ids []registry.ID, err error) {
	framing := s.Framing(source, topic)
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

// OfSink returns the newest schema of a sink, or nil if there is none.
func (s *Schemas) OfSink(ctx context.Context, sink string) (*format.Schema, error) {
	return s.sink.Latest(inquiry.InPassing(ctx), sink+"-value")
}

// OfResult returns the schema of a result in a sink, or nil if the plan's registries do not know it.
func (s *Schemas) OfResult(ctx context.Context, sink string, id int32) (*format.Schema, error) {
	if s.sink == nil {
		return nil, nil
	}
	return s.sink.ByID(ctx, sink+"-value", id)
}

// Compatible returns a Stop if the sink's registry would refuse a schema as incompatible.
func (s *Schemas) Compatible(ctx context.Context, sink string, schema *format.Schema) error {
	return s.sink.Compatible(ctx, sink+"-value", schema)
}

// Trial returns a serde that decodes as a worker's does. It has no registry for sinks, so it cannot encode.
func (s *Schemas) Trial(log *slog.Logger) *records.Serde { return s.TrialOf(s.plan, log) }

// TrialOf is Trial for a variant of the plan, which has the same sources.
func (s *Schemas) TrialOf(plan *planner.Plan, log *slog.Logger) *records.Serde {
	return s.trial(plan, nil, log)
}

// EncodingTrial is Trial for a serde that can encode too. It registers the schemas of sinks in a stand-in for their registry.
func (s *Schemas) EncodingTrial(standIn *registry.Client, log *slog.Logger) *records.Serde {
	return s.trial(s.plan, standIn, log)
}

func (s *Schemas) trial(plan *planner.Plan, sink *registry.Client, log *slog.Logger) *records.Serde {
	trial := records.New(plan, s.source, sink, log)
	trial.PlainKeys = s.keys
	return trial
}
