package backfill

import (
	"context"

	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file keeps --overwrite from counting a retry that deduplication misses.
//
// Say that an audit has printed a backfill which turns 40 into 47. Before a script runs it, a 10 is sent again, and lands in
// another partition or after unique.within. The backfill would write 57, so it refuses to raise any count in the windows of
// such a stray copy. If the workers have counted both records already, it can still correct a formula there.

// findStrayCopies reads the records of the windows as a dry run does. That cannot wait until they are computed, because one
// shard may write a window before another has read the original.
func (j *Job) findStrayCopies(ctx context.Context) error {
	t := *j.task
	t.request.Progress = func(p Progress) { j.task.reportProgress(stepScan, p.Done, p.Total) }
	run := &DryRun{plan: planner.Open(t.Plan), job: &Job{task: &t, layout: j.layout}, windows: j.layout.windows}
	run.source = DrySource{Source: t.Source, Serde: t.silentSerde()}

	ids := newSeenIDs(j.layout)
	client := &repeatClient{feed: dryFeed{ids: ids}, windows: run.windows, use: func(*stream.Result) {}}
	const closeOpenWindows = false
	worker := NewWorker(DryPlanOf(t.Plan), client, closeOpenWindows)
	engine.ObserveIDs(worker, ids.observe)
	if err := run.drive(ctx, &client.feed, worker); err != nil {
		return err
	}
	j.strayCopies = ids.strayCopies
	if j.strayCopies.Records > 0 && run.plan.LeavesOutResults() { // A copy can displace a result without raising a count.
		return j.refuseStrayCopies()
	}
	return nil
}

// mayAddStrayCopy reports whether a result would have more records than the sink's version, and one of them may be a stray copy.
func (j *judge) mayAddStrayCopy(r *stream.Result, copies Suspects) bool {
	times := TimesIn(j.facts.plan.Plan, r)
	return copies.Times.Overlap(stream.BadRecords, times.From, times.To) && r.Count > j.sink.inSink.of(j.ids.sinkID(r)).Count
}

func (j *Job) refuseStrayCopies() error {
	return stream.Stopf("some records, such as %s, would count twice, because they repeat one that is in another partition "+
		"or that unique has forgotten. Raise unique.within if they only came late. If they are in another partition, leave "+
		"them out with where, or add $partition to unique to count both. An audit names the windows that can be repaired",
		j.strayCopies.Example)
}
