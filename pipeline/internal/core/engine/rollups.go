package engine

import (
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file runs a plan with rollups. Each window size has a worker of its own, with its own windows, C,
// checkpoints and counts, and all get the same polls. They share only what one membership of a group forces on them:
//
//   - One committed offset. A transaction has the results of one size. The others ride along: they commit the
//     same offsets, with the C that they had. So no size commits while another reads records again.
//   - One place of reading. The first size has the most panes, and decides which partitions are paused. If the
//     sink of one size refuses results, the shard is blocked in all sizes.
//   - One dead letter for a record, however many sizes refuse it.

// Sizes returns the workers of all window sizes, w first. Their counts and losses are their own.
func Sizes(w *Worker) []*Worker { return w.sizes }

func without[T any](all []T, i int) []T { return slices.Concat(all[:i], all[i+1:]) }

// polls reports whether this is the worker of the first size.
func (w *Worker) polls() bool { return w == w.sizes[0] }

// anyShard reports whether a shard of any size is as asked.
func (w *Worker) anyShard(is func(*shard) bool) bool {
	return slices.ContainsFunc(w.sizes, func(size *Worker) bool { return slices.ContainsFunc(size.sorted, is) })
}

// ofSize returns an event as the worker of a size sees it. A position without rollups is that of all sizes:
// a client without commits has no others.
func ofSize(e Event, size int) Event {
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
	if len(w.others) == 0 {
		return
	}
	for _, t := range w.sorted {
		var same []*shard
		for _, size := range w.sizes {
			s, _ := size.find(t.partitions[0].ID)
			same = append(same, s)
		}
		for i, s := range same {
			s.others = without(same, i)
		}
	}
}

// replays reports whether any size still reads committed records of a partition again.
func (s *shard) replays(p *partition) bool {
	return p.replaying() || slices.ContainsFunc(s.others, func(o *shard) bool { return o.partition(p.ID).replaying() })
}

// requestAll returns what all sizes ask of the next poll.
func (w *Worker) requestAll() Request {
	asked := w.endsAsked
	r := w.request()
	if len(w.others) == 0 {
		return r
	}
	for _, o := range w.others {
		o.endsAsked = asked
		own := o.request()
		r.Ends, r.Save = append(r.Ends, own.Ends...), append(r.Save, own.Save...)
		w.endsAsked = max(w.endsAsked, o.endsAsked)
		for _, id := range slices.Concat(r.Resume, r.Pause) {
			_, p := w.find(id)
			o.setPaused(id, p.paused)
		}
	}
	slices.SortFunc(r.Ends, stream.Partition.Compare)
	r.Ends = slices.Compact(r.Ends)
	return r
}

// setPaused notes what the first size has decided about reading a partition.
func (w *Worker) setPaused(id stream.Partition, paused bool) {
	t, p := w.find(id)
	if p.paused && !paused {
		p.activeSince = w.now
	}
	p.paused, t.changed = paused, true
}

// addOthers adds the checkpoints and dead letters of the other sizes to a commit.
func (w *Worker) addOthers(c *Commit) error {
	if len(w.others) == 0 {
		return nil
	}
	offsets := make([][]Offset, len(w.sizes))
	for i, size := range w.sizes {
		if offsets[i] = c.Offsets; size != w {
			var err error
			if offsets[i], err = size.ride(c); err != nil {
				return err
			}
		}
	}
	c.DeadLetters = nil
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
		c.DeadLetters = append(c.DeadLetters, w.deadLetters(o.Partition)...)
	}
	return nil
}

// ride makes the partitions of another size's commit part of it in this size too, without results. It
// returns their offsets, in the same order.
func (w *Worker) ride(c *Commit) ([]Offset, error) {
	for _, t := range w.sorted {
		t.committing = false
	}
	var shards []*shard
	for _, o := range c.Offsets {
		t, p := w.find(o.Partition)
		if !t.committing {
			shards, t.committing = append(shards, t), true
			for _, p := range t.partitions {
				p.inCommit = false
			}
		}
		p.inCommit = true
	}
	theirs := c.Offsets
	c.Offsets, w.metadata, w.rides = nil, w.metadata[:0], true
	defer func() { c.Offsets, w.rides = theirs, false }()
	for _, t := range shards {
		if err := w.addShard(c, t, false); err != nil {
			return nil, err
		}
	}
	w.cutMetadata(c)
	return c.Offsets, nil
}

// othersCommitted updates the other sizes to what the broker now has. One that has nothing left to commit
// begins its interval again, so that offsets alone cost one commit for all sizes.
func (w *Worker) othersCommitted() {
	for _, o := range w.others {
		o.applyCommitted()
		o.busy = true
		if !slices.ContainsFunc(o.sorted, (*shard).uncommitted) {
			o.lastCommit, o.commitBegan, o.commitWrote = o.now, o.now, false
		}
	}
}

// uncommitted reports whether a commit of the shard would change anything.
func (s *shard) uncommitted() bool {
	closed := s.committableThrough()
	return slices.ContainsFunc(s.partitions, func(p *partition) bool { return p.moved() || p.lastCommit.closedThrough != closed })
}

// deadLetters returns the dead letters of a partition that wait in any size, one for each record. If not
// all sizes have it, its reason names those that do: it is in the results of the others, or late for them.
func (w *Worker) deadLetters(id stream.Partition) []stream.DeadLetter {
	if _, p := w.find(id); len(w.others) == 0 {
		return p.deadLetters
	}
	var letters []stream.DeadLetter
	sizes, places := map[int64][]string{}, map[int64]int{} // by offset
	for _, size := range w.sizes {
		_, p := size.find(id)
		for _, d := range p.deadLetters {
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
