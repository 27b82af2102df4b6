package backfill

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

// This file says what the checkpoints of the live pipeline show of how its windows were written, so that an audit can tell
// whether a dry run has computed them in the same way. A shard is the set of partitions that are aggregated together. Times
// are in nanoseconds since the epoch, and None is less than any other. A windowRange has the windows of one shard that end
// after its writeAfter.

// shardHistory is that of one shard. Only a dry run has it.
type shardHistory struct {
	checkpoint.Unchanged
	// deletedBefore is the event time before which a deleted topic may have had records of the shard, or None.
	deletedBefore int64
	// heldSamplesThrough is the end of the last window that may continue from a sample which the source has lost, although
	// --complete-from earliest says that it has lost none. It is None without that flag.
	heldSamplesThrough int64
}

// findHistory returns the history of the shard whose partitions are ids.
func (l *locator) findHistory(ids []stream.Partition) (shardHistory, error) {
	history := shardHistory{Unchanged: l.rules.Unchanged(ids, l.live), deletedBefore: stream.None, heldSamplesThrough: stream.None}
	if before, hasLostTopic := l.deletedBefore[l.plan.Shard(ids[0])]; hasLostTopic {
		history.deletedBefore = before
	}
	if from := l.task.Known.CompleteFrom; !l.plan.FollowsAcross || from == nil || *from != stream.None {
		return history, nil
	}
	estimated, err := l.history(ids, l.found.windows.requested.startTime-minLeadIn(l.plan), nil)
	history.heldSamplesThrough = incompleteWithLeadIn(l.plan, estimated.IncompleteThrough)
	return history, err
}

// anyHistory reports whether something holds for any shard that a result may be of.
func (d *DryRun) anyHistory(r *stream.Result, holds func(*shardHistory) bool) bool {
	ranges := d.windows.rangesOf(r)
	if len(ranges) == 0 { // The result names a shard that the spec no longer has.
		ranges = d.windows.rangesOfSink(r.Sink)
	}
	return slices.ContainsFunc(ranges, func(w *windowRange) bool { return holds(&w.history) })
}

// MayHaveChanged reports whether a stored version of a result may have been computed with another spec, other rows of
// lookup tables or other topics. If stored is nil, it answers for what the workers have written of the window.
func (d *DryRun) MayHaveChanged(r *stream.Result, stored *kgo.Record) bool {
	if stored == nil || records.BackfillMark(stored) == nil {
		return d.anyHistory(r, func(h *shardHistory) bool { return r.Closes() <= h.Since })
	}
	return cluster.VersionOf(stored, 0).SpecVersion != d.job.task.specVersion || !d.job.marker().isOfSameTopics(r, stored)
}

// ResultTopics returns the source topics that hold results of an earlier stage, sorted. It can be called after Compute.
func (d *DryRun) ResultTopics() []string { return d.job.found.inputs.topics }

// RewrittenInputs returns the event times of the results in such a topic that were replaced, withdrawn or added later.
func (d *DryRun) RewrittenInputs(topic string) []int64 {
	return d.job.found.inputs.rewrittenTimes[topic]
}

// HasReplacedInputs reports whether an earlier stage has replaced or withdrawn results in the window of a result.
func (d *DryRun) HasReplacedInputs(r *stream.Result) bool {
	return d.job.found.inputs.replacedIn(d.job.task.Plan, r) > 0
}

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
func (d *DryRun) LeaveOutSkipped(firstCloses map[string]int64) { d.firstStored = firstCloses }

// SkippedThrough returns the end of the last window that LeaveOutSkipped has left out in any shard, or None. It can be
// called after Compute.
func (d *DryRun) SkippedThrough() int64 { return d.job.layout.omitted.skippedThrough }

// leaveOutSkipped applies DryRun.LeaveOutSkipped to the shard whose partitions are ids.
func (l *locator) leaveOutSkipped(ids []stream.Partition, windows *windowRange) {
	if l.task.firstStored == nil {
		return
	}
	through := int64(stream.None)
	for _, id := range ids {
		if stored, ok := l.live[id]; ok {
			through = max(through, stored.SinkHistory().Begins)
		}
	}
	if first, hasResults := l.task.firstStored[windows.sink]; hasResults {
		through = min(through, l.plan.Pane(first-1))
	}
	if through > windows.writeAfter {
		windows.beginAfter(l.plan.Windows, through)
		l.found.omitted.skippedThrough = max(l.found.omitted.skippedThrough, through)
	}
}
