package engine

import (
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file has what the window sizes of a plan with rollups share. The first size is that of window, and the others
// are the rollups.
//
// Each size has its own copy of each shard, which is a set of partitions whose records are aggregated together. So it
// has its own windows, counts and committed-through, the event time up to which its windows are final. It also has its
// own checkpoints, which say how to rebuild the open windows by reading committed records again (the replay). The sizes
// share only what follows from being one member of the consumer group:
//
//   - A partition has one committed offset, whose metadata holds the checkpoints of all sizes. A transaction has the
//     results of one size. The others commit the same offsets in it, with the committed-through that they had before.
//     That is why no size commits while another one replays.
//   - A partition is read at one place (request.go). So if the sink of one size refuses results, the shard is blocked in
//     all sizes.
//   - A record gets one dead letter, however many sizes refuse it.

// eventForSize returns an event as the size with an index in Worker.sizes sees it. Only Assigned differs, because a
// rollup gets its own positions. A position without Rollups is that of all sizes: a client that has no commits gives no
// others.
func (w *Worker) eventForSize(e Event, sizeIndex int) Event {
	assigned, ok := e.(Assigned)
	if !ok {
		return e
	}
	assigned.Positions = slices.Clone(assigned.Positions)
	for i, pos := range assigned.Positions {
		if len(pos.Rollups) > 0 {
			own := *pos.Sizes()[sizeIndex]
			switch {
			case own.Added, own.Takeover != nil && own.Takeover.ChangesFutureCheck():
				// Long sizes raise their ticks, so only the shorter ones know when the recent records were read.
				own.Checkpoint.Ticks = strictestTicks(pos.Sizes())
			case own.Takeover != nil:
				// The shorter sizes remember nothing further back. A month would keep their many ticks until it ends,
				// and round the clock more coarsely after each change of the spec.
				own.Checkpoint.Ticks = strictestTicks(w.withoutShorter(pos.Sizes(), sizeIndex))
			}
			assigned.Positions[i] = own
		}
	}
	return assigned
}

// withoutShorter takes a partition's positions in all sizes, and leaves out the sizes that are shorter than one of them.
func (w *Worker) withoutShorter(positions []*checkpoint.Position, sizeIndex int) []*checkpoint.Position {
	var kept []*checkpoint.Position
	for i, pos := range positions {
		if w.sizes[i].plan.Spec.Window.Size >= w.sizes[sizeIndex].plan.Spec.Window.Size {
			kept = append(kept, pos)
		}
	}
	return kept
}

// linkShards sets the otherSizes of every shard to its copies in the other sizes. All sizes must have applied the same
// events, so that they have the same partitions.
func (w *Worker) linkShards() {
	if len(w.sizes) == 1 {
		return
	}
	for _, first := range w.firstSize().shards {
		var copies []*shard
		for _, size := range w.sizes {
			s, _ := size.find(first.partitions[0].ID)
			copies = append(copies, s)
		}
		for i, s := range copies {
			s.otherSizes = slices.Concat(copies[:i], copies[i+1:])
		}
	}
}

// replaysInAnySize reports whether any size still has to read committed records of a partition again. Such a partition
// must not be paused, since no size can commit until then.
func (s *shard) replaysInAnySize(p *partition) bool {
	return p.replaying() || slices.ContainsFunc(s.otherSizes, func(other *shard) bool {
		return other.partition(p.ID).replaying()
	})
}

// addOtherSizes completes a commit that the size committing has built. It replaces the metadata of each offset with the
// nested checkpoints of all sizes, and adds what the other sizes have to write to the state topic.
func (w *Worker) addOtherSizes(committing *Size, c *Commit) error {
	if len(w.sizes) == 1 {
		return nil
	}

	// offsets[i][k] has the checkpoint of the size i for the partition of c.Offsets[k].
	offsets := make([][]Offset, len(w.sizes))
	for i, size := range w.sizes {
		if size == committing {
			offsets[i] = c.Offsets
			continue
		}
		share, err := size.buildBeside(committing.builder.parts)
		if err != nil {
			return err
		}
		offsets[i] = share.Offsets
		c.State = append(c.State, share.State...)
	}

	nested := make([]checkpoint.Nested, len(w.sizes))
	for k := range c.Offsets {
		for i, size := range w.sizes {
			// The label, which is the length of the windows in ns, says which size a checkpoint belongs to.
			nested[i] = checkpoint.Nested{Label: int64(size.plan.Spec.Window.Size), Metadata: offsets[i][k].Metadata}
		}
		offset := &c.Offsets[k]
		// A checkpoint stores its offsets relative to the committed one, which is offset.At. MaxMetadata stays below
		// the broker's default for offset.metadata.max.bytes.
		offset.Metadata = checkpoint.Nest(nested, offset.At)
		if len(offset.Metadata) > checkpoint.MaxMetadata {
			return stream.StopIn(offset.Partition, "the offset metadata would have %d bytes for %d window sizes, but "+
				"the limit is %d. Move the longest rollups to a separate pipeline",
				len(offset.Metadata), len(nested), checkpoint.MaxMetadata)
		}
	}
	return nil
}

// buildBeside builds this size's share of a commit of another size. theirParts has one part for each shard in that
// commit. The share has the same partitions in the same order. It has no results, so committed-through stays as it is.
func (size *Size) buildBeside(theirParts []commitPart) (*Commit, error) {
	b := &size.builder
	b.begin(size.lastPoll)
	for _, theirs := range theirParts {
		if len(theirs.partitions) == 0 {
			continue // The commit has no offset of this shard.
		}
		s, _ := size.find(theirs.partitions[0].ID)
		// b.chosen is the memory for the partitions of all parts.
		from := len(b.chosen)
		for _, p := range theirs.partitions {
			b.chosen = append(b.chosen, s.partition(p.ID))
		}
		own := commitPart{shard: s, partitions: b.chosen[from:], committingThrough: s.committedThrough}
		if err := b.addAll(own); err != nil { // This encodes the checkpoints, even those that have not changed.
			return nil, err
		}
	}
	return b.finish(), nil
}

// applyCommittedToOtherSizes is called when a commit of the size committing has succeeded, and tells the other sizes
// that their shares are committed. A size that has nothing left to commit begins its commit interval again. So offsets
// without results cost one commit for all sizes, and not one for each.
func (w *Worker) applyCommittedToOtherSizes(committing *Size) {
	for _, other := range w.sizes {
		if other == committing {
			continue
		}
		other.applyCommitted()
		if !slices.ContainsFunc(other.shards, (*shard).hasUncommitted) {
			const wroteRecords = false // So the duration of this commit does not change the length of the interval.
			other.cadence.noteCommit(w.now, wroteRecords)
		}
	}
}

// hasUncommitted reports whether a commit of the shard would change anything: an offset, or the committed-through in a
// checkpoint.
func (s *shard) hasUncommitted() bool {
	committable := s.committableThrough() // what committed-through would be after a commit of all closed windows
	return slices.ContainsFunc(s.partitions, func(p *partition) bool {
		return p.hasUncommittedOffset() || p.lastCommit.committedThrough != committable
	})
}

// deadLetters returns the dead letters of a partition that wait for a commit in any size, one for each record. If the
// record is late in one size and refused in another, the refusal is kept. If only some sizes have a dead letter for it,
// the reason names them: in the other sizes, the record is in the results or is late.
func (w *Worker) deadLetters(of *partition) []stream.DeadLetter {
	if len(w.sizes) == 1 {
		return of.uncommitted.deadLetters
	}

	var merged []stream.DeadLetter
	indexByOffset := map[int64]int{}      // where in merged the dead letter of a record is
	sizesByOffset := map[int64][]string{} // the window lengths of the sizes that have one for a record
	for _, size := range w.sizes {
		_, p := size.find(of.ID)
		for _, d := range p.uncommitted.deadLetters {
			i, seen := indexByOffset[d.Offset]
			if !seen {
				indexByOffset[d.Offset] = len(merged)
				merged = append(merged, d)
			} else if merged[i].Late && !d.Late {
				merged[i] = d
			}
			sizesByOffset[d.Offset] = append(sizesByOffset[d.Offset], size.plan.Spec.Window.Length())
		}
	}

	for i, d := range merged {
		sizes := sizesByOffset[d.Offset]
		if len(sizes) < len(w.sizes) {
			merged[i].Reason = fmt.Sprintf("%s (only in windows of %s)", d.Reason, strings.Join(sizes, ", "))
		}
	}
	return merged
}
