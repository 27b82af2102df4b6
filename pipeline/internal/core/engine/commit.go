package engine

import (
	"errors"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/state"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file builds commits, and updates the worker's state once the broker has them.

// Commit is the content of one transaction.
type Commit struct {
	Generation  int64
	Results     []stream.Result
	DeadLetters []stream.DeadLetter
	Offsets     []Offset     // at least one
	State       []state.Link // that the offsets point to: it is written first, outside the transaction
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

// outcome is how a transaction ended.
type outcome int

const (
	nothing  outcome = iota // there was nothing to commit
	aborted                 // the same commit may be tried again
	rejected                // the shards whose sinks refuse their results are now blocked
	committed
)

// commit runs transactions as long as the waiting results make one due, since they must not pile
// up from poll to poll. If sinks refuse results, the other shards commit at once.
func (w *Worker) commit() error {
	for again := w.shouldCommit(); again; {
		how, err := w.transact()
		if err != nil || how == aborted {
			return err
		}
		again = how == rejected || how == committed && (w.left || (w.enoughPending() || w.Read()) && w.pending.results > 0 && w.shouldCommit())
	}
	return w.retryBlocked()
}

// transact runs a transaction with everything that is ready, and applies its outcome.
func (w *Worker) transact() (outcome, error) {
	c, err := w.build(nil)
	if err != nil {
		return nothing, err
	}
	w.lastCommit = w.now
	if c == nil {
		return nothing, nil
	}
	how, err := w.send(c, true)
	if how == committed && err == nil {
		w.applyCommitted()
		w.pendingSince = stream.None // results that come from now on start a new wait
		w.commitBegan, w.commitWrote = w.now, len(c.Results)+len(c.DeadLetters) > 0
	}
	return how, err
}

// send has the client run a transaction. otherWork reports whether there is more to do than the
// shards of this transaction have.
func (w *Worker) send(c *Commit, otherWork bool) (outcome, error) {
	if err := w.addOthers(c); err != nil {
		return nothing, err
	}
	done, err := w.handOver(c)
	var r *Refused
	switch {
	case errors.Is(err, ErrOffsetsRefused):
		w.room, w.fitted = w.taken/2, 0
		return aborted, nil
	case errors.As(err, &r):
		return rejected, w.blockRefused(r, otherWork)
	case err != nil || !done:
		return aborted, err
	}
	w.regainRoom()
	w.busy = true // until a poll says otherwise
	w.othersCommitted()
	return committed, nil
}

// regainAfter is the number of commits after which more offsets are tried: a refusal may have had another cause.
const regainAfter = 1000

func (w *Worker) regainRoom() {
	if w.fitted++; w.fitted%regainAfter == 0 {
		w.room = min(2*max(w.room, w.taken), w.plan.MaxOffsets)
	}
}

// handOver gives a commit to the client, and computes its results when the client needs them.
func (w *Worker) handOver(c *Commit) (committed bool, err error) {
	if client, ok := w.client.(Gradual); ok {
		return client.CommitGradually(c, w.store.Compute)
	}
	w.store.Compute(len(c.Results))
	return w.client.Commit(c)
}

// build makes the content of a transaction, from one shard or from all that are ready, as far as their
// offsets fit. It is nil if nothing changed.
func (w *Worker) build(only *shard) (*Commit, error) {
	c := &Commit{Generation: w.generation}
	w.store.ResetResults()
	w.metadata = w.metadata[:0]
	w.taken, w.left, w.found = 0, false, false
	for _, t := range w.sorted {
		if t.committing = t == only || only == nil && t.pending.ready; !t.committing {
			continue
		}
		size, results, complete := t.fit(w.room-w.taken, w.taken > 0)
		w.left = w.left || !complete
		if t.committing = complete || w.taken == 0; !t.committing {
			continue
		}
		w.taken += size
		if err := w.addShard(c, t, results); err != nil {
			return nil, err
		}
	}
	if len(c.Offsets) == 0 {
		if w.left && w.found { // others may have something to commit
			return w.build(only)
		}
		return nil, nil
	}
	w.cutMetadata(c)
	c.Results = w.store.Results()
	if c.Unlisted = w.store.Unlisted(); c.Unlisted > 0 {
		c.NextPage = w.store.NextPage
	}
	return c, nil
}

// cutMetadata gives each offset of a commit its part of the metadata.
func (w *Worker) cutMetadata(c *Commit) {
	all := string(w.metadata)
	for i := range c.Offsets {
		n := w.lengths[i]
		c.Offsets[i].Metadata, all = all[:n], all[n:]
	}
}

// addShard adds the chosen partitions of a shard to a commit, and its results if they may be in it.
func (w *Worker) addShard(c *Commit, t *shard, results bool) error {
	t.committingThrough, t.hasResults = t.committedThrough, false
	if results {
		t.hasResults = len(t.emit(w.mostResults()-len(w.store.Results()))) > 0
	}
	t.kind.store(c, w.stateLog, w.now)
	for _, p := range t.partitions {
		if !p.inCommit {
			continue
		}
		c.DeadLetters = append(c.DeadLetters, p.deadLetters...)
		if err := w.addOffset(c, t, p); err != nil {
			return err
		}
	}
	return nil
}

// addOffset adds p's offset to a commit, unless the broker has the same one already. The
// metadata of all offsets is built as one text, which build cuts up.
func (w *Worker) addOffset(c *Commit, t *shard, p *partition) error {
	if p.inCommit = w.rides || p.moved() || p.lastCommit.closedThrough != t.committingThrough; !p.inCommit {
		return nil
	}
	k := p.checkpoint(t, t.committingThrough)
	from := len(w.metadata)
	w.metadata = checkpoint.AppendTo(w.metadata, &k, p.applied)
	metadata := w.metadata[from:]
	if len(metadata) > checkpoint.MaxMetadata {
		return stream.Stopf("topic %s, partition %d: the commit's metadata would have %d bytes, more than %d: %d ticks of max_future; "+
			"the windows of this partition have been open for too long: find out why its watermark does not advance, or use a smaller window",
			p.ID.Topic, p.ID.ID, len(metadata), checkpoint.MaxMetadata, len(p.ticks))
	}
	if p.inCommit = w.rides || p.lastCommit.own || p.lastCommit.offset != p.applied || p.lastCommit.metadata != string(metadata); !p.inCommit {
		w.metadata = w.metadata[:from]
		p.lastCommit = knownCommit{offset: p.applied, own: true, closedThrough: t.committingThrough} // as good as an own one
		w.found = true
		return nil
	}
	if c.Offsets == nil {
		c.Offsets, w.lengths = make([]Offset, 0, max(len(w.lengths), 1)), w.lengths[:0]
	}
	c.Offsets = append(c.Offsets, Offset{Partition: p.ID, At: p.applied, Epoch: p.epoch})
	w.lengths = append(w.lengths, len(metadata))
	return nil
}

// applyCommitted updates the state of the shards to what the broker now has.
func (w *Worker) applyCommitted() {
	for _, t := range w.sorted {
		if !t.committing {
			continue
		}
		t.closeCommitted()
		for _, p := range t.partitions {
			if p.inCommit {
				w.applyCommittedOffset(t, p)
			}
		}
		t.pending = t.pendingWork()
	}
	w.samplesLeft = w.store.Samples
	w.sumPending()
}

// applyCommittedOffset updates the state of one partition to what the broker now has.
func (w *Worker) applyCommittedOffset(t *shard, p *partition) {
	p.lastCommit = knownCommit{offset: p.applied, own: true, closedThrough: t.committedThrough}
	p.committed, p.deadLetters, p.snapshot.uncommitted = p.applied, nil, false
	p.prune(t.kind.replayFrom(p, t.committedThrough))
	total := w.totals[p.ID]
	total.Add(p.uncommitted)
	w.totals[p.ID], p.uncommitted = total, Counts{}
	if p.lost != nil {
		w.losses.Add(p.lost)
		p.lost = nil
	}
}
