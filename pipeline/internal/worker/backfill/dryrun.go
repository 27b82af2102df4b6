package backfill

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/warned"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows/spans"
	"github.com/aggrun/aggrun/pipeline/internal/startup/preflight"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/aggrun/aggrun/pipeline/registry"
	"github.com/aggrun/aggrun/spec"
)

// This file has the dry run, which computes what a backfill with --overwrite would, and writes nothing. It joins no
// consumer group, and has no producer.

// DryRequest says what a dry run computes.
type DryRequest struct {
	From, To time.Time // as in Request
	// WithOpen also asks for the windows that have not ended, or that the live pipeline has not closed.
	WithOpen bool
	Progress func(Progress) // may be nil
}

// fixedMoment is what a dry run has found at its beginning. All its scans keep to that, so that the caller can read the
// stored results of the same moment before the long work begins.
type fixedMoment struct {
	commits  cluster.Commits            // of the live pipeline
	ends     map[stream.Partition]int64 // of the source partitions
	withOpen bool
	// firstCloses is nil unless DryRun.LeaveOutSkipped has been called.
	firstCloses map[string]int64
}

// limitEnds gives each log the end that it had when it was first seen. f may be nil.
func (f *fixedMoment) limitEnds(bounds map[stream.Partition]checkpoint.Bounds) {
	if f == nil {
		return
	}
	for id, b := range bounds {
		if _, isKnown := f.ends[id]; !isKnown {
			f.ends[id] = b.End.Stable
		}
		b.End.Stable = max(b.Start, min(b.End.Stable, f.ends[id]))
		bounds[id] = b
	}
}

func (j *Job) includesOpenWindows() bool { return j.fixed != nil && j.fixed.withOpen }

func (j *Job) liveCommits(ctx context.Context) (cluster.Commits, error) {
	if j.fixed != nil {
		return j.fixed.commits, nil
	}
	return j.Cluster.Commits(ctx, j.Known.Group)
}

// DryPlanOf is PlanOf for a dry run, which no bad record stops.
func DryPlanOf(live *planner.Plan) *planner.Plan {
	plan := PlanOf(live, Overwrite)
	plan.Spec.OnError = spec.OnErrorDeadLetter
	return plan
}

// DrySource is one window size of a pipeline, prepared for a dry run.
type DrySource struct {
	Source               // Its Plan is the result of DryPlanOf.
	Live   *planner.Plan // the plan that DryPlanOf was given
	// Unwritten has the topics that a pattern matches, but that no worker has read, and whose sinks do not exist yet. They
	// are not among Topics.
	Unwritten preflight.Topics
	// Serde knows the schemas of the topics. It registers those of the results in ComputedSchemas, which is in memory.
	Serde           *records.Serde
	ComputedSchemas *registry.Client
	// StoredSchemas has the schemas of the results in Kafka. It is nil if no such registry is configured.
	StoredSchemas *registry.Client
}

// DryRun is a dry run of one window size.
type DryRun struct {
	source DrySource
	job    *Job
	// pending has, for each partition, what the live pipeline may yet revise of the run's windows.
	pending []pendingRevision
	// losses says which results the sinks and updates topics may have lost. It is set before the first results are computed.
	losses sinkLosses

	// These are complete when Compute has returned.
	settlement     *settlement
	leftOutResults int   // by having or top
	hasLostSpans   bool  // the topic of window.from no longer has its first records
	firstCloses    int64 // the earliest time at which a computed result closes
	// warnings has all that the run has met (drywarnings.go), and spans has the declared windows that end in the request.
	warnings warned.Ranges
	spans    []*stream.Span
}

// Locate fixes the end offsets of the source and finds the windows of a request, which takes no scan. The error is a
// NoWindow if none can be computed.
func Locate(ctx context.Context, src DrySource, request DryRequest) (*DryRun, error) {
	commits, err := src.Cluster.Commits(ctx, src.Known.Group)
	if err != nil {
		return nil, err
	}
	src.fixed = &fixedMoment{commits: commits, ends: map[stream.Partition]int64{}, withOpen: request.WithOpen}
	src.Log = slog.New(slog.DiscardHandler) // Its warnings speak of what a backfill writes.
	asBackfill := Request{From: request.From, To: request.To, Mode: Overwrite, Progress: request.Progress}
	j := newJob(src.Source, asBackfill, time.Now().UnixNano(), map[string]int64{})
	if _, err := j.locate(ctx); err != nil {
		return nil, err
	}
	return &DryRun{source: src, job: j, firstCloses: farthestTime}, nil
}

// Computed is a result of a dry run.
type Computed struct {
	*stream.Result
	Record *kgo.Record // the result as it would be written; its schema is in DrySource.ComputedSchemas
	IsOpen bool        // the live pipeline has not closed its window
	// WhyKept says why a backfill would not write the result, however the stored one differs. It is usually "".
	WhyKept string
}

// DryHooks receive what a dry run does.
type DryHooks struct {
	// Begin is called after the scan, before the worker reads its first record. It may be nil.
	Begin func(*engine.Worker)
	// Results is called with the next few results of the request, which are valid only during the call.
	Results func([]Computed) error
	// ComparesIDs makes the run look for Doubts.StrayCopies, which takes memory.
	ComparesIDs bool
}

// Compute scans the source and computes the windows. It can be called once.
func (d *DryRun) Compute(ctx context.Context, hooks DryHooks) error {
	j, err := Scan(ctx, d.job.Source, d.job.request)
	if err != nil {
		return err
	}
	d.job = j
	client, err := j.Client(ctx, nil, &Report{})
	if err != nil {
		return err
	}
	if d.losses, err = j.findLosses(ctx, slices.Collect(maps.Keys(client.versions.windowsByTopic))); err != nil {
		return err
	}
	maps.Copy(d.losses, client.history.losses)

	dry := &dryClient{Client: client, run: d, use: hooks.Results, undecodable: map[recordPlace]bool{}}
	const closeOpenWindows = false // The client's watermarks close exactly the windows that are wanted.
	worker := engine.NewWorker(j.Plan, dry, closeOpenWindows)
	if hooks.ComparesIDs {
		dry.ids.byHash = map[uint64]seenID{}
		engine.ObserveIDs(worker, dry.observeID)
	}
	d.watchWarnings(worker)
	if hooks.Begin != nil {
		hooks.Begin(worker)
	}
	if err := d.drive(ctx, dry, worker); err != nil {
		return err
	}
	j.noteFaultyIDs(worker)
	if d.settlement, err = client.newSettlement(worker); err != nil {
		return err
	}
	if d.settlement.hasRefusedGroups {
		j.rejections.addAll(dry.refused)
	}
	return nil
}

// drive connects a client to the scanned records, and steps its worker until that has finished.
func (d *DryRun) drive(ctx context.Context, client *dryClient, worker *engine.Worker) error {
	reader, err := d.job.newStandaloneClient(ctx, d.source.Serde, nil, nil)
	if err != nil {
		return err
	}
	defer reader.consumer.Close()
	client.inner = reader
	if client.ledger, err = d.readSpans(ctx, reader); err != nil {
		return err
	}
	for !worker.Finished() {
		if err := worker.Step(); err != nil {
			return err
		}
	}
	return nil
}

// readSpans returns the windows that the topic of window.from declares, or nil for other kinds of window.
func (d *DryRun) readSpans(ctx context.Context, reader *standaloneClient) (*spans.Ledger, error) {
	rules := planner.Open(d.job.Plan).Spans
	if rules == nil {
		return nil, nil
	}
	spanReader, ledger, err := d.job.Cluster.ReadSpans(ctx, rules, reader.serde, checkpoint.SpansAfter(reader.positions), reader.clock)
	if err != nil {
		return nil, err
	}
	spanReader.Close()
	ledger.Complete()
	d.hasLostSpans = spanReader.Trimmed
	var lastEnd int64
	for _, p := range d.job.partitions {
		lastEnd = max(lastEnd, p.windows.endTime)
	}
	d.spans = slices.Clone(ledger.Ending(min(d.job.requested.writeAfter, lastEnd), lastEnd))
	return ledger, nil
}

// resultsAtOnce is the most results that are encoded together.
const resultsAtOnce = 4096

// dryClient is the engine.Client of a dry run. It reads as a backfill does, and hands the results to use.
type dryClient struct {
	*Client
	run    *DryRun
	use    func([]Computed) error
	ledger *spans.Ledger // nil once the worker has it

	// undecodable has the bad records whose dead letters are still to come, and refused has all other dead letters.
	undecodable map[recordPlace]bool
	refused     Rejections
	ids         seenIDs

	// These hold the results for the next call of use.
	results  []stream.Result
	computed []Computed
	encoded  records.Outgoing
}

// Poll implements engine.Client.
func (c *dryClient) Poll(request engine.Request) (engine.Fetch, error) {
	c.forgetIDs()
	fetch, err := c.Client.Poll(request)
	fetch.Spans.Ledger = c.ledger
	c.ledger = nil
	c.noteUndecodable(fetch.Batches)
	return fetch, err
}

// Commit implements engine.Client.
func (c *dryClient) Commit(commit *engine.Commit) (bool, error) {
	c.listRefused(commit.DeadLetters)
	c.run.leftOutResults += commit.LeftOut.Results
	c.addWindowWarnings(commit)
	c.findHarmful(commit)
	for i := range commit.Results {
		c.collect(commit, i)
		if len(c.results) == resultsAtOnce || i == len(commit.Results)-1 {
			if err := c.handOver(); err != nil {
				return false, err
			}
		}
	}
	return true, nil
}

// collect takes the i-th result of a commit, if it was asked for.
func (c *dryClient) collect(commit *engine.Commit, i int) {
	j := c.job
	r := &commit.Results[i]
	if j.isLeadIn(r) || !j.isRequested(r) {
		return
	}
	c.run.firstCloses = min(c.run.firstCloses, r.Closes())
	isOpen := j.isOpenInLive(r)
	c.results = append(c.results, *r)
	c.computed = append(c.computed, Computed{Result: r, IsOpen: isOpen, WhyKept: c.whyUnwritten(r, c.wouldHarm[i])})
	if !isOpen {
		c.noteOutcome(commit, i)
		c.forgetComputed(r)
	}
}

// handOver encodes the collected results, and passes them on.
func (c *dryClient) handOver() error {
	if err := c.run.source.Serde.Encode(c.ctx, c.results, &c.encoded); err != nil {
		return err
	}
	for i, record := range c.encoded.All {
		c.computed[i].Record = record
	}
	err := c.use(c.computed)
	c.results = c.results[:0]
	c.computed = c.computed[:0]
	return err
}

// Inputs returns the names of all topics that a dry run reads, or would read if their sinks existed.
func (src DrySource) Inputs() []string {
	names := slices.Concat(src.Topics.Names(), src.Unwritten.Names())
	if declared := planner.Open(src.Plan).Spans; declared != nil {
		names = append(names, declared.Topic)
	}
	return names
}
