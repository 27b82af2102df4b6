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

// Config holds the connections and settings for [Run] and the other functions of this package. Set at least Brokers and
// Group, and Registries if a pipeline uses a schema registry. The other fields have useful zero values.
//
// It is passed by value. Each pipeline gets a copy, so that a reload changes only the pipelines that it starts.
type Config struct {
	// Brokers lists the bootstrap servers, each as host:port.
	Brokers []string
	// Registries has the URLs of the schema registries by name. The schemas of source topics are read from "source",
	// unless a source names another registry, and the schemas of results are registered in "sink".
	Registries map[string]string
	// Group is the prefix of the consumer groups: a pipeline uses the group <Group>.<pipeline id>. It has no default
	// here. With a different prefix, every pipeline starts again as a new one.
	Group string
	// Instance names this process within its consumer groups, and is part of its transactional ids. A process that
	// restarts under the same name fences its predecessor and takes over at once, without waiting for the session
	// timeout. Two running processes must not have the same name. If it is empty, a random name is used.
	Instance string
	// Start, if it is not nil, overrides the start of every spec, which says where to begin in topics for which the
	// consumer group has no committed offsets.
	Start *spec.Start
	// UntilEnd makes the run bounded, like --until-end: each pipeline finishes once it has committed all records that
	// its topics had when it started.
	UntilEnd bool
	// CloseOpen makes a run with UntilEnd also write the windows that are still open at the end. Records that arrive
	// for these windows afterwards are late.
	CloseOpen bool
	// Accept corresponds to --accept-offsets. It lets a pipeline start although another program committed its offsets,
	// or although records or state that its open windows need are gone. The incomplete windows are skipped. Without it,
	// the pipeline stops.
	Accept bool
	// KeepOpen corresponds to --keep-open-windows. It matters if a changed spec counts different rows, and the open
	// windows cannot be recomputed because retention has removed their records. These windows then continue, with their
	// earlier records as the old spec counted them. Without it, the pipeline stops. It does not apply to plans that a
	// [Reload] starts.
	KeepOpen bool
	// FromSink corresponds to --resume-from-sink. If the consumer group has lost its offsets, the pipeline continues
	// after the last results in its sink topics.
	FromSink bool
	// Loaded is the time at which the specs were loaded. If the members of a consumer group run different versions of a
	// pipeline, those with the most recently loaded version share the work, and the others stand by. The zero value
	// means now.
	Loaded time.Time
	// CompleteFrom corresponds to --complete-from. It asserts that the source topics still have all records from this
	// event time on, even if their logs suggest that retention has removed some. It applies to partitions without a
	// committed offset, and not to plans that a [Reload] starts. A pointer to the zero time asserts that no record was
	// removed. If it is nil, aggrun estimates the time from the logs.
	CompleteFrom *time.Time
	// Log receives the log messages. If it is nil, slog.Default() is used.
	Log *slog.Logger
	// Timing overrides timeouts and intervals.
	Timing member.Timing
	// Options are additional franz-go options for every Kafka client. They are applied after aggrun's own. A hook
	// that sees fetched records may keep their bytes, but not the kgo.Record. It therefore makes compressed topics slower.
	Options []kgo.Opt
	// Cluster has the TLS and SASL settings for the brokers. If it is nil, only Brokers and Options are used.
	Cluster *connect.Cluster
	// Access has the TLS settings and credentials for the schema registries, by the same names as Registries. A
	// registry without an entry is reached by its URL alone.
	Access map[string]*connect.Registry
	// Between wraps the client through which a worker polls and commits, for example to observe commits or to inject
	// faults in a test. It is called once for each membership of a consumer group, and may be nil.
	Between func(engine.Client) engine.Client
	// Writers lists all plans that are loaded, including those that this process does not run. A glob or regex of a
	// source never matches a topic that one of these plans writes, so that no pipeline reads results by accident. If it
	// is nil, the plans that are run are used.
	Writers []*planner.Plan
	// Fatal must end the process. It is called if the Kafka client hangs for five minutes while it commits or aborts a
	// transaction, because only a new process can find out the outcome. If it is nil, the process panics.
	Fatal func(error)
	// Monitor receives the state of the pipelines while they run. It may be nil.
	Monitor *monitor.Monitor
	// OnStop says what happens to the other pipelines when one of them stops. The default is [OnStopLivez].
	OnStop OnStop
	// Reloads delivers requests to replace the plans while they run. It may be nil, and it is not read if UntilEnd is
	// set.
	Reloads <-chan Reload
	// Flags are the command-line flags that select the specs and the cluster. They are used only in the commands that
	// aggrun suggests, such as a backfill that repairs an outage. If Flags is nil, these name only the file of the spec.
	Flags []string
	// MemoryLimit returns how many bytes the process may use, with 0 for no limit. Before it would use more, [Run] stops
	// the pipeline with the largest state. Such a stop never makes /livez fail. If there is a limit at the start, the
	// function is called again once a minute. If it is nil, there is no limit.
	MemoryLimit func() int64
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
