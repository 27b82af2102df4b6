package main

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"runtime"
	"sync"
	"time"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/flags"
	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/dashboard"
	"github.com/aggrun/aggrun/dashboard/page"
	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/worker/monitor"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/aggrun/aggrun/spec"
)

// listening has the address for the page, metrics and health, if any.
type listening struct {
	address    string
	always     bool // without an address, take a free port
	partitions bool // metrics of each partition
	profiles   bool // serve /debug/pprof/
	public     bool // serve everything to clients that are not on loopback
}

func (l *listening) bindListen(fs *pflag.FlagSet) {
	usage := "serve the status page, metrics and health checks at `ADDRESS`, which is HOST:PORT, or a PORT on 127.0.0.1; 0 picks a free port"
	if l.always {
		usage += " (default 8080, or a free port if 8080 is in use)"
	}
	flags.Under(troubleshooting, fs, func(fs *pflag.FlagSet) {
		fs.StringVar(&l.address, "listen", "", usage)
		flags.OrEnvironment(fs, "listen", "AGGRUN_LISTEN")
		fs.BoolVar(&l.partitions, "partition-metrics", false, "export metrics per partition and sink, instead of one value per pipeline")
		flags.OrEnvironment(fs, "partition-metrics", "AGGRUN_PARTITION_METRICS")
		fs.BoolVar(&l.public, "public-status", false, "show the status page, with its results, to other machines, "+
			"which otherwise get only the metrics and health checks")
		flags.OrEnvironment(fs, "public-status", "AGGRUN_PUBLIC_STATUS")
	})
}

// usualPort is where a demonstration listens.
const usualPort = "8080"

func (l *listening) listen() (net.Listener, error) {
	if l.address != "" || !l.always {
		return dashboard.Listen(l.address)
	}
	at, err := dashboard.Listen(usualPort)
	if err != nil {
		at, err = dashboard.Listen("0")
	}
	return at, err
}

// observed is what is known of the pipelines that run with a configuration.
type observed struct {
	monitor *monitor.Monitor
	history *dashboard.History
	reloads *dashboard.Reloads
}

// observe watches the pipelines that will run with cfg, until ctx ends.
func observe(ctx context.Context, cfg *supervisor.Config) *observed {
	o := &observed{&monitor.Monitor{}, &dashboard.History{}, dashboard.NewReloads(time.Now())}
	cfg.Monitor = o.monitor
	go o.history.Watch(ctx, o.monitor.Pipelines)
	return o
}

// serve shows the page, metrics and health of the pipelines that run with cfg, until stop is
// called. url is "" if nothing is served. It returns an error if the address is not available.
func (l *listening) serve(ctx context.Context, o *observed, cfg *supervisor.Config) (url string, stop func(), err error) {
	if l.address == "" && !l.always {
		return "", func() {}, nil
	}
	at, err := l.listen()
	if err != nil {
		return "", nil, err
	}
	views, err := sinksOf(cfg)
	if err != nil {
		return "", nil, err
	}
	build := dashboard.Build{Version: version(), Go: runtime.Version()}
	clients := dashboard.NewClients()
	cfg.Options = append(cfg.Options, kgo.WithHooks(clients))
	pages := &page.Pages{
		Pipelines: o.monitor.Pipelines, Plans: o.monitor.Plan, History: o.history,
		Results: views, Build: build, Worker: nameOf(cfg), Flags: cfg.Flags, Began: time.Now(), Now: time.Now,
	}
	gatherer := dashboard.Totals
	if l.partitions {
		gatherer = dashboard.Gatherer
	}
	health := dashboard.Handler(o.monitor.Pipelines, o.reloads.With(gatherer(o.monitor.Pipelines, clients, build, time.Now)), time.Now)
	all := l.routes(pages.Handler(), health)
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx)) // pipelines that are shutting down are reported too
	var served sync.WaitGroup
	served.Go(func() {
		if err := dashboard.Serve(ctx, at, all); err != nil {
			cfg.Log.Error("The HTTP server has failed, so the status page, metrics and health checks are unavailable. "+
				"The pipelines are still running. Restart the worker to restore the server.", "error", err)
		}
	})
	return "http://" + at.Addr().String(), func() { cancel(); served.Wait(); views.Close() }, nil
}

// routes gives the metrics and the health checks to every client. Whatever else is added here is private.
func (l *listening) routes(pages, health http.Handler) http.Handler {
	private := http.NewServeMux()
	private.Handle("/", pages)
	if l.profiles {
		serveProfiles(private)
	}
	all := http.NewServeMux()
	all.Handle("/", dashboard.Private(private))
	for _, route := range []string{"/metrics", "/livez", "/readyz", "/startedz"} {
		all.Handle(route, health)
	}
	if l.public {
		return dashboard.Public(all)
	}
	return all
}

// nameOf tells processes of a group apart.
func nameOf(cfg *supervisor.Config) string {
	name := "group " + cfg.Group
	if cfg.Instance != "" {
		name = "worker " + cfg.Instance + " of " + name
	}
	return name
}

// sinksOf returns the results in the sinks of the pipelines that run with cfg.
func sinksOf(cfg *supervisor.Config) (*results.Views, error) {
	cluster := cmp.Or(cfg.Cluster, &connect.Cluster{Brokers: cfg.Brokers})
	views := &results.Views{Cluster: results.Cluster{Options: cluster.Options()}}
	access := cfg.Access[spec.SinkRegistry]
	if access == nil {
		access = connect.Open(spec.SinkRegistry, cfg.Registries[spec.SinkRegistry])
	}
	if access.URL == "" {
		return views, nil
	}
	var err error
	views.Registry, err = registry.New(access, slog.New(slog.DiscardHandler)) // the pipelines log what it does not answer
	return views, err
}

// served tells where the page, metrics and health are.
func served(s streams, url string) {
	if url != "" {
		fmt.Fprintf(s.err, "serving the page at %s/, metrics and health at %s/metrics, /livez and /readyz\n", url, url)
	}
}
