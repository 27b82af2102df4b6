package backfill

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/decision"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/pipeline/core/windows/spans"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
)

// This file has the dry run, which computes what a backfill with --overwrite would, and writes nothing. It joins no
// consumer group, and has no producer.

// DryRequest says what a dry run computes.
type DryRequest struct {
	From, To time.Time // as in Request
	// WithOpen also asks for the windows that have not ended, or that the live pipeline has not closed.
	WithOpen bool
	// LeastWarnings leaves out the warnings that are optional. DryRun.OptionalWarnings has them.
	LeastWarnings bool
	Progress      func(Progress) // may be nil
}

// fixedMoment is what a dry run has found at its beginning. All its scans keep to that, so that the caller can read the
// stored results of the same moment before the long work begins. It implements moment.
type fixedMoment struct {
	commits cluster.Commits            // of the live pipeline
	ends    map[stream.Partition]int64 // of the source partitions
}

func (f *fixedMoment) liveCommits(context.Context) (cluster.Commits, error) { return f.commits, nil }

// limitEnds gives each log the end that it had when it was first seen.
func (f *fixedMoment) limitEnds(bounds map[stream.Partition]checkpoint.Bounds) {
	for id, b := range bounds {
		if _, isKnown := f.ends[id]; !isKnown {
			f.ends[id] = b.End.Stable
		}
		b.End.Stable = max(b.Start, min(b.End.Stable, f.ends[id]))
		bounds[id] = b
	}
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
	plan   *planner.Plan // source.Plan
	fixed  *fixedMoment
	// job has the windows that Locate has found, and no records. Compute replaces it by the result of its scan.
	job     *Job
	windows *coverage // those of job
	// firstStored is nil unless LeaveOutSkipped has been called.
	firstStored map[string]int64
	// pending has, for each partition, what the live pipeline may yet revise of the run's windows.
	pending []pendingRevision

	// These are about the sinks and the updates topics. They are set before the first results are computed.
	out    *outputs
	losses sinkLosses // which results they may have lost

	// These are complete when Compute has returned.
	absences       *absences
	rejections     Rejections
	doubts         Doubts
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
	fixed := &fixedMoment{commits: commits, ends: map[stream.Partition]int64{}}
	src.Log = slog.New(slog.DiscardHandler) // Its warnings speak of what a backfill writes.
	t := newTask(src.Source, Request{From: request.From, To: request.To, Mode: Overwrite, Progress: request.Progress})
	t.traits = traitsOfDryRun(request.WithOpen)
	t.moment = fixed
	if request.LeastWarnings {
		t.undatedGrace = src.Plan.LeastGrace
	}
	located, _, err := locate(ctx, t, t.Log, nil)
	if err != nil {
		return nil, err
	}
	job := &Job{task: t, layout: located}
	return &DryRun{source: src, plan: src.Plan, fixed: fixed, job: job, windows: located.windows, firstCloses: farthestTime}, nil
}

// Computed is a result of a dry run.
type Computed struct {
	*stream.Result
	Record *kgo.Record // the result as it would be written; its schema is in DrySource.ComputedSchemas
	IsOpen bool        // the live pipeline has not closed its window
	// WhyKept says why the stored result may be right, however much it differs. It is usually "". A backfill then keeps what
	// is stored, except that it may still write to the sink if only the updates topic has a version with more records.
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
	t := *d.job.task
	t.startedAt = time.Now().UnixNano()
	t.firstStored = d.firstStored
	scanned, err := scan(ctx, &t)
	if err != nil {
		return err
	}
	d.job = scanned
	d.windows = scanned.layout.windows
	judge, err := scanned.newJudge(ctx, nil) // The caller compares the values.
	if err != nil {
		return err
	}
	d.out = judge.out
	if d.losses, err = findLosses(ctx, &t, slices.Collect(maps.Keys(judge.versions.windowsByTopic))); err != nil {
		return err
	}
	maps.Copy(d.losses, judge.sink.history.losses)

	client := &dryClient{
		ctx:      ctx,
		run:      d,
		use:      hooks.Results,
		judge:    judge,
		outcomes: newOutcomes(&t),
		feed:     dryFeed{ids: newSeenIDs(scanned.layout)},
		refusals: refusals{undecodable: map[recordPlace]bool{}},
	}
	const closeOpenWindows = false // The client's watermarks close exactly the windows that are wanted.
	worker := NewWorker(t.Plan, client, closeOpenWindows)
	if hooks.ComparesIDs {
		worker.ObserveIDs(client.feed.ids.observe)
	}
	d.watchWarnings(worker)
	if hooks.Begin != nil {
		hooks.Begin(worker)
	}
	if err := d.drive(ctx, &client.feed, worker); err != nil {
		return err
	}

	d.doubts = collectDoubts(&scanned.found.listed, client.feed.ids, worker)
	if d.absences, err = findAbsences(ctx, judge, client.outcomes, scanned.layout.carryReach, worker); err != nil {
		return err
	}
	d.rejections = scanned.found.listed.rejections.clone()
	if d.absences.hasRefusedGroups {
		d.rejections.addAll(client.refusals.refused)
	}
	return nil
}

// drive connects the feed of a worker to the scanned records, and steps the worker until that has finished.
func (d *DryRun) drive(ctx context.Context, feed *dryFeed, worker *engine.Worker) error {
	reader, err := d.job.newStandaloneClient(ctx, d.source.Serde, nil, nil)
	if err != nil {
		return err
	}
	defer reader.consumer.Close()
	feed.feeder = d.job.newFeeder(reader)
	if feed.ledger, err = d.readSpans(ctx, reader); err != nil {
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
	rules := d.plan.Spans
	if rules == nil {
		return nil, nil
	}
	spanReader, ledger, err := d.source.Cluster.ReadSpans(ctx, rules, reader.serde, checkpoint.SpansAfter(reader.positions), reader.clock)
	if err != nil {
		return nil, err
	}
	spanReader.Close()
	ledger.Complete()
	d.hasLostSpans = spanReader.Trimmed
	var lastEnd int64
	for _, p := range d.job.layout.partitions {
		lastEnd = max(lastEnd, p.windows.endTime)
	}
	d.spans = slices.Clone(ledger.Ending(min(d.windows.requested.writeAfter, lastEnd), lastEnd))
	return ledger, nil
}

// resultsAtOnce is the most results that are encoded together.
const resultsAtOnce = 4096

// dryFeed reads the source for a dry run, as a backfill does. drive sets its feeder and its ledger.
type dryFeed struct {
	feeder *feeder
	ledger *spans.Ledger // the windows that window.from declares; it is nil once the worker has it
	ids    *seenIDs      // It is nil if the run compares no ids.
}

func (f *dryFeed) poll(request engine.Request) (engine.Fetch, error) {
	if f.ids != nil {
		f.ids.forgetOld(f.feeder.earliestUnread)
	}
	fetch, err := f.feeder.poll(request)
	fetch.Spans.Ledger = f.ledger
	f.ledger = nil
	return fetch, err
}

// dryClient is the engine.Client of a dry run. It gets the same decisions as a backfill, and hands them to use together
// with the results.
type dryClient struct {
	ctx      context.Context
	run      *DryRun
	use      func([]Computed) error
	feed     dryFeed
	judge    *judge
	outcomes *outcomes
	refusals refusals

	// These hold the results for the next call of use.
	results  []stream.Result
	computed []Computed
	encoded  records.Outgoing
}

// Poll implements engine.Client.
func (c *dryClient) Poll(request engine.Request) (engine.Fetch, error) {
	fetch, err := c.feed.poll(request)
	c.refusals.noteUndecodable(fetch.Batches)
	return fetch, err
}

// Commit implements engine.Client.
func (c *dryClient) Commit(commit *engine.Commit) (bool, error) {
	c.refusals.listRefused(commit.DeadLetters)
	c.run.leftOutResults += commit.LeftOut.Results
	c.judge.addWindowWarnings(commit)
	for i, d := range c.judge.decide(commit) {
		c.collect(&commit.Results[i], d)
		if len(c.results) == resultsAtOnce || i == len(commit.Results)-1 {
			if err := c.handOver(); err != nil {
				return false, err
			}
		}
	}
	return true, nil
}

// collect takes a result with its decision, if it was asked for.
func (c *dryClient) collect(r *stream.Result, d decision.Decision) {
	if d.Sink.Reason == decision.LeadIn || d.Sink.Reason == decision.OutsideRequest {
		return
	}
	c.run.firstCloses = min(c.run.firstCloses, r.Closes())
	isOpen := c.run.windows.isOpenInLive(r)
	c.results = append(c.results, *r)
	c.computed = append(c.computed, Computed{Result: r, IsOpen: isOpen, WhyKept: explainExcuse(d.Excuse)})
	if !isOpen { // A backfill would have left an open window to the live pipeline.
		c.outcomes.note(r, d.Sink.Reason)
		c.judge.sink.forgetComputed(c.judge.ids.sinkID(r), r)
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
	if declared := src.Plan.Spans; declared != nil {
		names = append(names, declared.Topic)
	}
	return names
}
