package engine

import (
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file has what the sizes of a plan with rollups share. Each has its own windows, committed-through,
// checkpoints and counts. They share only what one membership of a group forces on them:
//
//   - One committed offset. A transaction has the results of one size. The others commit the same offsets, with
//     the committed-through that they had. So no size commits while another reads records again.
//   - One place of reading (request.go). If the sink of one size refuses results, the shard is blocked in all.
//   - One dead letter for a record, however many sizes refuse it.

// eventForSize returns an event as a size sees it. A position without rollups is that of all sizes:
// a client without commits has no others.
func eventForSize(e Event, size int) Event {
	all, ok := e.(Assigned)
	if !ok || size == 0 {
		return e
	}
	all.Positions = slices.Clone(all.Positions)
	for i, pos := range all.Positions {
		if len(pos.Rollups) > 0 {
			all.Positions[i] = pos.Rollups[size-1]
		}
	}
	return all
}

// linkShards tells each shard of those with the same partitions. All sizes have had the same events.
func (w *Worker) linkShards() {
	if len(w.sizes) == 1 {
		return
	}
	for _, t := range w.firstSize().shards {
		var same []*shard
		for _, size := range w.sizes {
			s, _ := size.find(t.partitions[0].ID)
			same = append(same, s)
		}
		for i, s := range same {
			s.otherSizes = slices.Concat(same[:i], same[i+1:])
		}
	}
}

// replaysInAnySize reports whether any size still reads committed records of a partition again.
func (s *shard) replaysInAnySize(p *partition) bool {
	return p.replaying() || slices.ContainsFunc(s.otherSizes, func(o *shard) bool { return o.partition(p.ID).replaying() })
}

// addOtherSizes adds the checkpoints of the other sizes to a commit that one size has built.
func (w *Worker) addOtherSizes(lead *Size, c *Commit) error {
	if len(w.sizes) == 1 {
		return nil
	}
	offsets := make([][]Offset, len(w.sizes))
	for i, size := range w.sizes {
		if offsets[i] = c.Offsets; size == lead {
			continue
		}
		own, err := size.buildBeside(lead.builder.parts)
		if err != nil {
			return err
		}
		offsets[i], c.State = own.Offsets, append(c.State, own.State...)
	}
	parts := make([]checkpoint.Nested, len(w.sizes))
	for k := range c.Offsets {
		o := &c.Offsets[k]
		for i, size := range w.sizes {
			parts[i] = checkpoint.Nested{Label: int64(size.plan.Spec.Window.Size), Metadata: offsets[i][k].Metadata}
		}
		if o.Metadata = checkpoint.Nest(parts, o.At); len(o.Metadata) > checkpoint.MaxMetadata {
			return stream.Stopf("topic %s, partition %d: the commit's metadata would have %d bytes for %d window sizes, more than %d: "+
				"move the longest of the rollups to a pipeline of their own", o.Partition.Topic, o.Partition.ID, len(o.Metadata), len(parts), checkpoint.MaxMetadata)
		}
	}
	return nil
}

// buildBeside makes this size's share of another size's commit: the same partitions in the same order, and no results.
func (z *Size) buildBeside(theirs []commitPart) (*Commit, error) {
	b := &z.builder
	b.begin(z.lastPoll)
	for _, part := range theirs {
		if len(part.partitions) == 0 {
			continue
		}
		t, _ := z.find(part.partitions[0].ID)
		from := len(b.chosen)
		for _, p := range part.partitions {
			b.chosen = append(b.chosen, t.partition(p.ID))
		}
		if err := b.addAll(commitPart{shard: t, partitions: b.chosen[from:], committingThrough: t.committedThrough}); err != nil {
			return nil, err
		}
	}
	return b.finish(), nil
}

// applyCommittedToOtherSizes updates the other sizes to what the broker now has. One that has nothing left to commit
// begins its interval again, so that offsets alone cost one commit for all sizes.
func (w *Worker) applyCommittedToOtherSizes(lead *Size) {
	for _, o := range w.sizes {
		if o == lead {
			continue
		}
		o.applyCommitted()
		if !slices.ContainsFunc(o.shards, (*shard).hasUncommitted) {
			o.cadence.noteCommit(w.now, false)
		}
	}
}

// hasUncommitted reports whether a commit of the shard would change anything.
func (s *shard) hasUncommitted() bool {
	closed := s.committableThrough()
	return slices.ContainsFunc(s.partitions, func(p *partition) bool { return p.hasUncommittedOffset() || p.lastCommit.committedThrough != closed })
}

// deadLetters returns the dead letters of a partition that wait in any size, one for each record. If not
// all sizes have it, its reason names those that do: it is in the results of the others, or late for them.
func (w *Worker) deadLetters(of *partition) []stream.DeadLetter {
	if len(w.sizes) == 1 {
		return of.uncommitted.deadLetters
	}
	var letters []stream.DeadLetter
	sizes, places := map[int64][]string{}, map[int64]int{} // by offset
	for _, size := range w.sizes {
		_, p := size.find(of.ID)
		for _, d := range p.uncommitted.deadLetters {
			if i, ok := places[d.Offset]; !ok {
				places[d.Offset], letters = len(letters), append(letters, d)
			} else if IsLate(letters[i]) && !IsLate(d) {
				letters[i] = d
			}
			sizes[d.Offset] = append(sizes[d.Offset], size.plan.Spec.Window.Length())
		}
	}
	for i, d := range letters {
		if some := sizes[d.Offset]; len(some) < len(w.sizes) {
			letters[i].Reason = fmt.Sprintf("%s (only in windows of %s)", d.Reason, strings.Join(some, ", "))
		}
	}
	return letters
}
