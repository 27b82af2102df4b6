package supervisor

import (
	"cmp"
	"crypto/rand"
	"encoding/hex"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/internal/groupname"
	"github.com/aggrun/aggrun/internal/inquiry"
	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/pipeline/broker/memory"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/pipeline/worker/member"
	"github.com/aggrun/aggrun/pipeline/worker/monitor"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file holds the settings of a process, their defaults, and the names that follow from them.

// Config has the connections and settings of a process. The fields of kafka.Config with the same names document them.
//
// It is passed by value. Each pipeline gets a copy, so that a reload changes only the pipelines that it starts.
type Config struct {
	Brokers    []string
	Options    []kgo.Opt
	Cluster    *connect.Cluster
	Registries map[string]string
	Access     map[string]*connect.Registry
	Timing     member.Timing

	Group    string
	Instance string
	Loaded   time.Time
	Writers  []*planner.Plan
	Flags    []string

	Start        *spec.Start
	UntilEnd     bool
	CloseOpen    bool
	Accept       bool
	KeepOpen     bool
	FromSink     bool
	CompleteFrom *time.Time

	Log          *slog.Logger
	Monitor      *monitor.Monitor
	Between      func(engine.Client) engine.Client
	Fatal        func(error)
	MemoryLimits func() (hard, soft int64)

	ExitsOnStop bool // a pipeline that stops ends all others
	StaysLive   bool // a pipeline that stops does not make the liveness check fail

	// Selects reports whether a command reads a source topic of a pipeline. If it is nil, all are read.
	Selects func(pipeline, topic string) bool

	named     bool     // the caller has set Instance, so another process may have the same name
	backfill  bool     // the plans are run by Backfill rather than by Run
	pipelines []string // the ids of all plans that run
	common    *shared  // the clients that all plans share

	backfillFrom *time.Time // as in preflight.Known

	reloaded *atomic.Pointer[[]*planner.Plan] // replaces Writers once there has been a reload
	checked  *atomic.Pointer[inquiry.Answers] // what the check of a reload has found out, until a start takes it; may be nil

	checksReload bool // the plans are only checked, for a reload

	watchdog *memory.Watchdog // nil without a memory limit
	meter    *memoryMeter     // of the pipeline that has this copy of the Config; nil without a watchdog
}

// withDefaults returns cfg with the defaults of all fields that are not set.
func (cfg Config) withDefaults(plans []*planner.Plan) Config {
	if cfg.named = cfg.Instance != ""; !cfg.named {
		cfg.Instance = randomName()
	}
	if cfg.named && cfg.Timing.Heartbeat == 0 { // a restarted worker waits until the others learn of its rebalance
		cfg.Timing.Heartbeat = min(withDefaultTiming(cfg.Timing).Heartbeat, time.Second)
	}
	cfg.Timing = withDefaultTiming(cfg.Timing)
	if cfg.Loaded.IsZero() {
		cfg.Loaded = time.Now()
	}
	if cfg.Writers == nil {
		cfg.Writers = plans
	}
	if cfg.Cluster != nil {
		cfg.Options = append(cfg.Cluster.Options(), cfg.Options...)
	}
	if cfg.Log == nil {
		cfg.Log = slog.Default()
	}
	if cfg.Fatal == nil {
		cfg.Fatal = func(err error) { panic(err) }
	}
	return cfg
}

func randomName() string {
	b := make([]byte, 6)
	_, _ = rand.Read(b) // never fails
	return hex.EncodeToString(b)
}

func withDefaultTiming(t member.Timing) member.Timing {
	def := func(d *time.Duration, v time.Duration) {
		if *d == 0 {
			*d = v
		}
	}
	def(&t.Session, 10*time.Second)
	def(&t.Heartbeat, min(3*time.Second, t.Session/3))
	def(&t.Rebalance, 10*time.Second)
	def(&t.Transaction, 30*time.Second)
	def(&t.Discover, 10*time.Second)
	def(&t.Schema, 10*time.Second)
	def(&t.Refusal, t.Discover/2)
	def(&t.MetadataMin, 250*time.Millisecond)
	return t
}

// logOf returns the logger for a plan's pipeline.
func (cfg Config) logOf(plan *planner.Plan) *slog.Logger {
	return cfg.Log.With("pipeline", plan.Spec.Name)
}

// GroupOf returns the consumer group of a plan.
func (cfg Config) GroupOf(plan *planner.Plan) string {
	return groupname.Of(cfg.Group, plan.Spec.Identity())
}

// Commands returns the builder of the commands that messages about a plan recommend.
func (cfg Config) Commands(plan *planner.Plan) advice.Commands {
	flags := cfg.Flags
	if flags == nil {
		flags = []string{"-f", cmp.Or(plan.Spec.Pos("").File, "SPEC")}
	}
	return advice.Commands{Brokers: cfg.Brokers, Pipeline: plan.Spec.Name, Flags: flags}
}

// known returns the settings of the process in the form that preflight.Check needs for a plan.
func (cfg Config) known(plan *planner.Plan) preflight.Known {
	return preflight.Known{
		Group: cfg.GroupOf(plan), Writers: cfg.writers(), Log: cfg.logOf(plan),
		Start: cfg.Start, Accept: cfg.Accept, KeepOpen: cfg.KeepOpen, FromSink: cfg.FromSink, UntilEnd: cfg.UntilEnd, Backfill: cfg.backfill,
		Reload:       cfg.checksReload,
		Commands:     cfg.Commands(plan),
		Selects:      cfg.Selects,
		CompleteFrom: cfg.completeFrom(),
		BackfillFrom: cfg.backfillFrom,
		Limits:       preflight.Limits{ListAge: cfg.Timing.Discover / 4, Registry: cfg.Timing.Transaction, Schema: cfg.Timing.Schema},
	}
}

// completeFrom converts CompleteFrom to nanoseconds since the epoch, as checkpoint.Origin expects it.
func (cfg Config) completeFrom() *int64 {
	if cfg.CompleteFrom == nil {
		return nil
	}
	return new(int64(cfg.CompleteFrom.Sub(time.Unix(0, 0)))) // the difference saturates, so the zero time gives None
}
