package engine

import (
	"errors"

	"github.com/aggrun/aggrun/pipeline/internal/core/state"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file runs transactions, and updates the state of a size once the broker has one.

// Commit is the content of one transaction.
type Commit struct {
	Generation  int64
	Results     []stream.Result
	Updates     []stream.Result // for updates topics, with their values: one for each of Results, or else partial results
	DeadLetters []stream.DeadLetter
	Offsets     []Offset     // at least one
	State       []state.Link // that the offsets point to: it is written first, outside the transaction
	Rollup      bool         // the results are not those of the shortest windows
	// Unlisted is how many more results the window of the last result has. It is 0 unless the client
	// asks for pages (Paged). NextPage lists some of them, and the results before lose their values.
	Unlisted int
	NextPage func() []stream.Result
}

// Offset is one partition's part of a commit.
type Offset struct {
	Partition stream.Partition
	At        int64
	Epoch     int32
	Metadata  string
}

// commitStatus is how a transaction ended.
type commitStatus int

const (
	nothingToCommit commitStatus = iota // there was nothing to commit
	aborted                             // the same commit may be tried again
	refusedBySink                       // the shards whose sinks refuse their results are now blocked
	committed
)

// commit runs transactions with the results of a size as long as one is due, since results must not pile
// up from poll to poll. If sinks refuse results, the other shards commit at once.
func (w *Worker) commit(z *Size) error {
	for again := z.shouldCommit(); again; {
		how, err := w.transact(z)
		if err != nil || how == aborted {
			return err
		}
		again = how == refusedBySink || how == committed && (z.builder.leftSomeOut || z.shouldCommitAgain())
	}
	return w.retryBlocked(z)
}

// transact runs a transaction with everything that is ready in a size, and applies its outcome.
func (w *Worker) transact(z *Size) (commitStatus, error) {
	c, err := z.build(nil)
	if err != nil {
		return nothingToCommit, err
	}
	z.cadence.lastCommitAt = w.now
	if c == nil {
		return nothingToCommit, nil
	}
	how, err := w.send(z, c, true)
	if how == committed && err == nil {
		z.applyCommitted()
		z.cadence.noteCommit(w.now, len(c.Results)+len(c.DeadLetters) > 0)
	}
	return how, err
}

// send completes a commit that a size has built, and has the client run it. otherWork reports whether there
// is more to do than the shards of this transaction have.
func (w *Worker) send(z *Size, c *Commit, otherWork bool) (commitStatus, error) {
	if err := w.addOtherSizes(z, c); err != nil {
		return nothingToCommit, err
	}
	w.addDeadLetters(z, c)
	c.Rollup = z != w.sizes[0]
	done, err := w.handOver(z, c)
	var r *Refused
	switch {
	case errors.Is(err, ErrOffsetsRefused):
		z.offsetLimit.noteRefused(z.builder.offsetBytes)
		return aborted, nil
	case errors.As(err, &r):
		return refusedBySink, w.blockRefused(z, r, otherWork)
	case err != nil || !done:
		return aborted, err
	}
	z.offsetLimit.noteAccepted(z.builder.offsetBytes, z.plan.MaxOffsets)
	w.brokerBusy = true // until a poll says otherwise
	w.applyCommittedToOtherSizes(z)
	return committed, nil
}

// addDeadLetters adds the dead letters of the partitions whose offsets are in a commit.
func (w *Worker) addDeadLetters(z *Size, c *Commit) {
	for _, part := range z.builder.parts {
		for _, p := range part.partitions {
			c.DeadLetters = append(c.DeadLetters, w.deadLetters(p)...)
		}
	}
}

// handOver gives a commit to the client, and computes its results when the client needs them.
func (w *Worker) handOver(z *Size, c *Commit) (committed bool, err error) {
	if client, ok := w.client.(Gradual); ok && len(c.Updates) == 0 {
		return client.CommitGradually(c, z.store.Compute)
	}
	z.store.Compute(len(c.Results))
	return w.client.Commit(c)
}

// applyCommitted updates the shards in the size's builder to what the broker now has.
func (z *Size) applyCommitted() {
	for _, part := range z.builder.parts {
		t := part.shard
		t.raiseCommittedThrough(part.committingThrough)
		for _, p := range part.partitions {
			z.applyCommittedOffset(t, p)
		}
		if part.hasPartials {
			t.wrotePartials(z.now)
		}
		t.pending = t.pendingWork()
	}
	z.cadence.samplesLeft = z.store.Samples
	z.sumPending()
}

// applyCommittedOffset updates the state of one partition to what the broker now has.
func (z *Size) applyCommittedOffset(t *shard, p *partition) {
	if p.lastCommit.offset == stream.None { // its topic may be one more that has commits
		t.basis.counted = false
	}
	p.lastCommit = knownCommit{offset: p.offsets.applied, own: true, committedThrough: t.committedThrough}
	p.offsets.committed, p.uncommitted.deadLetters, p.snapshot.uncommitted = p.offsets.applied, nil, false
	p.pruneReplayState(t.kind.replayFrom(p, t.committedThrough))
	total := z.totals[p.ID]
	total.Add(p.uncommitted.counts)
	z.totals[p.ID], p.uncommitted.counts = total, Counts{}
	if p.uncommitted.losses != nil {
		z.losses.Add(p.uncommitted.losses)
		p.uncommitted.losses = nil
	}
}
