package backfill

import (
	"context"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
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
	run := &DryRun{plan: DryPlanOf(t.Plan), job: &Job{task: &t, layout: j.layout}, windows: j.layout.windows}
	run.source = DrySource{Source: t.Source, Serde: t.silentSerde()}

	ids := newSeenIDs(j.layout)
	client := &repeatClient{feed: dryFeed{ids: ids}, use: func(*stream.Result) {}}
	if err := run.repeat(ctx, client, func(w *engine.Worker) { w.ObserveIDs(ids.observe) }); err != nil {
		return err
	}
	j.doubts = Doubts{StrayCopies: ids.strayCopies, HasUncomparedIDs: ids.isFull}
	hasStrayCopy := ids.strayCopies.Records > 0
	if run.plan.LeavesOutResults() && (hasStrayCopy || ids.isFull) { // A copy can displace a result without raising a count.
		return j.doubts.refusal(hasStrayCopy)
	}
	return nil
}

// checkRaisedCount returns a Stop if a result would have more records than the sink's version, and one of them may be a stray
// copy.
func (j *judge) checkRaisedCount(r *stream.Result, doubts *Doubts) error {
	times := TimesIn(j.facts.plan, r)
	hasStrayCopy := doubts.StrayCopies.Times.Overlap(stream.BadRecords, times.From, times.To)
	if (hasStrayCopy || doubts.HasUncomparedIDs) && r.Count > j.sink.inSink.of(j.ids.sinkID(r)).Count {
		return doubts.refusal(hasStrayCopy)
	}
	return nil
}

// refusal returns why no record may be added to windows that have a stray copy, or else ids that were not compared.
func (d *Doubts) refusal(hasStrayCopy bool) error {
	if !hasStrayCopy {
		return stream.Stopf("the range has more ids than max_samples allows to compare, so a retry that unique misses could " +
			"count twice. Backfill a shorter range, or raise max_samples")
	}
	return stream.Stopf("some records, such as %s, would count twice, because they repeat one that is in another partition "+
		"or that unique has forgotten. Raise unique.within if they only came late. If they are in another partition, leave "+
		"them out with where, or add $partition to unique to count both. An audit names the windows that can be repaired",
		d.StrayCopies.Example)
}
