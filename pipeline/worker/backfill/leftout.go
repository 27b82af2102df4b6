package backfill

import (
	"slices"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file shortens the requested range of windows for each shard, and tells the user what was left out. A shard is
// the set of partitions that are aggregated together.
//
// The first windows are left out if retention or compaction may have removed some of their records. The last windows
// are left out if they end after the committed-through time of the live pipeline, up to which its windows are final,
// because that pipeline is going to write them itself.
//
// For example, hours are requested from 08:00 to 16:00. Retention has removed records up to 09:30, so the windows are
// incomplete through 10:00. The live pipeline has committed through 15:00. Then the hours from 10:00 to 15:00 remain.
//
// A windowRange has the windows that end in (writeAfter, endTime], and needs the records from its startTime on. All
// times are event times, in nanoseconds since the epoch.

// leftOut sums up, over all shards, which of the requested windows are not computed, and why.
type leftOut struct {
	requested windowRange // the range before it is shortened
	// completeFrom is the time from which on all shards have complete windows. It is None unless removed records have
	// cost some shard a requested window.
	completeFrom int64
	// shardsWithoutWindows is the number of shards in which removed records have cost all requested windows.
	shardsWithoutWindows int
	// earliestEnd is the earliest end of any shard's range. It is before requested.endTime if windows are left to the
	// live pipeline.
	earliestEnd int64

	// compaction is nil unless compaction, rather than retention, has cost some shard a window.
	compaction *checkpoint.CompactionCut
	// emptiedTopics names the topics, in the shards that have lost windows, with a partition that has lost all its
	// records. How recent these records were can only be guessed, so the messages say how to overrule the guess.
	emptiedTopics []string
	// recreatedTopics names the topics, in the shards that have lost windows, that seem to be recreated or mirrored.
	recreatedTopics []string
}

// explainRecreated returns the end of a message about windows that are left out, or "" without recreated topics.
func (l *leftOut) explainRecreated() string {
	if l.recreatedTopics == nil {
		return ""
	}
	names := words.List(slices.Compact(slices.Sorted(slices.Values(l.recreatedTopics))), 8)
	return ". The pipeline has results from before the first records of " + names +
		", so aggrun assumes that the source was recreated or mirrored. " +
		"If no records were lost, run the backfill again with `--complete-from earliest`"
}

// rangeOfShard returns the requested windows that one shard can compute, and notes what it has left out. The windows
// that end by incompleteThrough may lack records; it is None if there are none. The windows that end after
// committedThrough are left to the live pipeline.
func (l *leftOut) rangeOfShard(windows stream.Windows, incompleteThrough, committedThrough int64) *windowRange {
	remaining := l.requested
	if incompleteThrough > remaining.writeAfter {
		remaining.beginAfter(windows, incompleteThrough)
		// For sessions and spans, whose starts are not known in advance, EarliestOpenStart goes back by Reach, the
		// greatest length of a window. Messages give the time without that margin. For other windows, Reach is 0.
		l.completeFrom = max(l.completeFrom, remaining.startTime+windows.Reach)
		if remaining.isEmpty() {
			l.shardsWithoutWindows++
		}
	}
	remaining.endTime = min(remaining.endTime, windows.Pane(committedThrough)) // Pane rounds down to a window boundary.
	l.earliestEnd = min(l.earliestEnd, remaining.endTime)
	return &remaining
}

// noteCausesOfLoss notes why the shard whose partitions are ids has lost requested windows. Its windows need the records
// from neededFromTime on, and those that end by incompleteThrough may lack some.
func (l *locator) noteCausesOfLoss(ids []stream.Partition, neededFromTime, incompleteThrough int64) {
	left := &l.left
	for _, id := range ids {
		// The message about a log that has lost all its records advises --complete-from, unless that was given.
		if l.bounds[id].Emptied() && l.task.Known.CompleteFrom == nil {
			left.emptiedTopics = append(left.emptiedTopics, id.Topic)
		}
		if l.rules.RecreatedEarlier[id.Topic] != 0 {
			left.recreatedTopics = append(left.recreatedTopics, id.Topic)
		}
		// CompactionCut is nil unless compaction of this log explains the loss.
		left.compaction = left.compaction.Join(l.plan.CompactionCut(id, l.bounds[id], neededFromTime, incompleteThrough))
	}
}

// reportLeftOut warns of the requested windows that are not computed. It returns a NoWindow error instead if removed
// records have cost all windows of all the run's shards, whose number is shardCount. Cause and Cure are the texts
// that say what compaction has done and what the user can do. ExplainEmptied gives "" if there is no emptied topic.
func (l *locator) reportLeftOut(shardCount int) error {
	left := &l.left
	if left.shardsWithoutWindows == shardCount {
		return left.noCompleteWindowError(l.plan, l.task.startedAt)
	}

	// A request from the beginning of the logs asks only for what retention has left. So retention needs no warning
	// then, unless its extent is a guess. Compaction always needs one, since the records may still be there.
	hasLostWindows := left.completeFrom != stream.None
	asksForWholeLog := l.task.request.From.IsZero()
	isGuess := left.emptiedTopics != nil
	reason := ""
	switch {
	case left.compaction != nil:
		reason = left.compaction.Cause() + ". " + left.compaction.Cure() + left.explainRecreated()
	case left.recreatedTopics != nil:
		reason = "they may lack records" + left.explainRecreated() + checkpoint.ExplainEmptied(left.emptiedTopics)
	case hasLostWindows && (!asksForWholeLog || isGuess):
		reason = "retention has removed some of their records" + checkpoint.ExplainEmptied(left.emptiedTopics)
	}
	l.found.omitted.reason = reason
	if reason != "" {
		completeFrom := cluster.Moment(left.completeFrom)
		l.log.Warn("The windows before "+completeFrom+" are left out, because "+words.Stop(reason), "complete_from", completeFrom)
	}

	if left.earliestEnd < left.requested.endTime {
		after := cluster.Moment(max(left.earliestEnd, left.requested.startTime))
		l.log.Warn("The live pipeline has not closed the windows after "+after+" yet, so it will write them itself.", "after", after)
	}
	return nil
}

// noCompleteWindowError returns the NoWindow error for a request of which every window may lack records. now is the
// clock time.
func (l *leftOut) noCompleteWindowError(plan *planner.Plan, now int64) error {
	completeFrom := cluster.Moment(l.completeFrom)
	if l.compaction != nil {
		return noWindowf("%s, so no window between --from and --to is known to be complete. Windows can be computed from "+
			"%s. %s",
			l.compaction.Cause(), completeFrom, l.compaction.Cure())
	}
	if l.recreatedTopics != nil {
		return noWindowf("all windows between --from and --to may lack records. Windows can be computed from %s%s",
			completeFrom, l.explainRecreated())
	}
	if plan.FollowsAcross && l.completeFrom > now+plan.MaxSpan() {
		return noWindowf("retention has removed samples from which counters and gauges may continue. The source has to keep "+
			"its records for max_gap (%s) longer than you want to compute windows again%s",
			words.Nanoseconds(plan.MaxGap), checkpoint.ExplainEmptied(l.emptiedTopics))
	}
	if plan.Carries {
		// Such a plan hands the last sample of each series from window to window, so it needs earlier records too.
		return noWindowf("retention has removed records of all windows between --from and --to, or the samples within "+
			"max_gap before them that counters and gauges start from. Windows can be computed from %s%s",
			completeFrom, checkpoint.ExplainEmptied(l.emptiedTopics))
	}
	return noWindowf("retention has removed records of all windows between --from and --to. The source is complete "+
		"from %s%s",
		completeFrom, checkpoint.ExplainEmptied(l.emptiedTopics))
}
