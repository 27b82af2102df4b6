package plan

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/plainjson"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file looks at the last records in sinks. After a rollback, the latest schema of a sink's subject
// is not that of its results, so the records decide.

// lastResult is the newest result of a pipeline in a sink.
type lastResult struct {
	format spec.Format
	schema *format.Schema // of Avro; nil if it is not known
	names  []string       // of its fields after time, window_size and count; nil if they are not known
	size   time.Duration  // 0 if it is not known
	key    []byte

	time spec.SinkTime // the sink.time under which it was written; never empty
}

func (w *online) readLastResults(ctx context.Context, v *version, tails map[string]*cluster.Tail) error {
	for sink := range v.existing {
		var newest *kgo.Record
		latest := int64(stream.None)
		for _, r := range tails[sink].Records {
			if end, ours := records.WindowEnd(r, v.id()); ours && end >= latest {
				newest, latest = r, end
			}
		}
		v.deployed.empty[sink] = tails[sink].Err == nil && neverWritten(tails[sink])
		if newest == nil {
			continue
		}
		last, err := w.decodeResult(ctx, v, newest)
		if err != nil {
			return err
		}
		last.time = records.SinkTimeOf(newest)
		v.deployed.last[sink] = last
	}
	return nil
}

// pastBackfills limits the search for results of workers. What is not found by then is not compared.
const pastBackfills = 10 * time.Second

// lookPastBackfills replaces the results of backfills in the tails of sinks by the last records before
// them. A backfill may have another version of the spec than the deployed one.
func (w *online) lookPastBackfills(ctx context.Context, tails map[string]*cluster.Tail) {
	backfilled := func(r *kgo.Record) bool { return records.BackfillMark(r) != nil }
	var sinks []string
	for sink, tail := range tails {
		if slices.ContainsFunc(tail.Records, backfilled) {
			sinks, tail.Records = append(sinks, sink), slices.DeleteFunc(tail.Records, backfilled)
		}
	}
	_, _ = w.Cluster().LastWritten(ctx, sinks, pastBackfills, slog.New(slog.DiscardHandler), func(r *kgo.Record) (bool, error) {
		if !backfilled(r) {
			tails[r.Topic].Records = append(tails[r.Topic].Records, r)
		}
		return true, nil
	})
}

func neverWritten(tail *cluster.Tail) bool {
	for _, b := range tail.Bounds {
		if b.End.High > 0 {
			return false
		}
	}
	return true
}

func (w *online) decodeResult(ctx context.Context, v *version, r *kgo.Record) (*lastResult, error) {
	id, body, err := format.Header(r.Value)
	if err != nil {
		return plainResult(r), nil //nolint:nilerr // a value without a schema id has no schema
	}
	last := &lastResult{format: spec.FormatAvro, key: r.Key}
	schemas, err := w.Schemas(v.Plan)
	if err == nil {
		last.schema, err = schemas.OfResult(ctx, r.Topic, id)
	}
	if errors.As(err, new(*stream.Stop)) || errors.As(err, new(*registry.SchemaError)) {
		return last, nil // Check reports what is wrong with the registry
	}
	if last.schema == nil {
		return last, err
	}
	for _, f := range last.schema.All() {
		last.names = append(last.names, f.Name)
	}
	value, _ := last.schema.Value(body) // then the size is not known
	last.names, last.size = without(last.names, windowFields), windowSize(value)
	return last, nil
}

func plainResult(r *kgo.Record) *lastResult {
	var names []string
	text, format := records.PlainResult(r)
	for _, l := range plainjson.Leaves(text, "") {
		names = append(names, l.Steps[0].Key) // a group value may be an object
	}
	var value any
	_ = json.Unmarshal(text, &value) // then the size is not known
	return &lastResult{format: format, key: r.Key, names: without(names, windowFields), size: windowSize(value)}
}

// windowFields are in every result.
var windowFields = []string{"time", "window_size", "count"}

func windowSize(result any) time.Duration {
	fields, _ := result.(map[string]any)
	s, _ := strconv.ParseFloat(fmt.Sprint(fields["window_size"]), 64) // a float64 or a json.Number
	return time.Duration(math.Round(s * 1e9))
}

// foreignRecords finds sinks whose last records are not this pipeline's. Older ones that others wrote
// before it took the sink over do not count. Startup judges the sinks of topics without commits.
func (v *version) foreignRecords(tails map[string]*cluster.Tail, commits cluster.Commits) (found []finding.Finding) {
	committed := slices.DeleteFunc(slices.Clone(v.topics), func(t *topic) bool { return !commits.Has(stream.Partition{Topic: t.name}) })
	for _, sink := range v.sinksOf(committed) {
		if _, exists := v.existing[sink]; !exists {
			continue
		}
		var own, foreign time.Time
		writer := ""
		for _, r := range tails[sink].Records {
			if _, ours := records.WindowEnd(r, v.id()); ours && r.Timestamp.After(own) {
				own = r.Timestamp
			} else if !ours && r.Timestamp.After(foreign) {
				foreign, writer = r.Timestamp, writerOf(r)
			}
		}
		if !foreign.IsZero() && !foreign.Add(v.Spec.Window.Size).Before(own) {
			found = append(found, finding.New(finding.SinkShared, "Sink %s has records of %s, so its consumers would get "+
				"two kinds of records. Write to another sink.topic.", sink, writer).On(sink).At(v.Spec, "sink.topic"))
		}
	}
	return found
}

func writerOf(r *kgo.Record) string {
	if i := slices.IndexFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == records.HeaderPipeline }); i >= 0 {
		return "pipeline " + string(r.Headers[i].Value)
	}
	return "another program"
}
