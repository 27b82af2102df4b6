package backfill

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file finds the leftovers of a backfill with --overwrite: existing results for which the spec has no records, for
// example because its where has changed. They are withdrawn, or the user is advised to remove them. So a result is a
// leftover only if its window was computed again and did not yield it.
//
// Not every result that is read from the sink has such a window. Under shard: partition, each source partition is a
// shard with its own range of windows. If retention has left partition 0 complete from 10:00 and partition 1 from
// 08:00, the sink is read from 08:00, but the results of partition 0 before 10:00 are not computed again, and are still
// right.

// A windowRange has the windows of one shard. Those that end after its computeAfter are computed, and hasWindowEnd
// says which of them may be written. The origins also let other files look up the range of a computed result.

// resultOrigin says where a result comes from, in the terms of stream.Result. shard is "" if the result does not name
// a partition, and the origin then stands for all shards of the sink.
type resultOrigin struct{ sink, shard string }

// noteShard makes the range of a shard, whose partitions are ids, known under each origin that its results can have.
func (j *Job) noteShard(sink string, ids []stream.Partition, windows *windowRange) {
	anyShard := resultOrigin{sink: sink}
	j.rangesByOrigin[anyShard] = append(j.rangesByOrigin[anyShard], windows)
	for _, id := range ids {
		j.rangesByOrigin[resultOrigin{sink: sink, shard: stream.ShardName(id)}] = []*windowRange{windows}
	}
}

// rangesOf returns the ranges of the shards that a result may belong to. There are several only for an existing result
// without the header aggrun-shard, and none if the header names a partition that the job does not read.
func (j *Job) rangesOf(r *stream.Result) []*windowRange {
	return j.rangesByOrigin[resultOrigin{sink: r.Sink, shard: r.Shard}]
}

// excuse says why an existing result may be right although the job does not yield it.
type excuse uint8

const (
	noExcuse excuse = iota
	// notRecomputed means that some shard which may have written the result does not compute its window, or would not
	// write it.
	notRecomputed
	// perhapsRemoved means that the window is at the beginning of a truncated log, where only an estimate says that it
	// still has all its records (counts.go), or that only a loss explains why it has fewer now (totals.go).
	perhapsRemoved
	// perhapsMisjudged means that having or top may have left the result out only because earlier samples of a counter
	// are gone (lookback.go).
	perhapsMisjudged
	// inKeptWindow means that the run has left the window, or some result in it, as it was. Another warning says why.
	inKeptWindow
	// atEdgeOfRange means that the records of a session may now belong to one that the run does not write (sessions.go).
	atEdgeOfRange
	// perhapsRejected means that the records of the result may be among those that the run has rejected (rejected.go).
	perhapsRejected
)

// leavesOut reports whether the window of an existing result is not among those of a shard.
func (j *Job) leavesOut(windows *windowRange, r *stream.Result) bool {
	// A span is a window that a record of another topic declares. The engine skips one that begins before the
	// range, even if it ends within it.
	isSkippedSpan := j.Plan.Spec.Window.Spans != nil && r.Start < windows.computeAfter
	// A window of an earlier, larger size can end within the range, and have records from before it.
	isByClock := j.Plan.Spec.Window.Kind() == spec.KindClock
	beginsEarlier := isByClock && r.Start < planner.Open(j.Plan).EarliestOpenStart(windows.writeAfter)
	return !windows.hasWindowEnd(r.Closes()) || isSkippedSpan || beginsEarlier
}

// excuseFor returns the excuse of an existing result, as far as that is known before anything is computed.
func (j *Job) excuseFor(r *stream.Result) excuse {
	leavesOut := func(windows *windowRange) bool { return j.leavesOut(windows, r) }
	ranges := j.rangesOf(r)
	// isRequested is false only for a session that begins after the request, or may have lost its first records.
	if len(ranges) == 0 || slices.ContainsFunc(ranges, leavesOut) || !j.isRequested(r) {
		return notRecomputed
	}
	isEstimated := slices.ContainsFunc(ranges, func(windows *windowRange) bool { return r.Start < windows.estimatedBefore })
	if isEstimated || j.isInOrBeforeFirstWindow(r) || j.distrustsLowerTotal(r) {
		return perhapsRemoved
	}
	if planner.Open(j.Plan).LeavesOutResults() && j.isDoubtful(r) {
		return perhapsMisjudged
	}
	return noExcuse
}

const leftoverAdvice = "Run the backfill again with --withdraw to write a tombstone for each, or remove them from " +
	"downstream systems yourself."

// warnOfLeftovers warns of the existing results that have not been replaced, although the user of --overwrite expects
// that. It is called at the end, when c.inSink has only the results that the run has neither yielded nor withdrawn.
func (c *Client) warnOfLeftovers() {
	j := c.job
	if j.request.Mode != Overwrite {
		return
	}
	byExcuse := map[excuse]int{}
	var foreign int64 // the leftovers that another pipeline has written, such as this one under a former id
	for id := range c.inSink.all() {
		if j.request.Withdraw && c.excuses[id] == noExcuse && !c.ownLeftovers[id] {
			foreign++
			continue
		}
		if !c.worseWindows.closesMillis[id.closesMillis] { // Another warning names the windows that are kept.
			byExcuse[c.excuses[id]]++
		}
	}
	filters := planner.Open(j.Plan).LeavesOutResults()
	uncertain := byExcuse[perhapsRemoved] + byExcuse[perhapsMisjudged]
	if uncertain > 0 && filters {
		j.warnOfCount(int64(uncertain), "result", "The sink has %s that having or top would now leave out, but perhaps "+
			"only because retention has removed earlier records. Such results are kept and may be right.")
	} else if uncertain > 0 {
		j.warnOfCount(int64(uncertain), "result", "The sink has %s for which the source has no "+
			"record left, perhaps because of retention. Such results are kept and may be right. If you "+
			"know from when the source is complete, run the backfill again with --complete-from.")
	}

	if n := byExcuse[atEdgeOfRange]; n > 0 {
		j.warnOfCount(int64(n), "result", "The sink has %s of sessions that this spec no longer yields, near the ends of "+
			"the range. Such results are kept, because their records may now belong to sessions that were not written. "+
			"To be sure, run the backfill again over a longer range, once these sessions have closed.")
	}
	j.warnOfRejectedLeftovers(byExcuse[perhapsRejected])
	if c.markedResults > 0 {
		j.warnOfCount(c.markedResults, "result", "The backfill has added the warning for the rejected records to %s that it has kept.")
	}
	if foreign > 0 {
		j.warnOfCount(foreign, "result", "The sink has %s that this spec does not yield, from another pipeline or "+
			"program. A backfill withdraws only the results of its own pipeline, so these are kept.")
	}

	leftovers := byExcuse[noExcuse]
	if leftovers == 0 {
		return
	}
	switch {
	case len(j.unscanned) > 0: // --max-lateness has kept the ends of the logs from being read.
		j.warnOfCount(int64(leftovers), "result", "The sink has %s for which no record came before --max-lateness. Such "+
			"results are kept and may be right. To be sure, run the backfill again without that flag.")
	case j.Plan.Spec.Window.Spans != nil:
		// The job does not know how far back the topic of window.from is complete.
		j.warnOfCount(int64(leftovers), "result", "The sink has %s of spans or groups that were not computed again. Such "+
			"results are kept, and may be right if the topic in window.from has lost the records that declared them. "+
			"Otherwise this spec no longer yields them, so remove them from downstream systems.")
	case filters:
		j.warnOfCount(int64(leftovers), "result", "The sink has %s that having or top would now leave out, or for which "+
			"this spec has no records. "+leftoverAdvice)
	default:
		j.warnOfCount(int64(leftovers), "result", "The sink has %s of windows or groups for which this spec has no "+
			"records. "+leftoverAdvice)
	}
}
