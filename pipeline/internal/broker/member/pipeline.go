package member

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Config is what all memberships of a pipeline are given.
type Config struct {
	Plan      *planner.Plan
	Writers   []*planner.Plan // all plans that are loaded
	Pipelines []string        // the ids of all plans that this process runs
	Group     string          // the consumer group
	Instance  string          // the name of this process
	Loaded    time.Time       // when the spec was loaded
	UntilEnd  bool
	Timing    Timing

	Brokers []string
	Options []kgo.Opt // for every client, after its own
	Cluster *cluster.Client
	Schemas *cluster.Schemas
	Pauses  *PauseDetector

	Backfill Backfill // nil: the pipeline is live

	Owner Owner
	Watch Watcher
	Log   *slog.Logger
	Fatal func(error) // ends the process
}

// Timing is how long things may take, as in kafka.Timing.
type Timing struct {
	Session, Heartbeat, Rebalance, Transaction, Discover, Schema, Refusal, MetadataMin time.Duration
}

// Request is how long an answer of brokers may take. It does not grow with a long session timeout.
func (t Timing) Request() time.Duration { return min(t.Session, 10*time.Second) }

// Owner decides which topics a pipeline has.
type Owner interface {
	// Discover returns the topics that it has added. An error ends the membership.
	Discover(ctx context.Context) (added []string, err error)
	// CheckDeleted returns an error if a source topic was deleted, as of no longer than age ago.
	CheckDeleted(ctx context.Context, age time.Duration) error
	// Excludes reports whether a source topic could not be used at the start.
	Excludes(topic string) bool
	// CreateDeadLetter creates the topic of dead letters, unless it exists.
	CreateDeadLetter(ctx context.Context) error
	// CreateStateTopic creates the state topic, unless it exists.
	CreateStateTopic(ctx context.Context) error
}

// Backfill is what differs in the memberships of a backfill.
type Backfill interface {
	// Positions returns where partitions are read from, whatever the group has committed.
	Positions(asked []stream.Partition) []checkpoint.Position
	// Mark returns the header that tells a result from those of workers.
	Mark(r *stream.Result) kgo.RecordHeader
}

// Watcher learns what a membership does, to report it.
type Watcher interface {
	Works(at status.Work)
	Follow(e engine.Event)
	Fetched(id stream.Partition, log status.Log)
	Committed(c *engine.Commit, began time.Time, committed bool)
	Doubts()
	Supersedes(is bool)
}

// Pipeline is a plan over all its memberships in this process.
type Pipeline struct {
	Config

	// Each start sets these, before its first membership.
	Serde   *records.Serde
	Topics  *Topics
	Origin  checkpoint.Origin
	Expired map[string]bool // sinks whose results have expired

	// Memberships set these.
	Results    int64       // that were committed
	LastCommit time.Time   // when it was answered
	Joined     atomic.Bool // it has been a member of its group
	ReadDenied atomic.Bool // a broker has denied a fetch

	throttle          *throttle
	overrun           overrun
	uncompressed      bool // brokers refuse compressed records
	batchLimits       batchLimits
	history           history
	snapshots         snapshots
	checkedPartitions sync.Map         // by topic: its number of partitions (movedkeys.go)
	recentChecks      sync.Map         // by topic: its RecentCheck
	standsBy          atomic.Bool      // this process stands by for a newer version of the pipeline
	forbidden         map[string]error // topics that must be in no transaction (refused.go)
	predecessors      []string         // members that the next membership removes (duplicate.go)
}

// NewPipeline returns a pipeline that has no topics yet.
func NewPipeline(cfg Config) *Pipeline {
	return &Pipeline{
		Config: cfg, Topics: &Topics{}, Expired: map[string]bool{},
		throttle: newThrottle(cfg.Timing.Request(), cfg.Log), overrun: overrun{log: cfg.Log, timeout: cfg.Timing.Transaction},
	}
}

// Learn takes the settings of a topic that is written to.
func (p *Pipeline) Learn(topic string, s cluster.Settings) {
	if s.Err == nil {
		p.batchLimits.learn(topic, s.Value[cluster.MaxMessage])
		p.history.learn(topic, s)
	}
}

// transactionalID is the same for each membership of a named instance.
func (p *Pipeline) transactionalID() string { return p.Group + "." + p.Instance }
