package engine

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file builds the content of a transaction. Nothing here drops a window or moves committed-through,
// since the transaction may be aborted.

// commitBuilder collects one size's share of a commit. It holds all that is valid only from the building of
// a commit to its outcome. Each size keeps one, to use its memory again.
type commitBuilder struct {
	*lastPoll
	commit *Commit
	parts  []commitPart

	offsetBytes      int  // that the offsets take, about
	leftSomeOut      bool // something was ready, and did not fit
	skippedUnchanged bool // an offset was left out, since the broker has it already

	chosen          []*partition // memory of parts
	metadata        []byte       // of all offsets, one after the other, so that they share one allocation
	metadataLengths []int        // of the metadata of each offset
}

// commitPart is what a commit has of one shard.
type commitPart struct {
	shard             *shard
	partitions        []*partition // whose offsets are in the commit
	committingThrough int64        // less than closed-through if not all results are in the commit
	hasResults        bool
	hasPartials       bool // in place of results
}

// begin starts an empty commit.
func (b *commitBuilder) begin(poll *lastPoll) {
	clear(b.parts) // shards that have left are not kept alive
	clear(b.chosen)
	*b = commitBuilder{
		lastPoll: poll, commit: &Commit{Generation: poll.generation, Offsets: make([]Offset, 0, len(b.metadataLengths))},
		parts: b.parts[:0], chosen: b.chosen[:0], metadata: b.metadata[:0], metadataLengths: b.metadataLengths[:0],
	}
}

// build makes a commit of one shard, or of all that are ready, as far as their offsets fit. It is nil if
// nothing has changed.
func (z *Size) build(only *shard) (*Commit, error) {
	b := &z.builder
	b.begin(z.lastPoll)
	z.store.ResetResults()
	for _, t := range z.shards {
		if t != only && (only != nil || !t.pending.ready) {
			continue
		}
		fit := t.fitOffsets(z.offsetLimit.bytes-b.offsetBytes, b.offsetBytes > 0, b.chosen)
		if b.leftSomeOut = b.leftSomeOut || !fit.allFit; !fit.allFit && b.offsetBytes > 0 {
			continue
		}
		part := commitPart{shard: t, partitions: fit.partitions[len(b.chosen):], committingThrough: t.committedThrough}
		b.offsetBytes, b.chosen = b.offsetBytes+fit.bytes, fit.partitions
		if fit.resultsFit {
			results, through := t.emit(z.maxResults() - len(z.store.Results()))
			part.hasResults, part.committingThrough = len(results) > 0, through
		}
		if err := b.addChanged(part); err != nil {
			return nil, err
		}
	}
	c := b.finish()
	if len(c.Offsets) == 0 {
		if b.leftSomeOut && b.skippedUnchanged { // those that did not fit may have something to commit
			return z.build(only)
		}
		return nil, nil
	}
	c.Results = z.store.Results()
	if c.Unlisted = z.store.Unlisted(); c.Unlisted > 0 {
		c.NextPage = z.store.NextPage
	}
	if z.plan.Spec.Updates.Enabled() {
		z.finalUpdates = z.store.AppendVersions(z.finalUpdates[:0], 0, stream.Final)
		c.Updates = z.finalUpdates
	}
	return c, nil
}

// addChanged adds a part, without the partitions of which the broker has the same offset and checkpoint already.
func (b *commitBuilder) addChanged(part commitPart) error {
	b.addState(part)
	changed, through := part.partitions[:0], part.committingThrough
	for _, p := range part.partitions {
		if !p.hasUncommittedOffset() && p.lastCommit.committedThrough == through {
			continue
		}
		metadata, err := b.encode(part, p)
		if err != nil {
			return err
		}
		if last := &p.lastCommit; !last.own && last.offset == p.offsets.applied && last.metadata == string(metadata) {
			*last = knownCommit{offset: p.offsets.applied, own: true, committedThrough: through} // as good as an own one
			b.metadata, b.skippedUnchanged = b.metadata[:len(b.metadata)-len(metadata)], true
			continue
		}
		b.addOffset(p, metadata)
		changed = append(changed, p)
	}
	part.partitions = changed
	b.parts = append(b.parts, part)
	return nil
}

// addAll adds a part with all its partitions.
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

// addState adds what a part changes in the state topic. It comes before the checkpoints, which point there.
func (b *commitBuilder) addState(part commitPart) {
	if k := part.shard.keeper; k != nil {
		b.commit.State = append(b.commit.State, k.changes(part.hasResults, b.stateTopic, b.now)...)
	}
}

// encode appends the checkpoint of a partition to the metadata, and returns it.
func (b *commitBuilder) encode(part commitPart, p *partition) ([]byte, error) {
	k, from := p.checkpoint(part.shard, part.committingThrough), len(b.metadata)
	b.metadata = checkpoint.AppendTo(b.metadata, &k, p.offsets.applied)
	metadata := b.metadata[from:]
	if len(metadata) > checkpoint.MaxMetadata {
		return nil, stream.Stopf("topic %s, partition %d: the commit's metadata would have %d bytes, more than %d, for %d clock readings that max_future was checked against; "+
			"the windows of this partition have been open for too long: find out why its watermark does not advance, or use a smaller window",
			p.ID.Topic, p.ID.ID, len(metadata), checkpoint.MaxMetadata, len(p.replay.ticks))
	}
	return metadata, nil
}

func (b *commitBuilder) addOffset(p *partition, metadata []byte) {
	b.commit.Offsets = append(b.commit.Offsets, Offset{Partition: p.ID, At: p.offsets.applied, Epoch: p.offsets.leaderEpoch})
	b.metadataLengths = append(b.metadataLengths, len(metadata))
}

// finish gives each offset its metadata, and hands over the commit.
func (b *commitBuilder) finish() *Commit {
	c, all := b.commit, string(b.metadata)
	for i, n := range b.metadataLengths {
		c.Offsets[i].Metadata, all = all[:n], all[n:]
	}
	b.commit = nil
	return c
}
