package backfill

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file says which windows a run computes. A shard is the set of partitions that are aggregated together, and each
// has its own range of windows. Under shard: partition, each source partition is a shard. If retention has left
// partition 0 complete from 10:00 and partition 1 from 08:00, the sink is read from 08:00, but the results of partition
// 0 before 10:00 are not computed again, and are still right.
//
// A windowRange computes the windows that end after its computeAfter, and may write those that end in
// (writeAfter, endTime]. It needs the records from its startTime on, and the live pipeline has closed the windows that
// end by its committedThrough. plan.EarliestOpenStart(t) is the start of the first window that ends after t. Times are
// nanoseconds since the epoch.

// coverage has the windows of all shards of a run. It does not change after the scan of the source.
type coverage struct {
	plan      *planner.Plan
	from, to  int64       // the times of the request
	requested windowRange // the windows of the request, before they are shortened for each shard
	shards    []*windowRange
	// byOrigin has the ranges of the shards from which a result may come.
	byOrigin map[resultOrigin][]*windowRange
}

// resultOrigin says where a result comes from, in the terms of stream.Result. shard is "" if the result does not name
// a partition, and the origin then stands for all shards of the sink.
type resultOrigin struct{ sink, shard string }

// noteShard makes the range of a shard, whose partitions are ids, known under each origin that its results can have.
func (c *coverage) noteShard(ids []stream.Partition, windows *windowRange) {
	c.shards = append(c.shards, windows)
	anyShard := resultOrigin{sink: windows.sink}
	c.byOrigin[anyShard] = append(c.byOrigin[anyShard], windows)
	for _, id := range ids {
		c.byOrigin[resultOrigin{sink: windows.sink, shard: id.ShardName()}] = []*windowRange{windows}
	}
}

// rangesOf returns the ranges of the shards that a result may belong to. There are several only for an existing result
// without the header aggrun-shard, and none if the header names a partition that the run does not read.
func (c *coverage) rangesOf(r *stream.Result) []*windowRange {
	return c.byOrigin[resultOrigin{sink: r.Sink, shard: r.Shard}]
}

// anyRange reports whether something holds for any shard that a result may belong to.
func (c *coverage) anyRange(r *stream.Result, holds func(*windowRange) bool) bool {
	return slices.ContainsFunc(c.rangesOf(r), holds)
}

// rangesOfSink returns the ranges of all shards that write to a sink.
func (c *coverage) rangesOfSink(sink string) []*windowRange {
	return c.byOrigin[resultOrigin{sink: sink}]
}

// leavesOut reports whether the window of an existing result is not among those of a shard.
func (c *coverage) leavesOut(windows *windowRange, r *stream.Result) bool {
	// A span is a window that a record of another topic declares. The engine skips one that begins before the
	// range, even if it ends within it.
	isSkippedSpan := c.plan.Spec.Window.Spans != nil && r.Start < windows.computeAfter
	// A window of an earlier, larger size can end within the range, and have records from before it.
	isByClock := c.plan.Spec.Window.Kind() == spec.KindClock
	beginsEarlier := isByClock && r.Start < c.plan.EarliestOpenStart(windows.writeAfter)
	return !windows.hasWindowEnd(r.Closes()) || isSkippedSpan || beginsEarlier
}

// isAllEmpty reports whether there are shards, and none of them has a window to compute.
func (c *coverage) isAllEmpty() bool {
	hasWindows := func(w *windowRange) bool { return !w.isEmpty() }
	return len(c.shards) > 0 && !slices.ContainsFunc(c.shards, hasWindows)
}

// bySink returns, for each sink, a range that covers the windows of all shards that write to it. A sink for which there
// is no window to compute is left out. The ranges only serve to read results, so their other fields are not set.
func (c *coverage) bySink() map[string]*windowRange {
	bySink := map[string]*windowRange{}
	for _, w := range c.shards {
		if w.isEmpty() {
			continue
		}
		covering := bySink[w.sink]
		if covering == nil {
			bySink[w.sink] = &windowRange{startTime: w.startTime, writeAfter: w.writeAfter, endTime: w.endTime}
			continue
		}
		covering.startTime = min(covering.startTime, w.startTime)
		covering.writeAfter = min(covering.writeAfter, w.writeAfter)
		covering.endTime = max(covering.endTime, w.endTime)
	}
	return bySink
}

// requestedPeriod returns the part of the request that the windows of a shard cover.
func (c *coverage) requestedPeriod(w *windowRange) engine.Gap {
	firstStart := c.plan.EarliestOpenStart(w.writeAfter)
	return engine.Gap{From: max(firstStart, c.from), To: min(w.endTime, c.to)}
}

// overlapsRequest reports whether the times [from, to) are in requested windows of a shard. The margins that counters
// and sessions need do not count. The windows that the live pipeline has not closed do, because it cannot close them while
// it rejects all records.
func (c *coverage) overlapsRequest(w *windowRange, from, to int64) bool {
	period := c.requestedPeriod(w)
	period.To = min(c.requested.endTime, c.to)
	return max(from, period.From) < min(to, period.To)
}

// isOpenInLive reports whether the live pipeline has yet to close the window of a computed result.
func (c *coverage) isOpenInLive(r *stream.Result) bool {
	return c.anyRange(r, func(w *windowRange) bool { return r.Closes() > w.committedThrough })
}

// windowsAround returns the windows of a range that contain an event time. The bounds of sessions and spans do not
// follow from a time, so the time itself stands for them.
func (c *coverage) windowsAround(eventTime int64, windows *windowRange) []engine.Gap {
	if !windows.holdsTime(eventTime) {
		return nil
	}
	if c.plan.Spec.Window.Kind() != spec.KindClock {
		return []engine.Gap{{From: eventTime, To: eventTime + 1}}
	}
	// A pane is a stretch of time that no window divides. FirstEnd and LastEnd are the ends of the windows that have it.
	pane := c.plan.Pane(eventTime)
	var around []engine.Gap
	for end := c.plan.FirstEnd(pane); end <= c.plan.LastEnd(pane); end = c.plan.FirstEnd(end) {
		if windows.hasWindowEnd(end) {
			around = append(around, engine.Gap{From: c.plan.StartOf(end), To: end})
		}
	}
	return around
}
