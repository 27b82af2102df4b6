package backfill

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
)

// This file says what the checkpoints of the live pipeline show of how its windows were written, so that an audit can tell
// whether a dry run has computed them in the same way. A shard is the set of partitions that are aggregated together. Times
// are in nanoseconds since the epoch, and None is less than any other.

// shardHistory is that of one shard. Only a dry run has it.
type shardHistory struct {
	checkpoint.Unchanged
	// deletedBefore is the event time before which a deleted topic may have had records of the shard, or None.
	deletedBefore int64
	// heldSamplesThrough is the end of the last window that may continue from a sample which the source has lost, although
	// --complete-from earliest says that it has lost none. It is None without that flag.
	heldSamplesThrough int64
}

// findHistory fills in the history of the shard whose partitions are ids. live has the checkpoints of the live pipeline.
func (j *Job) findHistory(
	ids []stream.Partition,
	windows *windowRange,
	live map[stream.Partition]checkpoint.Checkpoint,
	bounds map[stream.Partition]checkpoint.Bounds,
	logs checkpoint.Log,
) error {
	windows.history = shardHistory{Unchanged: checkpoint.UnchangedIn(j.rules, ids, live), deletedBefore: stream.None, heldSamplesThrough: stream.None}
	if before, hasLostTopic := j.deletedBefore[j.Plan.Shard(ids[0])]; hasLostTopic {
		windows.history.deletedBefore = before
	}
	plan := planner.Open(j.Plan)
	if from := j.Known.CompleteFrom; !plan.FollowsAcross || from == nil || *from != stream.None {
		return nil
	}
	estimated, err := j.rules.History(ids, j.requested.startTime-minLeadIn(plan), nil, live, bounds, logs)
	windows.history.heldSamplesThrough = incompleteWithLeadIn(plan, estimated.IncompleteThrough)
	return err
}

// anyHistory reports whether something holds for any shard that a result may be of.
func (d *DryRun) anyHistory(r *stream.Result, holds func(*shardHistory) bool) bool {
	ranges := d.job.rangesOf(r)
	if len(ranges) == 0 { // The result names a shard that the spec no longer has.
		ranges = d.job.rangesOf(&stream.Result{Sink: r.Sink})
	}
	return slices.ContainsFunc(ranges, func(w *windowRange) bool { return holds(&w.history) })
}

// MayHaveChanged reports whether a stored version of a result may have been computed with another spec, other rows of
// lookup tables or other topics. If stored is nil, it answers for what the workers have written of the window.
func (d *DryRun) MayHaveChanged(r *stream.Result, stored *kgo.Record) bool {
	if stored == nil || records.BackfillMark(stored) == nil {
		return d.anyHistory(r, func(h *shardHistory) bool { return r.Closes() <= h.Since })
	}
	return cluster.VersionOf(stored, 0).SpecVersion != d.job.specVersion || !d.job.isOfSameTopics(r, stored)
}

// ResultTopics returns the source topics that hold results of an earlier stage, sorted. It can be called after Compute.
func (d *DryRun) ResultTopics() []string { return d.job.earlier.topics }

// RewrittenInputs returns the event times of the results in such a topic that were replaced, withdrawn or added later.
func (d *DryRun) RewrittenInputs(topic string) []int64 { return d.job.rewrittenTimes[topic] }

// HadRowsAhead reports whether max_future has rejected rows that are dated in the window of a result.
func (d *DryRun) HadRowsAhead(r *stream.Result) bool {
	return d.anyHistory(r, func(h *shardHistory) bool { return h.Ahead.Overlap(stream.FutureRecords, r.Start, r.Closes()) })
}

// HasLostTopic reports whether a deleted topic may have had records in the window of a result.
func (d *DryRun) HasLostTopic(r *stream.Result) bool {
	return d.anyHistory(r, func(h *shardHistory) bool { return r.Start < h.deletedBefore })
}

// MayLackSamples reports whether a counter or a gauge may continue into the window of a result from a sample that is gone.
func (d *DryRun) MayLackSamples(r *stream.Result) bool {
	return d.anyHistory(r, func(h *shardHistory) bool { return r.End <= h.heldSamplesThrough })
}

// LeaveOutSkipped makes Compute leave out the windows that the live pipeline has skipped when it started, as it does for
// those before the spec's start. firstCloses has, for each sink, the time at which the first stored result closes. From
// there on, no window is left out, since a backfill has written it.
func (d *DryRun) LeaveOutSkipped(firstCloses map[string]int64) { d.job.fixed.firstCloses = firstCloses }

// SkippedThrough returns the end of the last window that LeaveOutSkipped has left out in any shard, or None. It can be
// called after Compute.
func (d *DryRun) SkippedThrough() int64 { return d.job.skippedThrough }

// leaveOutSkipped applies LeaveOutSkipped to the shard whose partitions are ids.
func (j *Job) leaveOutSkipped(ids []stream.Partition, windows *windowRange, live map[stream.Partition]checkpoint.Checkpoint) {
	if j.fixed == nil || j.fixed.firstCloses == nil {
		return
	}
	plan := planner.Open(j.Plan)
	through := int64(stream.None)
	for _, id := range ids {
		if stored, ok := live[id]; ok {
			through = max(through, stored.SinkHistory().Begins)
		}
	}
	if first, hasResults := j.fixed.firstCloses[plan.Sink(ids[0].Topic)]; hasResults {
		through = min(through, plan.Pane(first-1))
	}
	if through > windows.writeAfter {
		windows.beginAfter(plan.Windows, through)
		j.skippedThrough = max(j.skippedThrough, through)
	}
}
