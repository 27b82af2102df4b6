package backfill

import (
	"cmp"
	"context"
	"errors"

	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file has the Client, which makes the ordinary engine compute a backfill or a revision run. On the way into the
// engine, it gives each batch an exact watermark, and hides the rows that must not count. On the way out, it removes
// from each commit the results that are not to be written.
//
// The watermark says how far event time has come, and the engine closes the windows that end by the watermark minus
// the grace period. It comes from the scan, an earlier reading of the same records (scan.go). A membership is one stay
// in the consumer group of the backfill. An updates topic is the companion of a sink that gets every version of a
// result. The provenance of a result says what it was computed from (provenance.go). A revision run has the mode
// revising, and writes only to updates topics.

// Client stands between a membership and its engine.Worker. It implements engine.Client. Each membership needs a new
// Client, because what the sinks have may have changed in between.
type Client struct {
	ctx    context.Context
	job    *Job
	inner  engine.Client // the membership, or the standaloneClient of a revision run
	report *Report       // the caller's, which can outlast this Client

	// sinkContents is what the sinks had at the start. Its inSink has the results that this run has not computed yet.
	sinkContents
	// versions has the last version of each result in the updates topics.
	versions *versions

	// outcomes and ownLeftovers are for the existing results that the run does not yield (settle.go). ownLeftovers has
	// those of this pipeline that stay.
	outcomes     outcomes
	ownLeftovers map[resultID]bool
	// emptyCommit has an offset of this membership and no records. Tombstones are committed with it (withdraw.go).
	emptyCommit engine.Commit

	// The progress is measured in offsets of the source.
	doneByPartition map[stream.Partition]int64 // how many offsets of each partition have been read
	doneOffsets     int64                      // the sum of doneByPartition
	totalOffsets    int64                      // how many offsets have to be read in all

	wasAssigned bool // the membership has been given its partitions
	hasRevised  bool // a commit has written to an updates topic

	// These describe the commit that is under way. Their memory is used again for the next one.
	forSinks   []stream.Result // the results that go to the sinks
	forUpdates []stream.Result // the results that go to the updates topics
	// wouldHarm has an entry for each of the commit's Results. It is true if the result is not written because a lower
	// count shows that the source has lost records (counts.go), or other results have its records (conflicts.go).
	wouldHarm []bool
	// isWorse has such entries too. It is true if the reason is that the total of the window would fall (totals.go).
	isWorse []bool
	// editHarms has such entries too, which say whether the reason is an edit of a lookup table (reviseedits.go).
	editHarms []editHarm
	// hasOtherValues has the versions in either topic that seem current by their headers, but are not (values.go).
	hasOtherValues map[resultID]bool

	// These add up the commits that have succeeded, for the report and the warnings (report.go).
	computedResults           int64           // the requested results, whether they were written or in the sink already
	computedRecords           int64           // the sum of the counts of the requested results
	outdatedResults           int64           // the results in a --sink that stay, although they are no longer current
	markedResults             int64           // the kept results that were written again with a warning
	redatedResults            int64           // the results that have replaced one with another sink.time
	skippedIncompleteSessions bool            // sessions were left out because retention may have removed records
	withheld                  doubtfulResults // results that may lack earlier samples of a counter, and were left out
	guessed                   doubtfulResults // results that may lack such samples, and were written all the same
	windowsWithTooFew         engine.Gap      // the times from the first window with too few records to the last one
	windowsCountedBefore      engine.Gap      // the same for the windows in which the same spec has counted more
	windowsInConflict         engine.Gap      // the same for the windows whose records may be in other results
	windowsRankedBefore       engine.Gap      // the same for the windows in which top has selected other groups before
	windowsWithKeptRanks      engine.Gap      // the same for the windows that keep all results, so that their ranks fit together
	windowsWithLeftovers      engine.Gap      // the same for the windows that have leftovers of an earlier stage
	worseWindows              keptWindows     // the windows that were kept because their total would fall
	leftOutResults            int             // the results that having or top has left out
	warned                    warnedResults   // the results that were written to the sinks with warnings
	firstBadReason            string          // why the first bad record cannot be used

	// These are for a revision run (revisegroups.go).
	groups            existingGroups
	windowsToWithdraw engine.Gap // the times from the first window that has lost a group of replaced inputs to the last

	// These are the same for the windows that an edit of a table keeps from being revised (reviseedits.go).
	windowsWithNewMisses, windowsWithMovedRecords engine.Gap
}

// Client reads the sinks and the updates topics, and returns the Client for a membership. The membership must have
// taken over the transactional id, so that no earlier run can still add results. The Client adds what it commits to
// report.
func (j *Job) Client(ctx context.Context, membership engine.Client, report *Report) (*Client, error) {
	contents, err := j.readSinks(ctx)
	if err != nil {
		return nil, err
	}
	versions, err := j.readVersions(ctx)
	if err != nil {
		return nil, err
	}
	c := &Client{
		ctx:             ctx,
		job:             j,
		inner:           membership,
		report:          report,
		sinkContents:    contents,
		versions:        versions,
		outcomes:        newOutcomes(),
		ownLeftovers:    map[resultID]bool{},
		doneByPartition: map[stream.Partition]int64{},
		totalOffsets:    j.offsetsToRead(),
		firstBadReason:  j.firstBadReason,
	}
	if j.request.Mode == revising {
		c.countGroups() // A group that is no longer found keeps its window from being revised.
	}
	return c, nil
}

// errShared ends a membership that does not have all partitions from its beginning to its end. One that got a
// partition a second time would start on it again, and write its windows twice.
var errShared = errors.New(
	"another backfill of this pipeline has joined, or the partitions of the source have changed")

// Poll implements engine.Client. It passes on what the membership has fetched, with the batches prepared for the job.
func (c *Client) Poll(request engine.Request) (engine.Fetch, error) {
	fetch, err := c.inner.Poll(request)
	if err != nil {
		return fetch, err
	}
	for _, event := range fetch.Events {
		if err := c.checkAssignment(event); err != nil {
			return fetch, err
		}
	}
	c.emptyCommit.Generation = fetch.Generation
	for i := range fetch.Batches {
		c.prepareBatch(&fetch.Batches[i])
	}
	c.job.reportProgress(stepCompute, c.doneOffsets, c.totalOffsets)
	return fetch, nil
}

// checkAssignment follows the events of the consumer group. It returns errShared if an event shows that the membership
// lacks a partition, loses one, or is assigned partitions for a second time.
func (c *Client) checkAssignment(event engine.Event) error {
	switch event := event.(type) {
	case engine.Synced:
		// Owned is all that the member has after a rebalance, and job.partitions is what was scanned.
		// Owning more is fine: the partitions that were added since have nothing to be read.
		if len(event.Owned) < len(c.job.partitions) {
			return errShared
		}
	case engine.Lost:
		if len(event.Partitions) > 0 {
			return errShared
		}
	case engine.Assigned:
		if c.wasAssigned {
			return errShared
		}
		c.wasAssigned = true
		if len(event.Positions) > 0 { // The worker may have nothing to commit.
			first := event.Positions[0]
			c.emptyCommit.Offsets = []engine.Offset{{Partition: first.Partition, At: first.Offset, Epoch: first.Epoch}}
		}
	}
	return nil
}

// prepareBatch hides the rows of a batch that must not count, sets its watermark, and adds it to the progress.
func (c *Client) prepareBatch(b *stream.Batch) {
	p := c.job.partitions[b.Partition]
	if p == nil {
		return // The partition was added after the scan.
	}

	// A row must not count if it is outside the windows, or if a later record replaces it (stages.go). Such a row gets
	// a time before the first window, where the engine skips it. Deduplication and lookups still need the real times.
	if p.dedupSection != "" || planner.Open(c.job.Plan).ReadsTables() {
		p.keepOwnTimes(b)
	}
	for row, eventTime := range b.Times {
		if !p.windows.holdsTime(eventTime) || p.isReplaced(b.Offsets[row]) {
			b.Times[row] = p.windows.startTime - 1
		}
	}

	// No record after the batch is earlier than the floor, so windows need not wait for the grace period. The engine
	// subtracts that period from the watermark, which is why it is added here. After the last record, the floor is the
	// end of the last window, so exactly the job's windows close.
	watermark := stream.Plus(p.floorAt(b.Next), int64(c.job.Plan.Spec.Window.Grace))
	b.Floor = &watermark // The engine takes this in place of its own estimate.

	// A batch can end beyond the partition's range, or before it if deduplication reads earlier offsets. b.Next is
	// the offset after the batch, and p.offsets go from the first record of the windows to just after the last one.
	done := max(min(b.Next, p.offsets.To)-p.offsets.From, 0)
	c.doneOffsets += done - c.doneByPartition[b.Partition]
	c.doneByPartition[b.Partition] = done
}

// Commit implements engine.Client. It commits the offsets with the results that the sinks and updates topics need, and
// reports whether the transaction has succeeded. Dead letters are dropped, because the live pipeline writes them.
func (c *Client) Commit(commit *engine.Commit) (bool, error) {
	if len(commit.DeadLetters) > 0 {
		c.firstBadReason = cmp.Or(c.firstBadReason, commit.DeadLetters[0].Reason)
	}

	c.addWindowWarnings(commit)
	if err := c.chooseResults(commit); err != nil {
		return false, err
	}
	if len(c.forUpdates) > 0 {
		// Another run may have revised these results since the updates topics were read. So the topics are read up to
		// their ends, and the choice is made again. A commit that revises nothing is spared that read.
		if err := c.versions.catchUp(c.ctx, ""); err != nil {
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

	c.emptyCommit.Offsets = []engine.Offset{commit.Offsets[0]}
	c.leftOutResults += commit.LeftOut.Results
	c.report.Written += int64(len(c.forSinks))
	c.report.Revised += int64(len(c.forUpdates))
	c.countWarned(c.forSinks)
	if len(c.forUpdates) > 0 {
		c.hasRevised = true
	}
	for i := range commit.Results {
		c.noteOutcome(commit, i)
		c.accountFor(&commit.Results[i], c.wouldHarm[i], c.isWorse[i], c.editHarms[i])
	}
	return true, err
}

// chooseResults sets c.forSinks and c.forUpdates to the results of a commit that these topics need.
func (c *Client) chooseResults(commit *engine.Commit) error {
	c.findHarmful(commit) // This sets c.wouldHarm, which mayWrite reads.
	if err := c.findOtherValues(commit); err != nil {
		return err
	}
	c.forSinks = c.forSinks[:0]
	for i := range commit.Results {
		r := &commit.Results[i]
		if c.mayWrite(commit, i) && c.writesToSink(r) {
			labelled := *r
			labelled.Rewrite = c.history.labelFor(r, c.job.request.Mode)
			c.forSinks = append(c.forSinks, labelled)
		}
	}
	c.chooseRevisions(commit) // This sets c.forUpdates.
	return nil
}

// mayWrite reports whether the i-th result of a commit may go to any topic: it was asked for, and it makes no existing
// result worse. The engine also computes results that were not asked for, namely the lead-in, which gives counters
// their samples from before the range (carry.go), and sessions near the range (sessions.go).
func (c *Client) mayWrite(commit *engine.Commit, i int) bool {
	r := &commit.Results[i]
	return !c.job.isLeadIn(r) && c.job.isRequested(r) && !c.wouldHarm[i]
}

// writesToSink reports whether the sink needs a result, and the result is not withheld because it may lack earlier
// samples of a counter (lookback.go).
func (c *Client) writesToSink(r *stream.Result) bool {
	existing, isInSink := c.inSink.lookUp(c.job.sinkID(r))
	return c.sinkNeeds(r, existing, isInSink) && !c.job.withholds(r, isInSink || c.isRanked(r))
}

// sinkNeeds reports whether the mode of the request wants a result in the sink. isInSink says whether the sink has a
// version of the result, and existing is then the provenance of that version. Only Overwrite replaces anything.
func (c *Client) sinkNeeds(r *stream.Result, existing provenance, isInSink bool) bool {
	switch c.job.request.Mode {
	case revising:
		return false
	case Overwrite:
		// A version that a backfill of this spec has computed from at least the same records is current, unless its values
		// show otherwise. Leaving it alone lets an interrupted backfill be repeated without writing anything twice.
		hasOtherValues := len(c.hasOtherValues) > 0 && c.hasOtherValues[c.job.sinkID(r)]
		return !isInSink || !c.job.isCoveredBy(r, existing) || hasOtherValues || c.job.replacesFormer(existing)
	default:
		return !isInSink && !c.isRanked(r)
	}
}
