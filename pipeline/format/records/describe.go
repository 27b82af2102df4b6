package records

import (
	"context"
	"errors"
	"slices"

	"github.com/aggrun/aggrun/internal/inquiry"
	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/formats"
	"github.com/aggrun/aggrun/spec"
)

// This file describes sinks in their registry. The serde's lock is not held while a
// registry is asked, so that others can decode meanwhile.

// Describe adds the fields of a topic's schema to its shard, and registers the sink
// schema that follows from them.
func (s *Serde) Describe(ctx context.Context, topic string, partitions int, schema *format.Schema) error {
	sh, err := s.learn(topic, partitions, schema)
	if sh == nil || err != nil {
		return err
	}
	for _, sink := range s.plan.Outputs(topic) {
		if _, err := s.encoding(ctx, sh, sink); err != nil {
			return err
		}
	}
	return nil
}

// Learn does what Describe does, but registers nothing.
func (s *Serde) Learn(topic string, partitions int, schema *format.Schema) error {
	_, err := s.learn(topic, partitions, schema)
	return err
}

// Output returns what the results in the sink of a topic have so far, or nil if the topic has nothing
// to aggregate.
func (s *Serde) Output(topic string) (*stream.Output, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.of(topic)
	if len(t.layouts[t.source].Fields)+len(s.plan.Spec.Aggregates) == 0 {
		return nil, nil
	}
	out, err := s.outputOf(t.shard)
	return &out, err
}

// learn adds the fields of a topic's schema to its shard. It returns nil as long as the
// sink has nothing to register.
func (s *Serde) learn(topic string, partitions int, schema *format.Schema) (*shard, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.of(topic)
	t.partitions.count.Store(int32(partitions))
	t.latest = schema
	s.byTopic[topic] = t
	if schema == nil {
		return nil, nil
	}
	if err := s.grow(t, schema); err != nil {
		return nil, err
	}
	s.warnOfSeconds(t, schema)
	if len(t.layouts[t.source].Fields)+len(s.plan.Spec.Aggregates) == 0 {
		return nil, nil
	}
	return t.shard, nil
}

// encoding returns an encoder for everything that the layouts have, after its schema is
// registered. For each sink this happens one after the other, so that the registered
// schema only grows.
func (s *Serde) encoding(ctx context.Context, sh *shard, sink string) (format.Encoder, error) {
	sh.registering.Lock()
	defer sh.registering.Unlock()
	s.mu.Lock()
	encoder := sh.encoders[sink]
	s.mu.Unlock()
	if encoder != nil {
		return encoder, nil
	}
	return s.replaceEncoder(ctx, sh, sink)
}

// replaceEncoder gives a sink a new encoder. After an error it keeps the old one. The caller holds sh.registering.
func (s *Serde) replaceEncoder(ctx context.Context, sh *shard, sink string) (format.Encoder, error) {
	out, grown, err := s.output(sh)
	if err != nil {
		return nil, err
	}
	encoder, err := s.newEncoder(ctx, sink, out)
	if err != nil {
		return nil, err
	}
	encoder = s.withTwins(encoder, sink, out)
	s.mu.Lock()
	defer s.mu.Unlock()
	if sh.grown == grown {
		sh.encoders[sink] = encoder
	}
	return encoder, nil
}

// registerAgain registers the schema of a sink although it has an encoder.
func (s *Serde) registerAgain(ctx context.Context, sink string) error {
	sh := s.sinkShard(sink)
	sh.registering.Lock()
	defer sh.registering.Unlock()
	_, err := s.replaceEncoder(ctx, sh, sink)
	return err
}

// newEncoder makes an encoder for what out has. If the format has schemas, it registers
// that one first.
func (s *Serde) newEncoder(ctx context.Context, sink string, out stream.Output) (format.Encoder, error) {
	f, results := formats.Of(s.plan.Spec.Sink.Format), format.Results{Topic: sink, Sink: s.plan.SizeOf(sink).Spec.Sink, Output: out, Empty: s.empty}
	if f.SinkSchema == nil {
		results.Output = s.outputIn(sink, out)
		return f.NewEncoder(results), nil
	}
	id, err := s.registerOutput(ctx, sink, out)
	if errors.As(err, new(*stream.Stop)) {
		id, err = s.registerOutput(ctx, sink, out) // another worker may just have registered another name, or other types of group values
	}
	if err != nil {
		return nil, err
	}
	results.SchemaID, results.Output = id, s.outputIn(sink, out) // registering may have added types
	return f.NewEncoder(results), nil
}

// output returns what to make the encoder of a sink for, and how often the sink had grown by then.
func (s *Serde) output(sh *shard) (out stream.Output, grown int, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	out, err = s.outputOf(sh)
	return out, sh.grown, err
}

// registerOutput registers the schema of a sink's records.
func (s *Serde) registerOutput(ctx context.Context, sink string, out stream.Output) (int32, error) {
	ctx = inquiry.Join(ctx) // Register has nothing to do if the schema is the latest one.
	registered, err := s.sink.Latest(inquiry.InPassing(ctx), sink+"-value")
	if err != nil && !isSchemaError(err) { // a schema that is not ours: registering reports that
		return 0, err
	}
	schema, err := s.SinkSchema(sink, out, registered)
	if err != nil {
		return 0, err
	}
	id, err := s.sink.Register(ctx, sink+"-value", schema)
	if watcher, ok := s.Problems.(sinkWatcher); ok && err == nil {
		watcher.Registered(sink, id, schema, func(ctx context.Context) error { return s.registerAgain(ctx, sink) })
	}
	return id, err
}

// SinkSchema derives the schema of a sink's records. If one is registered, it keeps the names that the
// record has there, and the types of group values and aggregates: the records in the sink may come from
// writer schemas that this process has not met.
func (s *Serde) SinkSchema(sink string, out stream.Output, registered *format.Schema) (*format.Schema, error) {
	if registered != nil {
		keepRegistered(&out, registered)
	}
	schema, err := formats.Of(s.plan.Spec.Sink.Format).SinkSchema(sink, s.plan.SizeOf(sink).Spec.Sink, s.outputIn(sink, out))
	if errors.Is(err, format.ErrWideSink) {
		return nil, stream.Stopf("cannot derive the %v. If fields has ranges of elements, select whole arrays instead, as in \"*[:]\", "+
			"which take one field for each operation. Otherwise write %s, since JSON needs no schema",
			err, s.plan.Spec.Advise(advice.Set("sink.format", string(spec.FormatJSON))))
	}
	if err != nil {
		return nil, stream.Stopf("cannot derive the schema of sink topic %s: %v", sink, err)
	}
	return schema, nil
}

func keepRegistered(out *stream.Output, registered *format.Schema) {
	out.Formerly = registered.Names()
	keepTypes(out.Aggregates, registered)
	for i := range out.Group {
		g := &out.Group[i]
		if info, ok, err := registered.Field(g.Name); ok && err == nil {
			g.Types = append(g.Types, info.KeyTypes...)
			slices.Sort(g.Types)
			g.Types = slices.Compact(g.Types)
		}
	}
}
