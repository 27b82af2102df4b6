package backfill

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/broker/resultvalues"
	"github.com/aggrun/aggrun/pipeline/core/decision"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/format/registry"
)

// This file has the Client, which makes the ordinary engine compute a backfill or a revision run. On the way into the
// engine, a feeder prepares the records (feeder.go). On the way out, a judge gives each result its decision (judge.go),
// and the Client writes those that the decision says to write. It decides nothing itself.
//
// A membership is one stay in the consumer group of the backfill. An updates topic is the companion of a sink that gets
// every version of a result.

// Client stands between a membership and its engine.Worker. It implements engine.Client. Each membership needs a new
// Client, because what the sinks have may have changed in between.
type Client struct {
	ctx      context.Context
	job      *Job
	inner    engine.Client // the membership, or the standaloneClient of a revision run
	feeder   *feeder
	judge    *judge
	account  *account  // adds up the commits that have succeeded, for the report
	outcomes *outcomes // says which windows these commits have written, for the leftovers

	hasRevised bool // a commit has written to an updates topic

	// These describe the commit that is under way. Their memory is used again for the next one.
	decisions  []decision.Decision // one for each of its Results
	forSinks   []stream.Result     // the results that go to the sinks
	forUpdates []stream.Result     // the results that go to the updates topics
}

// Client reads the sinks and the updates topics, and returns the Client for a membership. The membership must have
// taken over the transactional id, so that no earlier run can still add results. The Client adds what it commits to
// report. --overwrite also compares the values of results, and needs the serde of the membership for that, and the
// registry of the results if they may have schemas.
func (j *Job) Client(
	ctx context.Context, membership engine.Client, report *Report, serde *records.Serde, schemas *registry.Client,
) (*Client, error) {
	var comparison *valueComparison
	if j.task.traits.replaces {
		comparison = &valueComparison{Hasher: resultvalues.NewHasher(j.task.Plan, schemas), serde: serde}
	}
	judge, err := j.newJudge(ctx, comparison)
	if err != nil {
		return nil, err
	}
	return &Client{
		ctx:      ctx,
		job:      j,
		inner:    membership,
		feeder:   j.newFeeder(membership),
		judge:    judge,
		account:  j.newAccount(report),
		outcomes: newOutcomes(j.task),
	}, nil
}

// Poll implements engine.Client.
func (c *Client) Poll(request engine.Request) (engine.Fetch, error) { return c.feeder.poll(request) }

// Commit implements engine.Client. It commits the offsets with the results that the sinks and updates topics need, and
// reports whether the transaction has succeeded. Dead letters are dropped, because the live pipeline writes them.
func (c *Client) Commit(commit *engine.Commit) (bool, error) {
	if len(commit.DeadLetters) > 0 {
		c.account.firstBadReason = cmp.Or(c.account.firstBadReason, commit.DeadLetters[0].Reason)
	}

	c.judge.addWindowWarnings(commit)
	if err := c.chooseResults(commit); err != nil {
		return false, err
	}
	if len(c.forUpdates) > 0 {
		// Another run may have revised these results since the updates topics were read. So the topics are read up to
		// their ends, and the choice is made again. A commit that revises nothing is spared that read.
		if err := c.judge.versions.catchUp(c.ctx, noProgress); err != nil {
			return false, err
		}
		if err := c.chooseResults(commit); err != nil {
			return false, err
		}
	}

	committed, err := c.inner.Commit(&engine.Commit{
		Generation: commit.Generation,
		Results:    c.forSinks,
		Updates:    c.forUpdates,
		LeftOut:    commit.LeftOut,
		Offsets:    commit.Offsets,
	})
	if !committed {
		return false, err
	}

	c.feeder.emptyCommit.Offsets = []engine.Offset{commit.Offsets[0]}
	if len(c.forUpdates) > 0 {
		c.hasRevised = true
	}
	c.account.noteCommit(c.forSinks, len(c.forUpdates), commit.LeftOut.Results)
	for i, d := range c.decisions {
		c.noteCommitted(&commit.Results[i], d.Sink.Reason)
	}
	return true, err
}

// chooseResults gets the decisions about the results of a commit, and sets c.forSinks and c.forUpdates to those that are
// to be written.
func (c *Client) chooseResults(commit *engine.Commit) (err error) {
	if c.decisions, err = c.judge.decideByValues(c.ctx, commit); err != nil {
		return err
	}
	c.forSinks = c.forSinks[:0]
	for i := range commit.Results {
		if c.decisions[i].Sink.Action == decision.Write {
			labelled := commit.Results[i]
			if err := c.judge.checkRaisedCount(&labelled, &c.job.doubts); err != nil {
				return err
			}
			labelled.Rewrite = c.judge.sink.history.labelFor(&labelled, c.decisions[i], c.job.task.traits.replaces)
			c.forSinks = append(c.forSinks, labelled)
		}
	}
	// commit.Updates is empty without updates topics, and otherwise has a copy of each result at the same index.
	c.forUpdates = c.forUpdates[:0]
	for i, update := range commit.Updates {
		if c.decisions[i].Updates.Action == decision.Write {
			update.Status = stream.Revised
			c.forUpdates = append(c.forUpdates, update)
		}
	}
	return nil
}

// noteCommitted notes what has become of one result of a commit that has succeeded, whether it was written or not. It
// also tells the judge, who then knows only the stored results that this run has not computed.
func (c *Client) noteCommitted(r *stream.Result, reason decision.Reason) {
	c.outcomes.note(r, reason)
	if reason == decision.LeadIn {
		return
	}
	sink := c.judge.sink
	id := c.judge.ids.sinkID(r)
	if reason == decision.OutsideRequest {
		c.account.noteUnrequested(r)
	} else {
		c.account.noteResult(r, reason, storedResult{exists: sink.inSink.has(id), hasOtherTime: sink.hasOtherTime[id]})
		c.judge.groups.forget(id)
	}
	sink.forgetComputed(id, r)
}

// CheckOvertaken returns ErrOvertaken if a revision that was committed has replaced a newer one. It is called when the
// worker has finished. A run that has written no revision cannot have replaced one, so it reads nothing.
func (c *Client) CheckOvertaken() error {
	if !c.hasRevised {
		return nil
	}
	if err := c.judge.versions.catchUp(c.ctx, noProgress); err != nil {
		return err
	}
	if c.judge.versions.overtaken {
		return ErrOvertaken
	}
	return nil
}

// SettleLeftovers withdraws the leftovers if the request says so, and tells later stages of those that stay (settle.go).
// It is called when the worker has finished.
func (c *Client) SettleLeftovers(w *engine.Worker, to Withdrawer) error {
	if !c.job.task.traits.replaces {
		return nil
	}
	absent, err := findAbsences(c.ctx, c.judge, c.outcomes, c.job.layout.carryReach, w)
	if err != nil {
		return err
	}
	s := newSettlement(c.judge, absent, c.job.task.Handover)
	if err := s.collect(c.ctx); err != nil {
		return err
	}
	if err := withdraw(to, &c.feeder.emptyCommit, s.inOrder, &c.account.report.Withdrawn); err != nil {
		return err
	}
	if err := withdraw(to, &c.feeder.emptyCommit, slices.Collect(maps.Values(s.copies)), &c.account.markedResults); err != nil {
		return err
	}
	for id := range s.withdrawals {
		c.judge.sink.inSink.remove(id)
	}
	c.account.leftovers = countLeftovers(c.judge.sink, c.account.worseWindows, c.job.task.request.Withdraw)
	return nil
}

// Finish completes the report, and warns of what the backfill could not do (report.go). It is called last.
func (c *Client) Finish(w *engine.Worker) {
	c.account.holdWindowsWithLeftovers(&c.job.found.inputs)
	c.job.task.Handover.addBackfilled(c.account.windows)
	c.job.newReporter(c.account).finish(w)
}
