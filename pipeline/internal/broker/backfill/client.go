package backfill

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// Client is between a membership and its worker. It implements engine.Client.
type Client struct {
	ctx             context.Context
	job             *Job
	inner           engine.Client
	report          *Report
	inSink          map[resultID]provenance // in the sinks, and not computed yet
	doneByPartition map[stream.Partition]int64
	doneOffsets     int64 // offsets
	totalOffsets    int64
	wasAssigned     bool // partitions were assigned

	computedResults, outdatedResults int64 // results
	computedRecords                  int64 // in them
	skippedIncompleteSessions        bool  // sessions were left out because of retention
	withheld, guessed                doubtfulResults
	forSinks                         []stream.Result
	firstBadReason                   string // why the first bad record is bad

	versions   *versions
	forUpdates []stream.Result
	hasRevised bool // a commit has written to an updates topic

	hasTooFewRecords  []bool     // by result of the commit: it has fewer records than its last version, which stays (counts.go)
	windowsWithTooFew engine.Gap // the span of the windows with such results
	// In a revision run, how many groups each window has, by resultID.closes.
	groupsInSink, groupsInUpdates map[int64]int
}

// Client reads the sinks, and returns the client of a membership that has taken over the transactional id.
// It adds to report what it commits.
func (j *Job) Client(ctx context.Context, member engine.Client, report *Report) (*Client, error) {
	c := &Client{ctx: ctx, job: j, inner: member, report: report, doneByPartition: map[stream.Partition]int64{}, totalOffsets: j.offsetsToRead(), firstBadReason: j.firstBadReason}
	var err error
	if c.inSink, err = j.readSinks(ctx); err != nil {
		return nil, err
	}
	if c.versions, err = j.readVersions(ctx); err != nil {
		return nil, err
	}
	if j.request.Mode == revising {
		c.countGroups()
	}
	return c, nil
}

// errShared ends a membership that does not have all partitions from its beginning to its end. One that
// got a partition a second time would write its windows again.
var errShared = errors.New("another backfill of this pipeline has joined, or the partitions of the source have changed")

// Poll implements engine.Client.
func (c *Client) Poll(r engine.Request) (engine.Fetch, error) {
	f, err := c.inner.Poll(r)
	if err != nil {
		return f, err
	}
	for _, e := range f.Events {
		if !c.keepsAllPartitions(e) {
			return f, errShared
		}
	}
	for i := range f.Batches {
		c.prepareBatch(&f.Batches[i])
	}
	c.job.reportProgress(stepCompute, c.doneOffsets, c.totalOffsets)
	return f, nil
}

func (c *Client) keepsAllPartitions(e engine.Event) bool {
	switch e := e.(type) {
	case engine.Synced:
		return len(e.Owned) >= len(c.job.partitions)
	case engine.Lost:
		return len(e.Partitions) == 0
	case engine.Assigned:
		first := !c.wasAssigned
		c.wasAssigned = true
		return first
	}
	return true
}

// prepareBatch gives a batch its watermark. That closes exactly the windows of the span in the end, so no
// grace is waited for. Rows that are not to count get a time before the first window, where the engine skips them.
func (c *Client) prepareBatch(b *stream.Batch) {
	l := c.job.partitions[b.Partition]
	if l == nil {
		return
	}
	l.keepTimesForDedup(b)
	for i, t := range b.Times {
		if !l.windows.holdsTime(t) || l.replacedOffsets != nil && l.replacedOffsets[b.Offsets[i]] {
			b.Times[i] = l.windows.startTime - 1
		}
	}
	b.Floor = new(l.floorAt(b.Next) + int64(c.job.Plan.Spec.Window.Grace))
	read := max(min(b.Next, l.offsets.To)-l.offsets.From, 0)
	c.doneOffsets, c.doneByPartition[b.Partition] = c.doneOffsets+read-c.doneByPartition[b.Partition], read
}

// Commit implements engine.Client. Dead letters are the live pipeline's business.
func (c *Client) Commit(commit *engine.Commit) (bool, error) {
	if len(commit.DeadLetters) > 0 {
		c.firstBadReason = cmp.Or(c.firstBadReason, commit.DeadLetters[0].Reason)
	}
	c.chooseResults(commit)
	if len(c.forUpdates) > 0 { // others may have revised these results since the updates topics were read
		if err := c.versions.catchUp(c.ctx, ""); err != nil {
			return false, err
		}
		c.chooseResults(commit)
	}
	committed, err := c.inner.Commit(&engine.Commit{Generation: commit.Generation, Results: c.forSinks, Updates: c.forUpdates, Offsets: commit.Offsets})
	if committed {
		c.report.Written += int64(len(c.forSinks))
		c.report.Revised += int64(len(c.forUpdates))
		c.hasRevised = c.hasRevised || len(c.forUpdates) > 0
		for i := range commit.Results {
			c.accountFor(&commit.Results[i], c.hasTooFewRecords[i])
		}
	}
	return committed, err
}

// chooseResults finds the results of a commit that the sinks need, and those that the updates topics need.
func (c *Client) chooseResults(commit *engine.Commit) {
	c.checkCounts(commit)
	c.forSinks = c.forSinks[:0]
	for i := range commit.Results {
		if r := &commit.Results[i]; c.mayWrite(commit, i) && c.writesToSink(r) {
			c.forSinks = append(c.forSinks, *r)
		}
	}
	c.chooseRevisions(commit)
}

// mayWrite reports whether the i-th result of a commit was asked for, and is no worse than its last version.
func (c *Client) mayWrite(commit *engine.Commit, i int) bool {
	r := &commit.Results[i]
	return !c.job.isLeadIn(r) && c.job.isRequested(r) && !c.hasTooFewRecords[i]
}

// writesToSink reports whether the sink needs a result.
func (c *Client) writesToSink(r *stream.Result) bool {
	m, present := c.inSink[c.job.idOf(stream.IDOf(r))]
	return c.sinkNeeds(r, m, present) && !c.job.withholds(r, present)
}

// sinkNeeds is writes for a result that is not withheld. m is its mark in the sink, if it is present there.
func (c *Client) sinkNeeds(r *stream.Result, m provenance, present bool) bool {
	return !present && c.job.request.Mode != revising || c.job.request.Mode == Overwrite && !m.covers(c.job.provenanceFor(r))
}

// accountFor notes a result that was committed, or left out.
func (c *Client) accountFor(r *stream.Result, spared bool) {
	if c.job.isLeadIn(r) {
		return
	}
	id := c.job.idOf(stream.IDOf(r))
	if !c.job.isRequested(r) {
		c.skippedIncompleteSessions = c.skippedIncompleteSessions || c.job.sessionMayBeIncomplete(r)
		delete(c.inSink, id)
		return
	}
	c.computedResults, c.computedRecords = c.computedResults+1, c.computedRecords+r.Count
	switch m, present := c.inSink[id]; {
	case spared:
		c.windowsWithTooFew = c.windowsWithTooFew.With(engine.Gap{From: r.Start, To: r.End})
	case c.sinkNeeds(r, m, present) && c.job.withholds(r, present):
		if c.withheld.add(r); !present {
			c.computedResults-- // it is neither written nor present
		}
	case !present && c.job.isDoubtful(r):
		c.guessed.add(r)
	case !present:
	case c.writesToSink(r):
		c.report.Replaced++
		if r.Count < m.count {
			c.report.Fewer++
		}
	case c.job.request.Mode == Elsewhere && !m.covers(c.job.provenanceFor(r)):
		c.outdatedResults++
	}
	delete(c.inSink, id)
	if start := time.Unix(0, r.Start).UTC(); c.report.From.IsZero() || start.Before(c.report.From) {
		c.report.From = start
	}
	if end := time.Unix(0, r.End).UTC(); end.After(c.report.To) {
		c.report.To = end
	}
}

// Finish completes the report after the worker has finished, and warns of what the backfill could not do.
func (c *Client) Finish(w *engine.Worker) {
	var all engine.Counts
	for _, counts := range w.Totals() {
		all.Add(counts)
	}
	j, fates := c.job, all.Records()
	c.report.Sinks, c.report.Records, c.report.Present = j.Sinks(), fates.Aggregated, max(c.computedResults-c.report.Written, 0)
	if j.leavesAllToLive() {
		c.report.LeftOut = "the live pipeline has not closed the windows yet, and will write them"
	}
	// These compute more than was asked for. In hopping windows a record is in several results.
	if w := j.Plan.Spec.Window; j.hasSessionWindows() || planner.Open(j.Plan).Carries && w.Advance == w.Size {
		c.report.Records = c.computedRecords
	}
	if c.report.Bad = max(j.badRecords, fates.Bad); c.report.Bad > 0 {
		j.Log.Warn("some records cannot be used, and are in no window (they may be from outside the range); a backfill writes no dead letters", "records", c.report.Bad, "example", c.firstBadReason)
	}
	c.warnOfDoubts()
	c.warnOfFewer()
	j.warnOfMissedDuplicates(w)
	if c.skippedIncompleteSessions {
		j.Log.Warn("retention may have removed the first records of some sessions: these are left out")
	}
	if late := fates.Late + fates.LatePartial; late > 0 {
		j.Log.Warn("records that the scan could not decode are missing in their windows: run the backfill again"+j.overwriteHint(), "records", late)
	}
	if len(j.unscanned) > 0 && c.report.Replaced > 0 {
		j.Log.Warn("records that came after --max-lateness are missing in the new results, even if the old ones had them: to be sure, run the backfill again without that flag")
	}
	if c.outdatedResults > 0 {
		j.Log.Warn("records have come since the sink got some of its results, which stay as they are: for new ones, give another --sink", "results", c.outdatedResults)
	}
	if len(c.inSink) > 0 && j.request.Mode == Overwrite {
		j.Log.Warn("the sink has results of windows or groups for which this spec has no records: they stay, so remove them from its consumers", "results", len(c.inSink))
	}
	if c.report.Written > 0 && j.request.Mode != Elsewhere {
		j.warnOfStages()
		j.warnOfCarry()
	}
}

// leavesAllToLive reports whether no shard has a window. If retention is the cause for all, the backfill has stopped before.
func (j *Job) leavesAllToLive() bool {
	for _, l := range j.partitions {
		if !l.windows.isEmpty() {
			return false
		}
	}
	return len(j.partitions) > 0
}

// overwriteHint ends the advice to run a backfill again.
func (j *Job) overwriteHint() string {
	if j.request.Mode == Overwrite {
		return ""
	}
	return " with --overwrite"
}

// warnOfStages names the pipelines that read the sinks.
func (j *Job) warnOfStages() {
	for _, next := range j.Known.Writers {
		if slices.ContainsFunc(next.Exact(), func(topic string) bool { return slices.Contains(j.Sinks(), topic) }) {
			j.Log.Warn("another pipeline reads these results: they are late for its closed windows, and its open ones count them beside those that they replace; "+
				"when these have closed, backfill it with --overwrite", "reader", next.Spec.Name)
		}
	}
}
