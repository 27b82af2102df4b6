package backfill

import (
	"context"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file computes a dry run again. aggrun explain has to know the results before it can print their rows, and an audit
// has to know what has become of the stored results that the run has not yielded.

// Repeat computes the same records as Compute has, without another scan. It applies neither having nor top, and calls use
// for each result, which is valid only during the call. witness may be nil.
func (d *DryRun) Repeat(ctx context.Context, witness engine.Witness, use func(*stream.Result)) error {
	return d.repeat(ctx, &repeatClient{use: use}, func(w *engine.Worker) {
		if witness != nil {
			w.SetWitness(witness)
		}
	})
}

// repeat steps a new worker through the scanned records, after it has called begin with it.
func (d *DryRun) repeat(ctx context.Context, client *repeatClient, begin func(*engine.Worker)) error {
	client.windows = d.windows
	keepingAll := d.plan.With(func(p *planner.Plan) {
		p.Having = nil
		p.TopBy = nil
	})
	const closeOpenWindows = false
	worker := NewWorker(keepingAll, client, closeOpenWindows)
	begin(worker)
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
