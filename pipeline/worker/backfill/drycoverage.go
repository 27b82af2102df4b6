package backfill

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file says which windows a dry run covers. A shard is the set of partitions that are aggregated together, and each has
// its own range of windows. Times are event times, in nanoseconds since the epoch.
//
// A windowRange has the windows that end in (writeAfter, endTime]. The live pipeline has closed those that end by its
// committedThrough, and those that end by its incompleteThrough may have lost records. d.windows.requested is the range
// before it is shortened for each shard. plan.EarliestOpenStart(t) is the start of the first window that ends after t.

// Periods returns, for each sink that has windows to compute, a period in which all of them begin and close.
func (d *DryRun) Periods() map[string]engine.Gap {
	periods := map[string]engine.Gap{}
	for sink, w := range d.windows.bySink() { // It leaves out the sinks without windows, and w covers all shards of a sink.
		periods[sink] = engine.Gap{From: d.plan.EarliestOpenStart(w.writeAfter), To: w.endTime}
	}
	return periods
}

// Covers reports whether the window of a stored result has been computed, and is closed. If the result does not name one of
// the run's shards, that may hold in some shards of its sink and not in all. It can be called after Compute.
func (d *DryRun) Covers(r *stream.Result) (inSome, inAll bool) {
	ranges := d.windows.rangesOf(r)
	if len(ranges) == 0 {
		ranges = d.windows.rangesOfSink(r.Sink)
	}
	precedesSpans := d.hasLostSpans && d.job.task.request.From.IsZero() && r.Closes() < d.firstCloses
	if precedesSpans || !d.windows.isRequested(r) {
		return false, false
	}
	covering := 0
	for _, w := range ranges {
		if !d.windows.leavesOut(w, r) && r.Closes() <= w.committedThrough {
			covering++
		}
	}
	return covering > 0, covering == len(ranges)
}

// Expired is Lost with a clause that says why. The period is also zero if the request is from the beginning of the logs.
func (d *DryRun) Expired(sink string) (period engine.Gap, reason string) {
	if d.job.task.request.From.IsZero() {
		return period, ""
	}
	return d.Lost(sink), cmp.Or(d.job.layout.omitted.reason, "retention has removed some of their records")
}

// Lost returns the first part of the request if some shard of a sink no longer has all its records, and otherwise zero.
func (d *DryRun) Lost(sink string) (period engine.Gap) {
	requested := d.windows.requestedPeriod(&d.windows.requested)
	for _, w := range d.windows.rangesOfSink(sink) {
		through := w.writeAfter
		hasLost := w.writeAfter > d.windows.requested.writeAfter
		if d.windows.hasSessionWindows() {
			through = d.windows.firstCompleteSession(w)
			hasLost = through > requested.From
		}
		if hasLost {
			period = period.With(engine.Gap{From: requested.From, To: min(through, requested.To)})
		}
	}
	return period
}

// FirstCompleteSession returns the time from which a session of a sink has to begin so that no shard can have lost its first
// records. Earlier sessions are left out, even if they reach into the request. It is None if nothing was removed.
func (d *DryRun) FirstCompleteSession(sink string) int64 {
	start := int64(stream.None)
	for _, w := range d.windows.rangesOfSink(sink) {
		if d.windows.hasSessionWindows() && w.incompleteThrough != stream.None {
			start = max(start, d.windows.firstCompleteSession(w))
		}
	}
	return start
}

// Unclosed returns the last part of the request if the live pipeline has not closed it in some shard of a sink, and the same
// for the shards that have records there. Otherwise the periods are zero. It can be called after Compute.
func (d *DryRun) Unclosed(sink string) (inAny, withRecords engine.Gap) {
	if d.plan.Spans != nil {
		return inAny, withRecords // The commits end with the last span, and the time after it has no window until one is declared.
	}
	for _, w := range d.windows.rangesOfSink(sink) {
		open := d.windows.requestedPeriod(w)
		if w.committedThrough >= open.To {
			continue
		}
		firstOpenStart := d.plan.EarliestOpenStart(max(w.committedThrough, w.writeAfter))
		open.From = max(open.From, firstOpenStart+d.plan.Reach) // Reach is a margin of sessions, and otherwise 0.
		inAny = inAny.With(open)
		if w.latestTime != stream.None && w.latestTime >= open.From {
			withRecords = withRecords.With(open)
		}
	}
	return inAny, withRecords
}

// IsOpen reports whether the window of a stored result has been computed in a shard that has not closed it.
func (d *DryRun) IsOpen(r *stream.Result) bool {
	isOpen := func(w *windowRange) bool { return !d.windows.leavesOut(w, r) && r.Closes() > w.committedThrough }
	return d.windows.isRequested(r) && d.windows.anyRange(r, isOpen)
}

// HasLeftOutResults reports whether having or top has left out any result. It can be called after Compute.
func (d *DryRun) HasLeftOutResults() bool { return d.leftOutResults > 0 }

// Offsets returns the offsets of the source that the run reads.
func (d *DryRun) Offsets() cluster.Ranges {
	read := cluster.Ranges{}
	for id, p := range d.job.layout.partitions {
		end := d.fixed.ends[id]
		read[id] = checkpoint.Range{From: min(p.firstNeededOffset, end), To: end}
	}
	return read
}

// MayHaveExpired is mayHaveLost for the latest version of a result that no updates topic has.
func (d *DryRun) MayHaveExpired(r *stream.Result, isInSink bool) (may, isOld bool) {
	if !isInSink {
		may, isOld = d.mayHaveLost(r.Sink, r)
	}
	if updates := d.source.Live.Spec.Updates; !may && updates.Revise > 0 {
		return d.mayHaveLost(updates.TopicOf(r.Sink), r)
	}
	return may, isOld
}

// mayHaveLost reports whether a sink or an updates topic may have lost a result. One quiet partition can make that true of
// any window. isOld says that the loss is also to be expected: the result is older than retention.ms, or its partition is cut
// and it is older than all that the cut partitions still have. Only retention.bytes explains a partition that is cut further
// than the others. Otherwise that one may just be quiet, and the result may never have been written.
func (d *DryRun) mayHaveLost(topic string, r *stream.Result) (may, isOld bool) {
	if !d.losses.mayInclude(&stream.Result{Sink: topic, Shard: r.Shard, Start: r.Start}) {
		return false, false
	}
	loss := d.losses[topic]
	if timestamp := r.Start + (r.End-r.Start)/2; timestamp < loss.retainedFrom {
		return true, true
	}
	home, isCut := loss.firstCloses[cluster.HomeOf(&kgo.Record{Key: []byte(r.Key)}, d.out.partitionCounts[topic])]
	if closes, isKnown := home[r.Shard]; isKnown && loss.hasSizeLimit {
		return true, r.Closes() <= closes
	}
	var remaining []int64
	for _, byShard := range loss.firstCloses {
		if closes, isKnown := byShard[r.Shard]; isKnown {
			remaining = append(remaining, closes)
		}
	}
	return true, isCut && len(remaining) > 0 && r.Closes() <= slices.Min(remaining)
}

// CompactedTopicOf returns a sink or its updates topic if that is compacted or its settings cannot be read, or else "".
// It can be called after Compute.
func (d *DryRun) CompactedTopicOf(sink string) string {
	if d.losses[sink].isCompacted {
		return sink
	}
	if updates := d.plan.Spec.Updates; updates.Enabled() && d.losses[updates.TopicOf(sink)].isCompacted {
		return updates.TopicOf(sink)
	}
	return ""
}

// ChangedSettings returns the settings in which the live pipeline differs from the plan.
func (d *DryRun) ChangedSettings() []string { return d.job.layout.changedParts }

// NotWritten returns the NoWindow error for a plan whose sinks or updates topics do not all exist.
func NotWritten(missing []string) error {
	return noWindowf("there is nothing to compare with, because %s %s not exist", words.List(missing, 8), words.Choose(len(missing), "does", "do"))
}
