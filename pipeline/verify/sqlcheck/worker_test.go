//go:build sqlite

package sqlcheck

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/pipeline/broker/embedded"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/spec"
)

// This file runs a query as aggrun run --until-end --close-open does, without a broker.

var (
	source = stream.Partition{Topic: "t"}
	quiet  = slog.New(slog.DiscardHandler)
	now    = begin.Add(24 * time.Hour).UnixNano()
)

const template = `
pipelines:
  p: {source: t, window: 1h, aggregates: {n: count()}, sink: {format: json}}
`

// aggrun has what all runs share.
type aggrun struct {
	template spec.Pipeline
	registry *registry.Client
}

func newAggrun(t *testing.T) aggrun {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	path := filepath.Join(t.TempDir(), "spec.yaml")
	must(os.WriteFile(path, []byte(template), 0o600))
	loaded, err := spec.Load([]string{path}, spec.Options{})
	must(err)
	cluster, err := embedded.Start(embedded.Options{})
	must(err)
	t.Cleanup(func() { cluster.Close() })
	writer, err := sr.NewClient(sr.URLs(cluster.SourceRegistry()))
	must(err)
	for id := range int32(2) {
		_, err = writer.CreateSchema(t.Context(), source.Topic+"-value", sr.Schema{Schema: schemaOf(id + 1)})
		must(err)
	}
	reader, err := registry.New(connect.Open(spec.SourceRegistry, cluster.SourceRegistry()), quiet)
	must(err)
	return aggrun{loaded.Pipelines[0], reader}
}

func (a aggrun) run(ctx context.Context, q query, vm bool) ([]result, error) {
	plan, err := planner.Compile(q.pipeline(a.template), planner.Options{VM: vm})
	if err != nil {
		return nil, err
	}
	registries := []*registry.Client{nil}
	if q.table.format == spec.FormatAvro {
		registries[0] = a.registry
	}
	var decoded records.Buffer
	decoded.Reserve(len(q.table.records))
	if err := records.New(plan, registries, nil, quiet).Decode(ctx, source, q.table.records, &decoded); err != nil {
		return nil, err
	}
	end := int64(len(q.table.records))
	b := &broker{end: stream.End{Stable: end, High: end, Asked: now}}
	origin := checkpoint.Origin{Start: plan.Spec.Start, Now: now, UntilEnd: true, Present: map[stream.Partition]bool{source: true}, Stops: map[stream.Partition]int64{source: end}}
	positions, err := plan.Locate([]stream.Partition{source}, nil, origin, b)
	if err != nil {
		return nil, err
	}
	counts := map[string]int32{source.Topic: 1}
	b.events = []engine.Event{engine.Synced{Owned: []stream.Partition{source}, Counts: counts}, engine.Assigned{Positions: positions, Counts: counts}}
	b.batches = decoded.Batches
	return b.serve(engine.NewWorker(plan, b, true))
}

// broker has one partition. It implements engine.Client and checkpoint.Log.
type broker struct {
	end     stream.End
	events  []engine.Event
	batches []stream.Batch
	results []result
}

func (b *broker) serve(w *engine.Worker) ([]result, error) {
	for range 20 {
		if err := w.Step(); err != nil || w.Finished() {
			return byGroup(b.results), err
		}
	}
	return nil, errors.New("the worker does not finish")
}

func (b *broker) Poll(r engine.Request) (engine.Fetch, error) {
	f := engine.Fetch{Now: now, Events: b.events, Ends: map[stream.Partition]stream.End{source: b.end}}
	b.events = nil
	if len(r.Resume) > 0 {
		f.Batches, b.batches = b.batches, nil
	}
	return f, nil
}

func (b *broker) Commit(c *engine.Commit) (bool, error) {
	for _, r := range c.Results {
		group := make([]any, len(r.Group))
		for i, v := range r.Group {
			group[i] = groupValue(v)
		}
		for _, rank := range r.Aggregates[1:] { // The spec has one aggregate, so only a rank can follow.
			group = append(group, rank)
		}
		b.results = append(b.results, result{groupOf(group), r.Count, aggregateOf(r)})
	}
	return true, nil
}

func aggregateOf(r stream.Result) any {
	switch number, text := r.Aggregate(0); {
	case r.Items(0) != nil:
		return listOfResult(r.Items(0))
	case text != nil:
		return string(text)
	case !math.IsNaN(number):
		return number
	}
	return nil
}

// groupValue returns a value as SQLite has it.
func groupValue(v stream.GroupValue) any {
	switch {
	case v == nil:
		return nil
	case v.Type() == stream.KeyInteger:
		return v.Integer()
	case v.Type() == stream.KeyNumber:
		return v.Number()
	case v.Type() != stream.KeyBoolean:
		return string(v.Text())
	case v.Boolean():
		return int64(1)
	}
	return int64(0)
}

func (b *broker) Bounds([]stream.Partition) (map[stream.Partition]checkpoint.Bounds, error) {
	return map[stream.Partition]checkpoint.Bounds{source: {End: b.end}}, nil
}

func (b *broker) AtTime([]stream.Partition, int64) (map[stream.Partition]checkpoint.TimedOffset, error) {
	return nil, errors.ErrUnsupported // a start at the first record does not ask
}

func (b *broker) Newest([]stream.Partition) (map[stream.Partition]int64, error) {
	return nil, errors.ErrUnsupported
}
