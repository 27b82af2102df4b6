package backfill

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/decision"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
)

// This file has the revision run: the backfill by which a live worker corrects windows that it has written, after late
// records have come for them. It computes one window size of one shard, which is the set of partitions that are
// aggregated together. It writes only to the shard's updates topic, the companion of the sink that gets every version
// of a result.
//
// The revision runs of a shard share a transactional id, and each takes it over before it reads the updates topic. So
// no other revision run can add to what it has found there. A worker that has lost the shard may still take the id
// back, with a scan of the source that is older than the last revision. Its results then have fewer records, and are
// not written (package decision).

// RevisionRun is one revision run, with what it needs of the live pipeline.
type RevisionRun struct {
	// Revision has the Name and the Topics of the shard, and says which windows to compute: those that end in
	// (After, Through]. These two are event times, in nanoseconds since the epoch.
	engine.Revision
	Plan     *planner.Plan // the live plan, reduced to the window size that is revised
	Group    string        // the consumer group of the live pipeline, whose checkpoints are read
	Cluster  *cluster.Client
	Schemas  *cluster.Schemas
	Serde    *records.Serde // the worker's own, so that revised results have the fields and the schema of final ones
	Producer []kgo.Opt      // the options of the run's producer, with the transactional id of the shard
	// FirstStages is as in Source.
	FirstStages func(context.Context) (FirstStages, error)
	// Stepped is called after each step of the run's worker, so that its memory can be measured. It may be nil.
	Stepped func(*engine.Worker)
}

// Revised says what a revision run has done. It is valid after an error too.
type Revised struct {
	// Results is the number of results that were written.
	Results int64
	// Forgot says that retention may have removed rows which records of the windows repeat, so that deduplication may
	// have missed duplicates.
	Forgot bool

	// The windows that were left out, by reason. Each Gap goes from the start of the first such window to the end of
	// the last, and is zero if there is none.
	Cut       engine.Gap // retention or compaction has removed some of their records
	Fewer     engine.Gap // they would have fewer records than their last versions
	Doubled   engine.Gap // an earlier stage has leftover results for them, whose records would count twice
	Regrouped engine.Gap // an earlier stage has rewritten their inputs, and a group would have to be withdrawn
	Unmatched engine.Gap // after an edit of a lookup table, they would get lookup-misses
	Moved     engine.Gap // after an edit of a lookup table, a group would shrink or vanish
	Refused   engine.Gap // the updates topic refuses their results
	Refusal   error      // the last error with which the topic refused them; nil if Refused is zero
}

// Run computes the windows again, and writes the results that differ from their last versions. Windows that cannot be
// revised are no error, and are listed in the outcome.
func (rev *RevisionRun) Run(ctx context.Context) (Revised, error) {
	var outcome Revised
	if rev.After >= rev.Through {
		// The windows with late records were all written under other settings, and stay as they are.
		return outcome, nil
	}

	// PlanOf keeps what is computed, but drops late records and turns off partial results.
	plan := PlanOf(rev.Plan, revising)
	src := Source{
		Plan:    plan,
		Known:   preflight.Known{Group: rev.Group},
		Cluster: rev.Cluster,
		Schemas: rev.Schemas,
		Log:     slog.New(slog.DiscardHandler), // The worker logs the outcome in its own words.

		FirstStages: rev.FirstStages,
	}
	for _, name := range rev.Topics {
		src.Topics = append(src.Topics, &preflight.Topic{Name: name, Sink: plan.Sink(name)})
	}

	// These are the bounds of the first window that ends after rev.After.
	firstStart := plan.EarliestOpenStart(rev.After)
	firstEnd := plan.FirstEnd(plan.Pane(rev.After))

	request := Request{From: time.Unix(0, firstStart), To: time.Unix(0, rev.Through), Mode: revising}
	t := newTask(src, request)
	t.onlyShard = rev.Name
	j, err := scan(ctx, t)
	// The job is valid after an error too, and says up to which end the windows may have lost records. If none
	// has, that is None, which is before any time.
	omitted := j.layout.omitted
	if omitted.incompleteThrough >= firstEnd {
		outcome.Cut = engine.Gap{From: firstStart, To: min(omitted.incompleteThrough, rev.Through)}
	}
	outcome.Forgot = omitted.dedupIncomplete
	if errors.As(err, new(NoWindow)) {
		return outcome, nil // No window is complete any more, which another run would not change.
	}
	if err != nil {
		return outcome, err
	}
	err = rev.compute(ctx, j, &outcome)
	return outcome, err
}

// compute runs an engine.Worker over the records that the scan of j has found, until all windows are committed. It adds
// what is written and what is left out to outcome. It returns ErrOvertaken if it has written over a newer revision.
func (rev *RevisionRun) compute(ctx context.Context, j *Job, outcome *Revised) error {
	producer, err := kgo.NewClient(rev.Producer...)
	if err != nil {
		return fmt.Errorf("kafka client: %w", err)
	}
	closeProducer := closeAfter(ctx, producer)
	defer closeProducer()

	// Asking for a producer id fences earlier runs of this shard, and aborts a transaction that they have left open.
	// That has to happen before j.Client reads the updates topic.
	if _, _, err := producer.ProducerID(ctx); err != nil {
		return cluster.Denied(err, "take over the transactional id of revisions")
	}

	standalone, err := j.newStandaloneClient(ctx, rev.Serde, producer, outcome)
	if err != nil {
		return err
	}
	defer standalone.consumer.Close()
	// The standalone client reads and writes Kafka. This one, around it, sets the watermarks and chooses the results.
	client, err := j.Client(ctx, standalone, &Report{}, rev.Serde, nil) // Nobody reads the Report of a revision run.
	if err != nil {
		return err
	}

	const closeOpenWindows = false // The client's watermarks close exactly the windows that are wanted.
	worker := NewWorker(j.task.Plan, client, closeOpenWindows)
	for !worker.Finished() {
		if err := worker.Step(); err != nil {
			return err
		}
		if rev.Stepped != nil {
			rev.Stepped(worker)
		}
	}
	account := client.account
	account.holdWindowsWithLeftovers(&j.found.inputs)
	client.judge.decideEmptiedWindows(j.task.Topics[0].Sink, account.noteKeptWindow) // A shard has one sink.
	outcome.Regrouped = account.keptWindows[decision.NeedsWithdrawal]
	outcome.Unmatched = account.keptWindows[decision.AddsMisses]
	outcome.Moved = account.keptWindows[decision.MovesRecords]
	outcome.Fewer = account.keptWindows[decision.FewerRecords]
	outcome.Doubled = account.keptWindows[decision.LeftoverInputs]
	return client.CheckOvertaken()
}

// closeAfter arranges for a producer to be closed shortly after ctx has ended, and returns a function that closes it at
// once. The delay leaves time to abort an open transaction.
//
// Only closing makes kgo give up records that a broker may have stored. Without it, a broker that does not answer would
// hold up the live worker, which waits for its revision run before it stops or joins the group again.
func closeAfter(ctx context.Context, producer *kgo.Client) (closeNow func()) {
	closeOnce := sync.OnceFunc(producer.Close)
	stopWatching := context.AfterFunc(ctx, func() { time.AfterFunc(abortTimeout, closeOnce) })
	return func() {
		stopWatching()
		closeOnce()
	}
}
