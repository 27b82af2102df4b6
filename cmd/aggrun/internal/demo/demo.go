// Package demo implements `aggrun demo`, which runs pipelines on generated records and an embedded broker, so that a
// user can see results without a Kafka cluster.
//
// Prepare makes up topics and fields that fit the plans (invent.go, inventfields.go) and creates the topics. Demo.Run
// then produces records, runs the pipelines, reads their sinks and passes the results to package display. Unless the
// user gives a spec, the demo runs the one in demo.yaml on the topics in observatory.go.
package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/display"
	"github.com/aggrun/aggrun/cmd/aggrun/internal/example"
	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/pipeline/broker/embedded"
	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/aggrun/aggrun/spec"
)

// The demo's topics. It starts with demoPast of old records, so that there is something to see at
// once.
const (
	demoPartitions = 4
	demoFields     = 10
	demoPast       = 4 * time.Minute
)

// Demo is a producer, the pipelines, and a reader of their sinks.
type Demo struct {
	Topics []example.Topic

	cluster  *embedded.Cluster
	source   example.Source
	plans    []*planner.Plan
	sinks    []string
	produced example.Progress
	reports  []supervisor.Report
	own      bool // the plans are those of the demo's own spec
}

// Prepare invents topics that the plans read, and creates them on the cluster. If own is set, the plans are those
// of Spec, and get the topics of the observatory.
func Prepare(ctx context.Context, cluster *embedded.Cluster, plans []*planner.Plan, own bool) (*Demo, error) {
	for _, p := range plans {
		if p.Spec.Window.Spans != nil {
			return nil, p.Spec.Errorf("window.from", "the demo cannot generate spans. To try this spec on files of "+
				"records, use the eval command with --spans, or the test command")
		}
		for _, s := range p.Spec.Sources {
			if !s.NeedsRegistry() && s.Format != spec.FormatJSON {
				return nil, p.Spec.Errorf(s.Path+".format", "the demo can only generate records in plain JSON or "+
					"with a schema registry. To try this spec on a file of records, use the eval command")
			}
		}
	}
	names, err := inventTopics(plans)
	if err != nil {
		return nil, err
	}
	topics := inventFields(plans, names)
	if own {
		topics = observatory(plans[0].Spec.Sources[0].Format)
	}
	d := &Demo{Topics: topics, cluster: cluster, plans: plans, sinks: sinks(plans, example.Names(topics)), own: own}
	d.source = example.Source{
		Cluster:  &connect.Cluster{Brokers: cluster.Brokers()},
		Registry: connect.Open(spec.SourceRegistry, cluster.SourceRegistry()),
	}
	if _, err := d.source.Init(ctx, d.Topics, demoPartitions, -1); err != nil {
		return nil, err
	}
	return d, nil
}

// Warn tells of pipelines whose results a user would wait for in vain.
func (d *Demo) Warn(w io.Writer) {
	const instead = "To try it on files of records, use the eval or test command."
	for _, p := range d.plans {
		switch window := p.Spec.Window; {
		case window.Session > 0:
			fmt.Fprintf(w, "pipeline %s: generated records never pause, so its sessions may not end. %s\n", p.Spec.Name, instead)
		case window.Advance > demoPast:
			fmt.Fprintf(w, "pipeline %s: the demo runs in real time, so windows of %s take a long time to close. %s\n", p.Spec.Name, window.Length(), instead)
		}
	}
}

// settle is how long the pipelines continue after the producer has stopped.
const settle = 600 * time.Millisecond

// Run produces frequency records per second to each topic until ctx ends. The pipelines then continue
// for a moment. Results go to the display, and at the end a summary goes to messages.
func (d *Demo) Run(ctx context.Context, cfg supervisor.Config, frequency float64, to display.Display, messages io.Writer) error {
	schemas, err := registry.New(connect.Open(spec.SinkRegistry, d.cluster.SinkRegistry()), cfg.Log)
	if err != nil {
		return err
	}
	reader, err := results.Cluster{Options: d.source.Cluster.Options(), Registry: schemas}.Follow(d.sinks)
	if err != nil {
		return err
	}
	defer reader.Close()
	after, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	ended := make(chan error, 2)
	load := example.Load{Topics: d.Topics, Start: time.Now().Add(-demoPast).Truncate(time.Second), Frequency: frequency, Seed: 1, Calm: true}
	d.begin(ctx, after, stop, cfg, load, ended)
	shown, err := display.Follow(after, reader, to)
	if err := errors.Join(err, <-ended, <-ended); err != nil {
		return err
	}
	d.conclude(messages, shown)
	return nil
}

// begin starts the producer, which runs until ctx ends, and the pipelines, which
// run until after ends. The first failure stops both.
func (d *Demo) begin(ctx, after context.Context, stop func(), cfg supervisor.Config, load example.Load, ended chan<- error) {
	ctx, enough := context.WithCancel(ctx)
	context.AfterFunc(after, enough)
	go func() {
		var err error
		if d.produced, err = d.source.Produce(ctx, load, 0, nil); err != nil {
			stop()
		}
		time.AfterFunc(settle, stop)
		ended <- err
	}()
	go func() {
		var err error
		d.reports, err = supervisor.Run(after, cfg, d.plans)
		stop()
		ended <- err
	}()
}

// conclude prints a summary.
func (d *Demo) conclude(w io.Writer, shown display.Shown) {
	var sum engine.Counts
	for _, r := range d.reports {
		for _, c := range r.Counts {
			sum.Add(c)
		}
	}
	filtered := ""
	if sum.Filtered > 0 {
		filtered = fmt.Sprintf("%d filtered, ", sum.Filtered)
	}
	if sum.Duplicate > 0 {
		filtered += fmt.Sprintf("%d duplicates, ", sum.Duplicate)
	}
	fmt.Fprintf(w, "\n%d records produced, %d aggregated, %s%d late, %d dead letters\n", d.produced.Written, sum.Aggregated, filtered, sum.Late, sum.Bad)
	open := max(0, sum.Aggregated-shown.Records)
	if d.own {
		fmt.Fprintf(w, ownConclusion, shown.Results, shown.Records, open)
		return
	}
	if slices.ContainsFunc(d.plans, several) {
		fmt.Fprintf(w, "%d results written\n", shown.Results)
	} else {
		fmt.Fprintf(w, "%d windows written with %d records; %d records are in windows that are still open\n",
			shown.Results, shown.Records, open)
	}
	fmt.Fprint(w, whatNext)
}

// whatNext is what the demo of a user's spec ends with.
const whatNext = `
Next, try your own topics:
  aggrun help run          learn how to run pipelines, with examples
  aggrun demo -f SPEC      try a spec on generated records
  aggrun run -f SPEC       run it on your Kafka cluster
`

// several reports whether a window can have several results, or a record several
// windows.
func several(p *planner.Plan) bool {
	return len(p.Spec.GroupBy) > 0 || p.Spec.Window.Advance < p.Spec.Window.Size || len(p.Spec.Rollups) > 0
}
