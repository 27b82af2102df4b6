package engine

import (
	"errors"

	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file has the client run transactions, and updates the worker's state once one has succeeded. Until then no
// window is dropped and no count is reported, so an aborted commit can simply be built again.
//
// A shard is the set of partitions whose records are aggregated together. Its windows are final up to the event time
// committed-through, and it is blocked while its sink refuses results. A transaction has the results of one window size
// (Size), whose builder remembers which shards and partitions are in it. With rollups, the other sizes commit the same
// offsets in that transaction. A checkpoint is the metadata of a committed offset.

// Commit is the content of one transaction.
type Commit struct {
	// Generation is the Fetch.Generation of the assignment for which the commit was built.
	Generation int64
	// Results are the final results of windows, for their sinks.
	Results []stream.Result
	// LeftOut describes the results of the same commit that having and top keep from being written.
	LeftOut stream.LeftOut
	// Updates go to the updates topics, and already have their values. There is one for each of Results, or else they
	// are partial results of open windows.
	Updates []stream.Result
	// DeadLetters are the bad and late records that the offsets of this commit pass.
	DeadLetters []stream.DeadLetter
	// Offsets has at least one element.
	Offsets []Offset
	// State has the records of the state topic that the checkpoints point to. They are written first, outside the
	// transaction.
	State []state.Link
	// Rollup is set if the results are those of a rollup, and not those of the shortest windows.
	Rollup bool
	// Unlisted is how many more results the window of the last result has. It is 0 unless the client takes results in
	// pages (see Paged).
	Unlisted int
	// UnlistedUnfit is how many of these have the warning ValuesUnfit. The client counts them as it takes the pages.
	UnlistedUnfit int
	// UnlistedWarned counts them in the same way for each other warning of single results. It is nil if none has one.
	UnlistedWarned map[stream.Warnings]int
	// NextPage lists some more of the unlisted results. The results that were listed before then lose their values.
	NextPage func() []stream.Result
}

// CountUnlisted adds the warnings of an unlisted result, which must have its values, to the counts of its commit.
func (c *Commit) CountUnlisted(warnings stream.Warnings) {
	for warning := range (warnings & stream.OfSingleResults).Each() {
		if warning == stream.ValuesUnfit {
			c.UnlistedUnfit++
			continue
		}
		if c.UnlistedWarned == nil {
			c.UnlistedWarned = map[stream.Warnings]int{}
		}
		c.UnlistedWarned[warning]++
	}
}

// Offset is one partition's part of a commit.
type Offset struct {
	Partition stream.Partition
	At        int64  // the offset of the next record to read
	Epoch     int32  // the leader epoch of the record before At
	Metadata  string // the encoded checkpoint
}

// commitStatus says how an attempt to commit has ended. It means nothing if the attempt also returned an error.
type commitStatus int

const (
	nothingToCommit commitStatus = iota // a commit would have changed nothing, so there was no transaction
	aborted                             // the transaction was aborted, and can be tried again
	refusedBySink                       // it was aborted, and the shards whose results were refused are now blocked
	committed                           // it has succeeded
)

// commit runs transactions with the results of a size for as long as one is due, because results must not pile up from
// poll to poll. It then retries a blocked shard, if one is due. After an abort, it leaves all this to a later step.
func (w *Worker) commit(size *Size) error {
	due := size.shouldCommit()
	for due {
		status, err := w.transact(size)
		if err != nil {
			return err
		}
		switch status {
		case aborted:
			return nil
		case nothingToCommit:
			due = false
		case refusedBySink:
			due = true // The other shards commit at once, without those that are now blocked.
		case committed: // leftSomeOut says that some offsets did not fit into the transaction.
			due = size.builder.leftSomeOut || size.shouldCommitAgain()
		}
	}
	return w.retryBlocked(size)
}

// transact runs one transaction with the shards of a size that are ready, and applies its outcome.
func (w *Worker) transact(size *Size) (commitStatus, error) {
	c, err := size.build(nil) // nil stands for all shards that are ready.
	if err != nil {
		return nothingToCommit, err
	}
	size.cadence.lastCommitAt = w.now // An empty or aborted commit starts the commit interval again, too.
	if c == nil {
		return nothingToCommit, nil
	}
	const otherWork = true // Only a retry can be the last try of a blocked shard.
	status, err := w.send(size, c, otherWork)
	if status == committed && err == nil {
		size.applyCommitted()
		wrote := len(c.Results)+len(c.DeadLetters) > 0
		size.cadence.noteCommit(w.now, wrote)
	}
	return status, err
}

// send completes a commit that a size has built, and has the client run it. If it succeeds, send updates the other
// sizes, and the caller has to call applyCommitted for this one. That is left to the caller because a retry has to
// unblock its shard first.
//
// otherWork is false if the run is bounded, as under --until-end, and has nothing left to do but to retry blocked
// shards. A refusal then counts as the shard's last try.
func (w *Worker) send(size *Size, c *Commit, otherWork bool) (commitStatus, error) {
	// With rollups, the metadata of each offset has to hold the checkpoints of all sizes.
	if err := w.addOtherSizes(size, c); err != nil {
		return nothingToCommit, err
	}
	w.addDeadLetters(size, c)
	c.Rollup = size != w.firstSize() // Such commits are left out of the delay that the status shows.

	succeeded, err := w.handOver(size, c)
	var refused *Refused
	switch {
	case errors.Is(err, ErrOffsetsRefused):
		// The offsets may be too large for one batch of __consumer_offsets, so the next attempt takes half as many
		// bytes.
		size.offsetLimit.noteRefused(size.builder.offsetBytes)
		return aborted, nil
	case errors.As(err, &refused):
		return refusedBySink, w.blockRefused(size, refused, otherWork)
	case err != nil || !succeeded:
		return aborted, err
	}

	// A lowered limit slowly grows back to MaxOffsets, which is in bytes.
	size.offsetLimit.noteAccepted(size.builder.offsetBytes, size.plan.MaxOffsets)
	// The broker completes the transaction in the background, until a poll says otherwise. Commits that are not urgent
	// wait for that.
	w.brokerBusy = true
	w.applyCommittedToOtherSizes(size)
	return committed, nil
}

// addDeadLetters adds the dead letters of the partitions whose offsets are in a commit. The partitions keep them until
// the commit has succeeded.
func (w *Worker) addDeadLetters(size *Size, c *Commit) {
	for _, part := range size.builder.parts {
		for _, p := range part.partitions {
			c.DeadLetters = append(c.DeadLetters, w.deadLetters(p)...) // A record gets one for all sizes.
		}
	}
}

// handOver gives a commit to the client, and returns what Client.Commit does.
//
// So far the results are only listed, and may lack their values. A Gradual client has these computed while it sends the
// first results. That gains nothing for a commit with updates, whose values were all computed when it was built.
func (w *Worker) handOver(size *Size, c *Commit) (succeeded bool, err error) {
	if client, ok := w.client.(Gradual); ok && len(c.Updates) == 0 {
		return client.CommitGradually(c, size.store.Compute)
	}
	size.store.Compute(len(c.Results))
	return w.client.Commit(c)
}

// applyCommitted is called when the commit in the size's builder has succeeded. It makes the committed windows final,
// updates the partitions, and counts again what still waits.
func (size *Size) applyCommitted() {
	for _, part := range size.builder.parts {
		s := part.shard
		s.raiseCommittedThrough(part.committingThrough) // This also drops the windows that are now final.
		for _, p := range part.partitions {
			size.applyCommittedOffset(s, p)
		}
		if part.hasPartials {
			// The commit had partial results of open windows, which need not be written again.
			s.wrotePartials(size.now)
		}
		s.pending = s.pendingWork()
		size.snapshots.noteCommit(s)
	}
	// The growth of the values that count against max_samples is measured from here, and can make a commit urgent.
	size.cadence.samplesLeft = size.store.Samples
	size.sumPending()
}

// applyCommittedOffset updates a partition of the shard s after its offset has been committed. Only now are the counts
// of its records added to the totals, because no other owner of the partition can count these records again.
func (size *Size) applyCommittedOffset(s *shard, p *partition) {
	isFirstCommit := p.lastCommit.offset == stream.None
	if isFirstCommit {
		// The shard counts its topics with commits, to notice when one has left (basis.go). It may now have one more.
		s.basis.counted = false
	}
	// An own commit is not repeated until the offset, committed-through or something else in the checkpoint changes.
	p.lastCommit = knownCommit{offset: p.offsets.applied, own: true, committedThrough: s.committedThrough}
	p.offsets.committed = p.offsets.applied
	p.uncommitted.deadLetters = nil
	p.uncommitted.letterBytes = 0
	p.snapshot.uncommitted = false // A commit now covers the latest snapshot of the open windows.
	// The next owner rebuilds the open windows from this offset on, so what only earlier records needed can go.
	replayOffset := s.kind.replayFrom(p, s.committedThrough)
	p.pruneReplayState(replayOffset)

	total := size.totals[p.ID] // The ID has both the topic and the number of the partition.
	total.Add(p.uncommitted.counts)
	size.totals[p.ID] = total
	p.uncommitted.counts = Counts{}
	size.commitMisses(p)
	if p.uncommitted.losses != nil { // Losses are the records that are in no result, by reason.
		size.addLosses(p.ID.Topic, p.uncommitted.losses)
		p.uncommitted.losses = nil
	}
}
