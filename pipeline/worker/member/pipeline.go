package member

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file holds what a pipeline keeps from one membership of its consumer group to the next, and the interfaces
// through which a membership calls the package that runs it (worker/supervisor).
//
// A plan is a compiled pipeline. A start checks the topics, schemas and offsets, and is followed by one membership
// after another until an error makes a new start necessary. The worker's goroutine runs all of these in turn. A
// backfill computes past windows, in a consumer group of its own.

// Config is what all memberships of a pipeline are given. It does not change while a membership is open.
type Config struct {
	Plan      *planner.Plan
	Writers   []*planner.Plan // all plans that are loaded, which tell whether a topic is some pipeline's output
	Pipelines []string        // the ids of all plans that this process runs
	Group     string          // the consumer group
	Instance  string          // the name of this process
	Loaded    time.Time       // when the spec was loaded; the version that was loaded last gets the group's partitions
	UntilEnd  bool            // --until-end: read up to the ends that the partitions had at the start, then finish
	Timing    Timing

	Brokers []string
	Options []kgo.Opt        // are applied to every client after its own options, and so override them
	Cluster *cluster.Client  // for requests outside the group, such as for metadata and for the ends of partitions
	Schemas *cluster.Schemas // the schemas of the sources
	Pauses  *PauseDetector   // notices when this process was frozen

	// A second stage finds its first stage among LoadedPlans, which unlike Writers follows reloads, and reads the
	// commits of that pipeline's consumer group.
	LoadedPlans func() []*planner.Plan
	GroupOf     func(*planner.Plan) string

	// ShortOfMemory reports whether the readers should fetch little, to leave room for open windows. It may be nil.
	ShortOfMemory func() bool

	Backfill Backfill // nil if the pipeline is live

	Owner    Owner
	Watch    Watcher
	Problems *problems.Board
	Commands advice.Commands
	Log      *slog.Logger
	Fatal    func(error) // ends the process
}

// Timing holds the timeouts and intervals of a run. A field that is zero takes its default.
type Timing struct {
	// Session is the session timeout of the consumer group (session.timeout.ms), after which the coordinator removes a
	// silent member. The default is 10 s.
	Session time.Duration
	// Heartbeat is the heartbeat interval of the consumer group (heartbeat.interval.ms). The default is 3 s, or 1 s if
	// the process has an instance name, but no more than a third of Session.
	Heartbeat time.Duration
	// Rebalance is the rebalance timeout, within which members have to rejoin the group. The default is 10 s.
	Rebalance time.Duration
	// Transaction is the transaction timeout (transaction.timeout.ms), after which the broker aborts an open
	// transaction. It should be well above Rebalance. It also limits some requests to brokers and registries at a
	// start. The default is 30 s.
	Transaction time.Duration
	// Discover is the interval at which a pipeline looks for new topics and partitions. The longest pauses between
	// retries are derived from it. The default is 10 s.
	Discover time.Duration
	// Schema is how long to wait for a registry to learn the schema id of a record, before the id counts as unknown.
	// The default is 10 s.
	Schema time.Duration
	// Refusal is how long brokers or a registry must keep refusing a request before the refusal counts as permanent.
	// Changes of permissions and settings take a moment to reach every node. The default is half of Discover.
	Refusal time.Duration
	// MetadataMin is the minimum time between metadata requests, and the first pause before a failed start is tried
	// again. The default is 250 ms.
	MetadataMin time.Duration
}

// Request is how long an answer of brokers may take. It does not grow with a long session timeout.
func (t Timing) Request() time.Duration { return min(t.Session, 10*time.Second) }

// Owner decides which topics a pipeline has. A membership calls it from several goroutines.
type Owner interface {
	// Discover looks for new source topics, adds them to Pipeline.Topics, and returns their names. An error ends the
	// membership.
	Discover(ctx context.Context) (added []string, err error)
	// CheckDeleted returns an error if a source topic was deleted. It may use an answer of brokers that is up to age old.
	CheckDeleted(ctx context.Context, age time.Duration) error
	// Excludes reports whether a source topic could not be used at the start.
	Excludes(topic string) bool
	// CreateDeadLetter creates the dead-letter topic, unless it exists.
	CreateDeadLetter(ctx context.Context) error
	// CreateStateTopic creates the state topic, unless it exists.
	CreateStateTopic(ctx context.Context) error
}

// Backfill is what differs in the memberships of a backfill.
type Backfill interface {
	// Positions returns where partitions are read from, whatever the group has committed.
	Positions(asked []stream.Partition) []checkpoint.Position
	// Mark appends the headers that tell a result of the backfill from the results of the live pipeline.
	Mark(headers []kgo.RecordHeader, r *stream.Result) []kgo.RecordHeader
}

// Watcher learns what a membership does, for the pipeline's status and metrics. Its methods are called from the
// worker's goroutine, unless their comments say otherwise.
type Watcher interface {
	// Works says what the worker's goroutine does from now on.
	Works(at status.Work)
	// Follow reports a change of the assignment, just before the worker gets it.
	Follow(e engine.Event)
	// Fetched reports where a partition's log begins and ends, according to a fetch. The readers call it.
	Fetched(id stream.Partition, log status.Log)
	// Committed reports how the transaction of a commit has ended. began is when the commit began to be encoded.
	Committed(c *engine.Commit, began time.Time, committed bool)
	// Doubts reports that the attempt to commit a transaction has ended with an error, so its outcome is unknown.
	Doubts()
	// Supersedes reports whether a newer version of the pipeline has the group's partitions. kgo's goroutine calls it.
	Supersedes(is bool)
	// Displaces reports the pipeline's topics if that version reads none of them, and otherwise nil.
	Displaces(unread []string)
}

// Pipeline is one plan in this process, over all its memberships. It has at most one membership at a time.
type Pipeline struct {
	Config

	// The worker's goroutine sets the following fields at each start, or between two memberships. While a membership is
	// open, any goroutine may read them.

	Serde  *records.Serde    // decodes source records and encodes results
	Topics *Topics           // the source topics; it has its own lock, since topics are added during a membership
	Origin checkpoint.Origin // what the start has found out, and where partitions without a commit begin
	// Expired has the sinks whose results retention has removed, so that the start has decided to skip windows.
	Expired map[string]bool

	// Only the worker's goroutine uses the following fields.

	Results      int64     // how many results this process has committed
	LastCommit   time.Time // when its last commit succeeded; zero if none has
	uncompressed bool      // brokers have refused compressed records
	// metadataLimit shortens checkpoints once brokers have refused one as too long.
	metadataLimit metadataLimit
	// forbidden has the topics that we may not write to, each with the broker's error. Older brokers make the whole
	// producer fail if such a topic is in a transaction (refused.go).
	forbidden map[string]error
	// warnedEpisodes has the long windows that were recently written with warnings, by sink (warnings.go).
	warnedEpisodes map[string]*warnedEpisode

	// Several goroutines use the following fields. Each is atomic, or its type says how it is shared.

	Joined            atomic.Bool   // this process has been a member of the group
	ReadDenied        atomic.Bool   // a broker has denied a fetch, so the next start checks our permissions
	largeRequests     atomic.Bool   // the pipeline has had to send more than fits a small request (requestsize.go)
	standsBy          atomic.Bool   // a newer version of the pipeline has all partitions, and this process waits
	checkedPartitions sync.Map      // by source topic: how many partitions it had when it was checked, as an int
	recentChecks      sync.Map      // by source topic: its RecentCheck
	throttle          *throttle     // the pauses that brokers ask for because of a quota
	overrun           overrun       // the transaction timeout, which grows if transactions run over it
	batchLimits       batchLimits   // the largest batch that each topic accepts
	history           history       // what is known and was logged about old records
	stages            stageFollower // how far the pipelines have come whose results this one reads
	snapshots         snapshots     // whether snapshots are required, and whether saving them fails

	// predecessors has the member ids of earlier processes of this instance. It is set before the first membership.
	// After that it belongs to the goroutine that removes them from the group, which Membership.Close waits for.
	predecessors []string
	// lostWorkers says when each instance that is still missing was reported. It belongs to Membership.watchWorkers.
	lostWorkers map[string]time.Time
}

// NewPipeline returns a pipeline that has no topics yet.
func NewPipeline(cfg Config) *Pipeline {
	return &Pipeline{
		Config:      cfg,
		Topics:      &Topics{},
		Expired:     map[string]bool{},
		throttle:    newThrottle(cfg.Timing.Request(), cfg.Problems),
		overrun:     overrun{problems: cfg.Problems, timeout: cfg.Timing.Transaction},
		stages:      stageFollower{turn: make(chan struct{}, 1)},
		lostWorkers: map[string]time.Time{},

		warnedEpisodes: map[string]*warnedEpisode{},
	}
}

// Learn notes the size limit and the retention of a topic that the pipeline writes to. The first limits the batches
// that are produced, and the second serves to warn of results that would be removed at once. If the settings could not
// be read, Learn keeps what was known before.
func (p *Pipeline) Learn(topic string, s cluster.Settings) {
	if s.Err == nil {
		p.batchLimits.learn(topic, s.Value[cluster.MaxMessage])
		p.history.learn(topic, s)
	}
}

// transactionalID is the same for each membership of an instance. So a process that is restarted under the same
// instance name can abort the transaction that its predecessor has left open.
func (p *Pipeline) transactionalID() string { return p.transactionalIDOf(p.Instance) }

func (p *Pipeline) transactionalIDOf(instance string) string { return p.Group + "." + instance }
