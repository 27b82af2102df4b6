package backfill

import (
	"context"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file computes a dry run again. aggrun explain has to know the results before it can print their rows, and an audit
// has to know what has become of the stored results that the run has not yielded.

// Repeat computes the same records as Compute has, without another scan. It applies neither having nor top, and calls use
// for each result, which is valid only during the call. witness may be nil.
func (d *DryRun) Repeat(ctx context.Context, witness engine.Witness, use func(*stream.Result)) error {
	const closeOpenWindows = false
	return d.repeat(ctx, witness, closeOpenWindows, use)
}

// RepeatSessions is Repeat for a plan with sessions. It also calls useOpen with the times at which a sink may have sessions
// that the live pipeline has not closed, whether Compute has yielded them or not.
func (d *DryRun) RepeatSessions(ctx context.Context, use func(*stream.Result), useOpen func(sink string, times engine.Gap)) error {
	j := d.job
	reach := planner.Open(j.Plan).Reach
	for id, p := range j.partitions { // The run may have left out the records from a shard's committed-through time on.
		later := engine.Gap{From: p.windows.committedThrough, To: farthestTime}
		if j.fixed.commits[id].Offset >= j.fixed.ends[id] { // The workers have read them all, and know the last.
			later.To = p.largestLiveTime + reach
		}
		if later.From < later.To {
			useOpen(j.Plan.Sink(id.Topic), later)
		}
	}
	const closeOpenWindows = true
	return d.repeat(ctx, nil, closeOpenWindows, func(r *stream.Result) {
		if j.isOpenInLive(r) {
			useOpen(r.Sink, engine.Gap{From: r.Start, To: r.Start + reach})
		}
		if slices.ContainsFunc(j.rangesOf(r), func(w *windowRange) bool { return r.Closes() <= w.endTime }) {
			use(r) // Only closeOpenWindows has closed the others.
		}
	})
}

func (d *DryRun) repeat(ctx context.Context, witness engine.Witness, closeOpenWindows bool, use func(*stream.Result)) error {
	j := d.job
	client := &Client{ctx: ctx, job: j, doneByPartition: map[stream.Partition]int64{}, totalOffsets: j.offsetsToRead()}
	dry := &dryClient{Client: client, undecodable: map[recordPlace]bool{}}
	keepingAll := planner.Open(j.Plan).With(func(p planner.Opened) {
		p.Having = nil
		p.TopBy = nil
	})
	worker := engine.NewWorker(keepingAll, repeatClient{dry, use}, closeOpenWindows)
	if witness != nil {
		engine.SetWitness(worker, witness)
	}
	return d.drive(ctx, dry, worker)
}

// repeatClient reads as a dry run does, and compares nothing with the sinks.
type repeatClient struct {
	*dryClient
	useResult func(*stream.Result)
}

// Commit implements engine.Client.
func (c repeatClient) Commit(commit *engine.Commit) (bool, error) {
	clear(c.undecodable)
	for i := range commit.Results {
		if r := &commit.Results[i]; !c.job.isLeadIn(r) && c.job.isRequested(r) {
			c.useResult(r)
		}
	}
	return true, nil
}

// HasBadRecords reports whether the scan has met any record that cannot be decoded. It can be called after Compute.
func (d *DryRun) HasBadRecords() bool { return d.job.badRecords > 0 || d.job.hasDismissedRecord }

// HasLostRecords reports whether the run may leave out sessions or spans, because a topic has lost its first records. It
// can be called after Compute.
func (d *DryRun) HasLostRecords() bool {
	return d.hasLostSpans || d.job.incompleteThrough != stream.None
}
