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
	ctx     context.Context
	job     *Job
	member  engine.Client
	report  *Report
	present map[resultID]mark // in the sinks, and not computed yet
	next    map[stream.Partition]int64
	done    int64 // offsets
	total   int64
	begun   bool // partitions were assigned

	computed, outdated int64 // results
	records            int64 // in them
	partial            bool  // sessions were left out because of retention
	withheld, guessed  doubtful
	kept               []stream.Result
	reason             string // why the first bad record is bad

	versions   *versions
	revised    []stream.Result
	hasRevised bool // a commit has written to an updates topic

	spared        []bool     // by result of the commit: it has fewer records than its last version, which stays (counts.go)
	sparedWindows engine.Gap // the span of the windows with such results
	// In a revision run, how many groups each window has, by resultID.closes.
	groupsInSink, groupsInUpdates map[int64]int
}

// Client reads the sinks, and returns the client of a membership that has taken over the transactional id.
// It adds to report what it commits.
func (j *Job) Client(ctx context.Context, member engine.Client, report *Report) (*Client, error) {
	c := &Client{ctx: ctx, job: j, member: member, report: report, next: map[stream.Partition]int64{}, total: j.offsets(), reason: j.badReason}
	var err error
	if c.present, err = j.readSinks(ctx); err != nil {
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
	f, err := c.member.Poll(r)
	if err != nil {
		return f, err
	}
	for _, e := range f.Events {
		if !c.keepsAll(e) {
			return f, errShared
		}
	}
	for i := range f.Batches {
		c.prepare(&f.Batches[i])
	}
	c.job.progress(stepCompute, c.done, c.total)
	return f, nil
}

func (c *Client) keepsAll(e engine.Event) bool {
	switch e := e.(type) {
	case engine.Synced:
		return len(e.Owned) >= len(c.job.logs)
	case engine.Lost:
		return len(e.Partitions) == 0
	case engine.Assigned:
		first := !c.begun
		c.begun = true
		return first
	}
	return true
}

// prepare gives a batch its watermark. That closes exactly the windows of the span in the end, so no
// grace is waited for. Rows that are not to count get a time before the first window, where the engine skips them.
func (c *Client) prepare(b *stream.Batch) {
	l := c.job.logs[b.Partition]
	if l == nil {
		return
	}
	l.keepTimes(b)
	for i, t := range b.Times {
		if !l.holds(t) || l.replaced != nil && l.replaced[b.Offsets[i]] {
			b.Times[i] = l.start - 1
		}
	}
	b.Floor = new(l.floorAt(b.Next) + int64(c.job.Plan.Spec.Window.Grace))
	read := max(min(b.Next, l.To)-l.From, 0)
	c.done, c.next[b.Partition] = c.done+read-c.next[b.Partition], read
}

// Commit implements engine.Client. Dead letters are the live pipeline's business.
func (c *Client) Commit(commit *engine.Commit) (bool, error) {
	if len(commit.DeadLetters) > 0 {
		c.reason = cmp.Or(c.reason, commit.DeadLetters[0].Reason)
	}
	c.choose(commit)
	if len(c.revised) > 0 { // others may have revised these results since the updates topics were read
		if err := c.versions.catchUp(c.ctx, ""); err != nil {
			return false, err
		}
		c.choose(commit)
	}
	committed, err := c.member.Commit(&engine.Commit{Generation: commit.Generation, Results: c.kept, Updates: c.revised, Offsets: commit.Offsets})
	if committed {
		c.report.Written += int64(len(c.kept))
		c.report.Revised += int64(len(c.revised))
		c.hasRevised = c.hasRevised || len(c.revised) > 0
		for i := range commit.Results {
			c.count(&commit.Results[i], c.spared[i])
		}
	}
	return committed, err
}

// choose finds the results of a commit that the sinks need, and those that the updates topics need.
func (c *Client) choose(commit *engine.Commit) {
	c.spare(commit)
	c.kept = c.kept[:0]
	for i := range commit.Results {
		if r := &commit.Results[i]; c.mayWrite(commit, i) && c.writes(r) {
			c.kept = append(c.kept, *r)
		}
	}
	c.chooseRevisions(commit)
}

// mayWrite reports whether the i-th result of a commit was asked for, and is no worse than its last version.
func (c *Client) mayWrite(commit *engine.Commit, i int) bool {
	r := &commit.Results[i]
	return !c.job.isLeadIn(r) && c.job.asked(r) && !c.spared[i]
}

// writes reports whether the sink needs a result.
func (c *Client) writes(r *stream.Result) bool {
	m, present := c.present[c.job.idOf(stream.IDOf(r))]
	return c.needs(r, m, present) && !c.job.withholds(r, present)
}

// needs is writes for a result that is not withheld. m is its mark in the sink, if it is present there.
func (c *Client) needs(r *stream.Result, m mark, present bool) bool {
	return !present && c.job.request.Mode != revising || c.job.request.Mode == Overwrite && !m.covers(c.job.markFor(r))
}

// count notes a result that was committed, or left out.
func (c *Client) count(r *stream.Result, spared bool) {
	if c.job.isLeadIn(r) {
		return
	}
	id := c.job.idOf(stream.IDOf(r))
	if !c.job.asked(r) {
		c.partial = c.partial || c.job.mayLack(r)
		delete(c.present, id)
		return
	}
	c.computed, c.records = c.computed+1, c.records+r.Count
	switch m, present := c.present[id]; {
	case spared:
		c.sparedWindows = c.sparedWindows.With(engine.Gap{From: r.Start, To: r.End})
	case c.needs(r, m, present) && c.job.withholds(r, present):
		if c.withheld.add(r); !present {
			c.computed-- // it is neither written nor present
		}
	case !present && c.job.isDoubtful(r):
		c.guessed.add(r)
	case !present:
	case c.writes(r):
		c.report.Replaced++
		if r.Count < m.count {
			c.report.Fewer++
		}
	case c.job.request.Mode == Elsewhere && !m.covers(c.job.markFor(r)):
		c.outdated++
	}
	delete(c.present, id)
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
	c.report.Sinks, c.report.Records, c.report.Present = j.Sinks(), fates.Aggregated, max(c.computed-c.report.Written, 0)
	if j.leftToLive() {
		c.report.LeftOut = "the live pipeline has not closed the windows yet, and will write them"
	}
	// These compute more than was asked for. In hopping windows a record is in several results.
	if w := j.Plan.Spec.Window; j.ofSessions() || planner.Open(j.Plan).Carries && w.Advance == w.Size {
		c.report.Records = c.records
	}
	if c.report.Bad = max(j.bad, fates.Bad); c.report.Bad > 0 {
		j.Log.Warn("some records cannot be used, and are in no window (they may be from outside the range); a backfill writes no dead letters", "records", c.report.Bad, "example", c.reason)
	}
	c.warnOfDoubts()
	c.warnOfFewer()
	j.warnOfRepeats(w)
	if c.partial {
		j.Log.Warn("retention may have removed the first records of some sessions: these are left out")
	}
	if late := fates.Late + fates.LatePartial; late > 0 {
		j.Log.Warn("records that the scan could not decode are missing in their windows: run the backfill again"+j.withOverwrite(), "records", late)
	}
	if len(j.cut) > 0 && c.report.Replaced > 0 {
		j.Log.Warn("records that came after --max-lateness are missing in the new results, even if the old ones had them: to be sure, run the backfill again without that flag")
	}
	if c.outdated > 0 {
		j.Log.Warn("records have come since the sink got some of its results, which stay as they are: for new ones, give another --sink", "results", c.outdated)
	}
	if len(c.present) > 0 && j.request.Mode == Overwrite {
		j.Log.Warn("the sink has results of windows or groups for which this spec has no records: they stay, so remove them from its consumers", "results", len(c.present))
	}
	if c.report.Written > 0 && j.request.Mode != Elsewhere {
		j.warnOfStages()
		j.warnOfCarry()
	}
}

// leftToLive reports whether no shard has a window. If retention is the cause for all, the backfill has stopped before.
func (j *Job) leftToLive() bool {
	for _, l := range j.logs {
		if !l.empty() {
			return false
		}
	}
	return len(j.logs) > 0
}

// withOverwrite ends the advice to run a backfill again.
func (j *Job) withOverwrite() string {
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
