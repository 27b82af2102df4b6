package engine

import (
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file builds the content of a transaction: the results of closed windows, and the offsets of their partitions.
// Nothing here drops a window or makes one final, because the transaction may still be aborted.
//
// A shard is the set of partitions whose records are aggregated together. Its windows are final up to the event time
// committed-through, and closed up to closed-through. Committing-through is what committed-through will be if the
// commit succeeds. A checkpoint is the metadata of a partition's offset. It stores committing-through, and says how the
// next owner of the partition can rebuild the open windows. The offset that is committed is offsets.applied, that of
// the partition's next record to apply. Times are in ns.

// commitBuilder collects one window size's share of a commit. It holds all that is valid only from the building of a
// commit until its outcome has been applied. Each size keeps one builder, so that its memory is reused.
type commitBuilder struct {
	*lastPoll
	commit *Commit      // the commit that is being built, or nil after finish
	parts  []commitPart // what the commit has of each shard

	offsetBytes      int  // an estimate of the bytes that the offsets of the chosen partitions take
	leftSomeOut      bool // an offset was ready but did not fit, so another commit has to follow
	skippedUnchanged bool // an offset was left out because its checkpoint turned out to equal the broker's

	// chosen are the partitions that were chosen for the commit. The partitions of each part are a slice of it.
	chosen []*partition
	// metadata has the checkpoints of all offsets, one after the other, so that their strings share one allocation.
	metadata []byte
	// metadataLengths[i] is the length of the checkpoint of commit.Offsets[i].
	metadataLengths []int
}

// commitPart is what a commit has of one shard.
type commitPart struct {
	shard      *shard
	partitions []*partition // those whose offsets are in the commit
	// committingThrough is the event time up to which the commit makes the shard's windows final. If not all waiting
	// results fit into the commit, it stops short of the last closed window.
	committingThrough int64
	hasResults        bool // the commit has final results of the shard
	hasPartials       bool // it has partial results of open windows instead
	// movesCarry is set if results were computed for the commit, even if having or top has left all of them out. Their
	// windows have then moved the series state on.
	movesCarry bool
}

// begin starts an empty commit. poll is what the client reported last: the clock time, the offsets of the state topic,
// and the generation. That is not Kafka's, but counts how often the assignment has changed. The client does not send a
// commit that was built under an earlier one.
func (b *commitBuilder) begin(poll *lastPoll) {
	// Old pointers in the reused slices would keep shards and partitions alive that have left the worker.
	clear(b.parts)
	clear(b.chosen)

	offsetsLastTime := len(b.metadataLengths)
	*b = commitBuilder{
		lastPoll:        poll,
		commit:          &Commit{Generation: poll.generation, Offsets: make([]Offset, 0, offsetsLastTime)},
		parts:           b.parts[:0],
		chosen:          b.chosen[:0],
		metadata:        b.metadata[:0],
		metadataLengths: b.metadataLengths[:0],
	}
}

// build builds a commit of all shards that are ready, as far as their offsets and results fit. If only is not nil, the
// commit has just that shard, which is how a shard is retried whose sink has refused results. build returns nil if a
// commit would change nothing.
func (size *Size) build(only *shard) (*Commit, error) {
	b := &size.builder
	b.begin(size.lastPoll)
	size.store.ResetResults()
	for _, s := range size.shards {
		// A shard is ready if it has all its partitions, has rebuilt its open windows, and is not refused by its sink.
		wanted := s == only || (only == nil && s.pending.ready)
		if !wanted {
			continue
		}
		if err := size.addShardToCommit(s); err != nil {
			return nil, err
		}
	}

	c := b.finish()
	if len(c.Offsets) == 0 {
		if b.leftSomeOut && b.skippedUnchanged {
			// The room went to offsets that turned out to be unchanged. They are not chosen again, so a second
			// attempt has room for those that did not fit.
			return size.build(only)
		}
		return nil, nil
	}

	// The results of a very large window may be unlisted so far. The client then gets them in pages.
	c.Results = size.store.Results()
	c.LeftOut = size.store.LeftOut()
	size.observe(size.store.LeftOutWarnings()...)
	c.Unlisted = size.store.Unlisted()
	if c.Unlisted > 0 {
		c.NextPage = pagesLike(size.store.NextPage, &c.Results[len(c.Results)-1])
	}
	if size.plan.Spec.Updates.Enabled() { // The updates topic gets a copy of each final result.
		size.finalUpdates = size.store.AppendVersions(size.finalUpdates[:0], 0, stream.Final)
		c.Updates = size.finalUpdates
	}
	return c, nil
}

// addShardToCommit adds the offsets of a shard to the size's builder, and lists its results in the size's store.
//
// If the offsets do not all fit, the shard waits for the next commit. Only the first shard of a commit is added in
// part, because it would not fit into any other commit either (fit.go).
func (size *Size) addShardToCommit(s *shard) error {
	b := &size.builder
	hasOtherShards := b.offsetBytes > 0
	// fit.partitions is b.chosen, followed by those partitions of the shard that need a commit and still fit.
	fit := s.fitOffsets(size.offsetLimit.bytes-b.offsetBytes, hasOtherShards, b.chosen)
	if !fit.allFit {
		b.leftSomeOut = true
		if hasOtherShards {
			return nil
		}
	}

	part := commitPart{
		shard:             s,
		partitions:        fit.partitions[len(b.chosen):],
		committingThrough: s.committedThrough,
	}
	b.offsetBytes += fit.bytes
	b.chosen = fit.partitions

	// Results may only be committed if the offsets of all their records are.
	if fit.resultsFit {
		consideredBefore := size.store.Considered()
		room := size.maxResults() - consideredBefore
		results, committingThrough := s.emit(room)
		part.hasResults = len(results) > 0
		part.movesCarry = size.store.Considered() > consideredBefore
		part.committingThrough = committingThrough
	}
	return b.addChanged(part)
}

// addChanged adds a part to the commit, but leaves out the partitions for which the broker already has the same offset
// and checkpoint.
func (b *commitBuilder) addChanged(part commitPart) error {
	b.addState(part)
	changed := part.partitions[:0]
	for _, p := range part.partitions {
		// last is the commit that the broker has. It is own if this worker has made it, or would make the same one.
		last := &p.lastCommit
		if !p.hasUncommittedOffset() && last.committedThrough == part.committingThrough {
			continue
		}
		metadata, err := b.encode(part, p)
		if err != nil {
			return err
		}

		// A commit that was found at the broker when the partition was assigned may be the very one that this worker
		// would make. It then counts as the worker's own, and its checkpoint is taken back out of the metadata.
		brokerHasIt := !last.own && last.offset == p.offsets.applied && last.metadata == string(metadata)
		if brokerHasIt {
			*last = knownCommit{offset: p.offsets.applied, own: true, committedThrough: part.committingThrough}
			b.metadata = b.metadata[:len(b.metadata)-len(metadata)]
			b.skippedUnchanged = true
			continue
		}
		b.addOffset(p, metadata)
		changed = append(changed, p)
	}
	part.partitions = changed
	b.parts = append(b.parts, part)
	return nil
}

// addAll adds a part to the commit with all its partitions, whether they have changed or not.
//
// Two kinds of commits need unchanged offsets. Partial results need one, because the group can refuse a former owner's
// transaction only if it has an offset. And with rollups, the metadata of each offset holds the checkpoints of all
// window sizes. The caller has already decided which partitions fit into the commit.
func (b *commitBuilder) addAll(part commitPart) error {
	b.addState(part)
	for _, p := range part.partitions {
		metadata, err := b.encode(part, p)
		if err != nil {
			return err
		}
		b.addOffset(p, metadata)
	}
	b.parts = append(b.parts, part)
	return nil
}

// addState adds the records that a part writes to the state topic. Only a shard with a keeper has any: they hold state
// that the source cannot rebuild, such as the last sample of each counter. The checkpoints point to these records, so
// addState has to be called before they are encoded.
func (b *commitBuilder) addState(part commitPart) {
	if keeper := part.shard.keeper; keeper != nil {
		changes := keeper.changes(part.movesCarry, b.stateTopic, b.now)
		b.commit.State = append(b.commit.State, changes...)
	}
}

// encode appends the checkpoint of a partition to b.metadata, and returns the appended bytes. It stops the pipeline if
// the checkpoint is too large for the metadata of an offset. The likely cause is its ticks, the clock readings that let
// a restart repeat the verdicts of max_future, because they pile up while windows stay open.
func (b *commitBuilder) encode(part commitPart, p *partition) ([]byte, error) {
	cp := p.checkpoint(part.shard, part.committingThrough)
	start := len(b.metadata)
	// The offsets in a checkpoint are stored relative to the committed one.
	b.metadata = checkpoint.AppendTo(b.metadata, &cp, p.offsets.applied)
	metadata := b.metadata[start:]
	if len(metadata) > checkpoint.MaxMetadata {
		return nil, stream.StopIn(p.ID, "the offset metadata would have %d bytes, but the limit is %d. "+
			"The windows of this partition have been open for so long that the metadata has to list %d clock readings "+
			"for max_future. Find out why the watermark does not advance, or use a smaller window",
			len(metadata), checkpoint.MaxMetadata, len(p.replay.ticks))
	}
	return metadata, nil
}

// addOffset adds the offset of a partition, whose checkpoint encode has just returned. finish fills in the metadata.
func (b *commitBuilder) addOffset(p *partition, metadata []byte) {
	offset := Offset{Partition: p.ID, At: p.offsets.applied, Epoch: p.offsets.leaderEpoch}
	b.commit.Offsets = append(b.commit.Offsets, offset)
	b.metadataLengths = append(b.metadataLengths, len(metadata))
}

// finish gives each offset its metadata, and returns the commit. The parts stay in the builder, because they are needed
// to apply the outcome of the transaction.
func (b *commitBuilder) finish() *Commit {
	c := b.commit
	rest := string(b.metadata)
	for i, length := range b.metadataLengths {
		c.Offsets[i].Metadata = rest[:length]
		rest = rest[length:]
	}
	b.commit = nil
	return c
}
