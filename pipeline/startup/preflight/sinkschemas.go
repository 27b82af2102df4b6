package preflight

import (
	"cmp"
	"context"
	"errors"
	"log/slog"

	"github.com/aggrun/aggrun/internal/inquiry"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/format/registry"
)

// This file derives the schemas of sinks, and asks their registry whether it would take them.

// checkSinkSchemas refuses the topics whose fields make the schema of their sink impossible.
func checkSinkSchemas(ctx context.Context, c *check, all Topics) {
	if c.Sample > 0 {
		c.readTails(ctx, all)
	}
	cluster.Each(all.BySink(), func(shared Topics) {
		trial := c.schemas.Trial(slog.New(slog.DiscardHandler))
		learnRunning(c, trial, shared[0].Sink)
		var out *stream.Output
		var first *Topic
		for _, a := range shared {
			if more, err := learn(ctx, c, trial, a); err != nil {
				a.spoil(withCode(finding.FieldConflict, c.source(a).Path, err))
			} else if more != nil {
				out, first = more, cmp.Or(first, a)
			}
		}
		if sink := c.report.Sinks[shared[0].Sink]; c.plan.Spec.Export.Enabled() && c.Running == nil {
			sink.Described = describedOutput(c, shared)
			sink.Sampled = out
		}
		if out == nil || !c.plan.Spec.Sink.NeedsRegistry() {
			return
		}
		if err := deriveSchema(ctx, c, trial, c.report.Sinks[first.Sink], *out); err != nil {
			first.spoil(withCode(finding.SinkIncompatible, "sink", err))
		}
	})
}

// describedOutput returns what a worker knows about the results of a sink before it has read a record.
func describedOutput(c *check, shared Topics) *stream.Output {
	trial := c.schemas.Trial(slog.New(slog.DiscardHandler))
	for _, a := range shared {
		_ = a.Teach(trial) // The topic has been refused if this fails.
	}
	out, _ := trial.Output(shared[0].Name)
	return out
}

// spoil refuses a topic, and with it the others of its sink.
func (a *Topic) spoil(err error) {
	a.spoilsSink = true
	a.refuse(err)
}

// Teach tells a serde of the schemas of a topic. It registers nothing.
func (a *Topic) Teach(serde *records.Serde) error {
	if serde.Keep(a.Kept); a.Key != nil {
		serde.DescribeKey(a.Name, a.Key)
	}
	if len(a.Schemas) == 0 {
		return serde.Learn(a.Name, len(a.Partitions), nil)
	}
	for _, schema := range a.Schemas {
		if err := serde.Learn(a.Name, len(a.Partitions), schema); err != nil {
			return err
		}
	}
	return nil
}

// learnRunning adds the topics that a sink has already.
func learnRunning(c *check, trial *records.Serde, sink string) {
	if c.Running == nil {
		return
	}
	for _, name := range c.Running.Topics {
		if a := c.Memory.read[name]; a != nil && c.plan.Sink(name) == sink {
			_ = a.Teach(trial) // they were checked
		}
	}
}

// learn adds a topic to its sink. It returns what results have by then, or nil if the topic's fields
// are not known. Those of plain JSON join with its records, so only a sample shows them. A start
// takes one if the registry may refuse the schema: it must not take over from a version that works.
// That holds for a sink that is still to be created too, since a subject outlives its topic.
func learn(ctx context.Context, c *check, trial *records.Serde, a *Topic) (*stream.Output, error) {
	if err := a.Teach(trial); err != nil {
		return nil, err
	}
	known := len(a.Schemas) > 0
	if c.isPlain(a) && (c.Sample > 0 || c.plan.Spec.Sink.NeedsRegistry()) {
		decoder := trial.NewDecoder()
		for _, rec := range a.Last() {
			b, _ := cluster.DecodeOne(ctx, decoder, rec)
			known = known || len(b.Offsets) > 0
		}
	}
	if !known {
		return nil, nil
	}
	return trial.Output(a.Name)
}

// deriveSchema finds the schema of a sink, and returns why the registry would refuse it.
func deriveSchema(ctx context.Context, c *check, trial *records.Serde, sink *Sink, out stream.Output) (err error) {
	ctx, cancel := inquiry.WithTimeout(ctx, c.Limits.Registry)
	defer cancel()
	if sink.Exists {
		ctx = inquiry.OfExistingSink(ctx)
	}
	sink.Registered, err = c.schemas.OfSink(ctx, sink.Name)
	foreign := errors.As(err, new(*registry.SchemaError)) // the registry will say what that means
	if err != nil && !foreign {
		return err
	}
	if sink.Schema, err = trial.SinkSchema(sink.Name, out, sink.Registered); err != nil {
		return err
	}
	if !foreign && (sink.Registered == nil || sameSchema(sink.Schema, sink.Registered)) {
		return nil
	}
	return c.schemas.Compatible(ctx, sink.Name, sink.Schema)
}

// sameSchema reports whether a schema is the registered one.
func sameSchema(derived, registered *format.Schema) bool {
	return registered != nil && format.SameText(derived.Text(), registered.Text())
}
