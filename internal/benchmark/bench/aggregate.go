package bench

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/aggrun/aggrun/spec"
)

// Chosen is the pipeline to measure, in the form in which processes receive it.
type Chosen struct {
	Paths   []string `json:"paths"` // of specs
	Tags    []string `json:"tags,omitempty"`
	Exclude []string `json:"exclude,omitempty"`
	Only    string   `json:"only,omitempty"` // its name; "" if the specs have only one
	// Format is the format of records and results. It overrides that of the
	// pipeline.
	Format spec.Format `json:"format,omitempty"`
}

// Load finds the pipeline in its specs. It checks the pipeline before it is
// changed, so that messages have the user's names and positions.
func (c Chosen) Load() (spec.Pipeline, error) {
	loaded, err := spec.Load(c.Paths, spec.Options{Tags: c.Tags, Exclude: c.Exclude})
	if err != nil {
		return spec.Pipeline{}, err
	}
	var names []string
	for _, p := range loaded.Pipelines {
		if p.Name == c.Only || c.Only == "" && len(loaded.Pipelines) == 1 {
			_, err := planner.Compile(p, planner.Options{})
			return c.inFormat(p), err
		}
		names = append(names, p.Name)
	}
	return spec.Pipeline{}, fmt.Errorf("choose one of these pipelines with --only: %s", strings.Join(names, ", "))
}

// inFormat returns the pipeline with the chosen format, if there is one, for both
// sources and sink. A pipeline that reads series needs its own format.
func (c Chosen) inFormat(p spec.Pipeline) spec.Pipeline {
	if c.Format == "" || p.Sources[0].Format.Series() != nil {
		return p
	}
	p.Sink.Format = c.Format
	for i := range p.Sources {
		p.Sources[i].Format = c.Format
	}
	return p
}

// setFormat gives the records the format that the pipeline's sources read.
func (l *Load) setFormat(p spec.Pipeline) error {
	f := cmp.Or(p.Sources[0].Format, spec.FormatAvro)
	for _, s := range p.Sources {
		if other := cmp.Or(s.Format, spec.FormatAvro); other != f {
			return fmt.Errorf("some sources of the pipeline are %s and some %s: choose one with --format", f, other)
		}
	}
	if l.Plain = f == spec.FormatJSON; !l.Plain && f != spec.FormatAvro {
		l.Format = f
	}
	return nil
}

// onto returns the pipeline with the bench's topics in place of its own. A single
// source reads all topics, by a glob if there are several. Several sources share
// them out. The names of the sink topics begin with sinks.
func onto(p spec.Pipeline, name, sinks string, topics []string) (spec.Pipeline, error) {
	if len(p.Sources) > len(topics) {
		return p, fmt.Errorf("the pipeline has %d sources, so --topics must be at least that number", len(p.Sources))
	}
	dealt := make([][]string, len(p.Sources))
	for i, topic := range topics {
		dealt[i%len(dealt)] = append(dealt[i%len(dealt)], topic)
	}
	if len(dealt) == 1 && len(topics) > 1 {
		dealt[0] = []string{strings.TrimRight(topics[0], "0123456789") + "???"}
	}
	for i := range p.Sources {
		s := &p.Sources[i]
		s.Topics, s.Regex, s.Exclude = dealt[i], "", nil
		if s.Schema != nil { // the bench's records have their own schema, in a registry
			if s.Schema = nil; s.Format == spec.FormatProtobuf {
				s.Format = spec.FormatAvro
			}
		}
	}
	sink := "results"
	if strings.Contains(p.Sink.Topic, "{") {
		sink = "{topic}"
	}
	p.Name, p.ID = name, ""
	p.Sink.Topic, p.Sink.Create, p.Sink.Replication = sinks+"-"+sink, true, -1
	p.Sink.Config = topicConfig() // results are as old as their records
	return p, nil
}

// aggregate runs the pipeline like run --until-end.
func (j Job) aggregate(ctx context.Context, log *slog.Logger, m *meter) (Sample, time.Time, error) {
	plan, err := j.plan(j.Name, j.Sinks, j.Topics)
	if err != nil {
		return Sample{}, time.Time{}, err
	}
	cfg := j.config(plan, log, m)
	cfg.UntilEnd = true
	cfg.CloseOpen = j.CloseOpen
	reports, err := supervisor.Run(ctx, cfg, []*planner.Plan{plan})
	if err == nil {
		err = ctx.Err()
	}
	if err != nil {
		return Sample{}, time.Time{}, err
	}
	s, err := j.account(reports[0])
	return s, reports[0].Last, err
}

// plan returns the plan of the pipeline under another name. It reads the given
// topics.
func (j Job) plan(name, sinks string, topics []string) (*planner.Plan, error) {
	p, err := j.Pipeline.Load()
	if err != nil {
		return nil, err
	}
	if p, err = onto(p, name, sinks, topics); err != nil {
		return nil, err
	}
	return planner.Compile(p, planner.Options{})
}

// config returns the configuration of one pipeline. Its clients report to the hook.
func (j Job) config(plan *planner.Plan, log *slog.Logger, hook kgo.Hook) supervisor.Config {
	registries := map[string]string{spec.SourceRegistry: j.Source, spec.SinkRegistry: j.Sink}
	access := map[string]*connect.Registry{spec.SinkRegistry: j.Access[spec.SinkRegistry], spec.SourceRegistry: j.Access[spec.SourceRegistry]}
	for _, s := range plan.Spec.Sources {
		registries[s.Registry], access[s.Registry] = j.Source, j.Access[spec.SourceRegistry]
	}
	return supervisor.Config{
		Brokers: j.Brokers, Cluster: j.Kafka, Registries: registries, Access: access, Group: plan.Spec.Name,
		Start: &spec.Start{Kind: spec.StartEarliest},
		Log:   log, Options: []kgo.Opt{kgo.WithHooks(hook)},
		Fatal: func(err error) {
			log.Error("The benchmark is stopping because the outcome of a transaction is unknown.", "error", err)
			os.Exit(1)
		},
	}
}

// account checks that every record was aggregated, or left out as the spec
// requires.
func (j Job) account(r supervisor.Report) (Sample, error) {
	var all engine.Counts
	for _, of := range r.Counts {
		all.Add(of)
	}
	c := all.Records() // one may have several rows
	done := c.Aggregated + c.Filtered + c.Duplicate
	if !j.Ordered {
		done += c.Late
	}
	if done != j.Records || all.Offsets() != j.Records {
		return Sample{}, fmt.Errorf("the measurement is invalid, because not all records were counted. Of %d "+
			"records, %d were aggregated, %d filtered, %d late, %d skipped and %d bad, and %d had other outcomes",
			j.Records, c.Aggregated, c.Filtered, c.Late, c.Skipped, c.Bad, c.Other)
	}
	return Sample{Results: r.Results, Filtered: c.Filtered, Late: c.Late}, nil
}
