package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/flags"
	"github.com/aggrun/aggrun/pipeline/broker/embedded"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
)

func devCommand(s streams) *cobra.Command {
	o := &devOptions{listening: listening{always: true}, cluster: embedded.Options{AutoCreate: true}}
	c := &cobra.Command{
		Use:   "dev",
		Short: "Run a Kafka broker and registries for development",
		Long: `Dev runs a small Kafka broker and two schema registries on this machine until you
press Ctrl-C. It prints the environment variables that point other commands at them.
Use it for development only, because there is no replication, and topics are lost
when it stops unless you set --dir. As in Kafka, producers can auto-create topics.

With -f, it also runs your pipelines on that broker, creates the topics that they
name, and serves a page with their results. SIGHUP reloads the specs.`,
		Example: `  # Start it in the background, and point this shell at it.
  aggrun dev > dev.env & sleep 1; source dev.env

  # Create example topics, fill them, and aggregate them.
  aggrun init-example && aggrun produce --max-messages 100
  aggrun run -f examples/seed --until-end

  # Run your pipelines, too. They read what your programs write to the broker.
  aggrun dev -f examples/seed`,
		RunE: func(c *cobra.Command, _ []string) error { return o.run(c.Context(), s) },
	}
	fs := c.Flags()
	flags.Number(fs, &o.cluster.KafkaPort, "kafka-port", 9092, 0, math.MaxUint16, "`PORT` of the broker; 0 picks a free port")
	flags.Number(fs, &o.cluster.SourceRegistryPort, "source-registry-port", 8081, 0, math.MaxUint16, "`PORT` of the source registry; 0 picks a free port")
	flags.Number(fs, &o.cluster.SinkRegistryPort, "sink-registry-port", 28081, 0, math.MaxUint16, "`PORT` of the sink registry; 0 picks a free port")
	fs.StringVar(&o.cluster.Dir, "dir", "", "keep topics and schemas in the folder `DIR`")
	o.specs.bind(fs)
	o.bindListen(fs)
	o.bindLog(fs, "info")
	return c
}

// devOptions are the flags of dev.
type devOptions struct {
	specs
	listening
	logging
	cluster embedded.Options
}

func (o *devOptions) run(ctx context.Context, s streams) error {
	cluster, err := embedded.Start(o.cluster)
	if err != nil {
		return err
	}
	return errors.Join(o.within(ctx, cluster, s), cluster.Close())
}

// within runs the pipelines, if there are any, on the cluster until ctx ends.
func (o *devOptions) within(ctx context.Context, cluster *embedded.Cluster, s streams) error {
	run := func(ctx context.Context) error { <-ctx.Done(); return nil }
	if len(o.paths) > 0 {
		var err error
		if run, err = o.pipelines(ctx, cluster, s); err != nil {
			return err
		}
	}
	fmt.Fprintf(s.out, "export AGGRUN_BROKERS=%s\nexport AGGRUN_SOURCE_REGISTRY=%s\nexport AGGRUN_SINK_REGISTRY=%s\n",
		strings.Join(cluster.Brokers(), ","), cluster.SourceRegistry(), cluster.SinkRegistry())
	kept := "in memory"
	if o.cluster.Dir != "" {
		kept = "in " + o.cluster.Dir
	}
	fmt.Fprintf(s.err, "An embedded broker and registries are running, for development only. Their data is %s. Press "+
		"Ctrl-C to stop them.\n", kept)
	return run(ctx)
}

// pipelines returns what runs the pipelines of the specs on the cluster, until its context ends.
func (o *devOptions) pipelines(ctx context.Context, cluster *embedded.Cluster, s streams) (run func(context.Context) error, err error) {
	loaded, plans, err := o.load()
	if err != nil {
		return nil, err
	}
	createSources(cluster, plans)
	cfg := within(cluster, loaded, "dev", o.logger(s.err), s)
	// The group and the addresses come from the embedded cluster, so the command line does not have them.
	cfg.Flags = append(repeatFlags(o.flags), "--group", cfg.Group, "--brokers", strings.Join(cfg.Brokers, ","),
		"--source-registry", cluster.SourceRegistry(), "--sink-registry", cluster.SinkRegistry())
	watched := observe(ctx, &cfg)
	url, unlisten, err := o.serve(ctx, watched, &cfg)
	if err != nil {
		return nil, err
	}
	served(s, url)
	signals, stop := hangups(ctx)
	reloader{specs: o.specs, metrics: watched.reloads}.attach(ctx, &cfg, signals)
	return func(ctx context.Context) error {
		defer stop()
		defer unlisten()
		_, err := supervisor.Run(ctx, cfg, plans)
		return err
	}, nil
}

// createSources creates the topics that plans name and that none of them writes. Their producers can start only later.
func createSources(cluster *embedded.Cluster, plans []*planner.Plan) {
	for _, plan := range plans {
		for _, topic := range plan.Exact() {
			if !slices.ContainsFunc(plans, func(other *planner.Plan) bool { return other.Writes(topic) }) {
				_ = cluster.Fake().CreateTopic(topic, 1, nil) // it may be in --dir; the start reports one that is missing
			}
		}
	}
}
