package backfill

import (
	"context"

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
	reach := d.plan.Reach
	for id, p := range d.job.layout.partitions { // The run may have left out the records from a shard's committed-through time on.
		later := engine.Gap{From: p.windows.committedThrough, To: farthestTime}
		if d.fixed.commits[id].Offset >= d.fixed.ends[id] { // The workers have read them all, and know the last.
			later.To = p.largestLiveTime + reach
		}
		if later.From < later.To {
			useOpen(d.plan.Sink(id.Topic), later)
		}
	}
	const closeOpenWindows = true
	return d.repeat(ctx, nil, closeOpenWindows, func(r *stream.Result) {
		if d.windows.isOpenInLive(r) {
			useOpen(r.Sink, engine.Gap{From: r.Start, To: r.Start + reach})
		}
		if d.windows.anyRange(r, func(w *windowRange) bool { return r.Closes() <= w.endTime }) {
			use(r) // Only closeOpenWindows has closed the others.
		}
	})
}

func (d *DryRun) repeat(ctx context.Context, witness engine.Witness, closeOpenWindows bool, use func(*stream.Result)) error {
	client := &repeatClient{windows: d.windows, use: use}
	keepingAll := d.plan.With(func(p planner.Opened) {
		p.Having = nil
		p.TopBy = nil
	})
	worker := NewWorker(keepingAll, client, closeOpenWindows)
	if witness != nil {
		engine.SetWitness(worker, witness)
	}
	return d.drive(ctx, &client.feed, worker)
}

// repeatClient reads as a dry run does, and compares nothing with the sinks.
type repeatClient struct {
	feed    dryFeed
	windows *coverage
	use     func(*stream.Result)
}

// Poll implements engine.Client.
func (c *repeatClient) Poll(request engine.Request) (engine.Fetch, error) {
	return c.feed.poll(request)
}

// Commit implements engine.Client.
func (c *repeatClient) Commit(commit *engine.Commit) (bool, error) {
	for i := range commit.Results {
		if r := &commit.Results[i]; !c.windows.isLeadIn(r) && c.windows.isRequested(r) {
			c.use(r)
		}
	}
	return true, nil
}

// HasBadRecords reports whether the scan has met any record that cannot be decoded. It can be called after Compute.
func (d *DryRun) HasBadRecords() bool {
	return d.job.found.bad.count > 0 || d.job.found.bad.hasDismissed
}

// HasLostRecords reports whether the run may leave out sessions or spans, because a topic has lost its first records. It
// can be called after Compute.
func (d *DryRun) HasLostRecords() bool {
	return d.hasLostSpans || d.job.layout.omitted.incompleteThrough != stream.None
}
