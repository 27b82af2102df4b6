package engine

import (
	"cmp"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file pauses a shard that cannot go on, so that the other shards can. A shard is the set of partitions whose
// records are aggregated together, and each window size (Size) has its own copy of it.
//
// Unlike a shard that its sink blocks (blocked.go), a paused one is never retried, and keeps no windows:
//
//  1. pause marks all its copies. From then on its partitions are not fetched, and no further window closes.
//  2. The shard commits what it has read, and saves its open windows if the plan has snapshots.
//  3. releasePaused drops its partitions, as if they were lost. Only its last status stays, until the shard is assigned
//     to another worker or the membership ends. Whoever reads it next starts from its commits.

// pausedShard is the state of a paused shard. The copies of the shard in all window sizes share one.
type pausedShard struct {
	cause   error
	stopped Hold
	bounded bool        // the run has an end, as under --until-end
	status  ShardStatus // is set when the shard is released
}

// PauseShards makes a worker pause a shard for an error that concerns only this shard. Otherwise Step returns the error.
func (w *Worker) PauseShards() {
	for _, size := range w.sizes {
		size.pausesShards = true
	}
}

// pause pauses the shard in all window sizes at the clock time now. If the worker does not pause shards, it returns cause.
func (s *shard) pause(cause error, now int64) error {
	if !s.pausesShards {
		return cause
	}
	var topics []string
	for _, p := range s.partitions {
		topics = append(topics, p.ID.Topic)
	}
	stopped := Hold{Shard: s.name, Sink: s.sink, Reason: cause.Error(), Since: now, Topics: words.List(slices.Compact(topics), 3)}
	s.paused = &pausedShard{cause: cause, stopped: stopped, bounded: s.bounded()}
	for _, other := range s.otherSizes {
		other.paused = s.paused
	}
	return nil
}

// pauseLargest pauses the shard of a size that has the most values by some measure, and is not paused yet.
func (size *Size) pauseLargest(cause error, valuesOf func(*shard) int64) error {
	running := slices.DeleteFunc(slices.Clone(size.shards), func(s *shard) bool { return s.paused != nil })
	largest := slices.MaxFunc(running, func(a, b *shard) int { return cmp.Compare(valuesOf(a), valuesOf(b)) })
	return largest.pause(cause, size.now)
}

// isHeld reports whether the shard is not read, because it is blocked or paused.
func (s *shard) isHeld() bool { return s.blocked != nil || s.paused != nil }

// withoutPaused pauses the shards that have met a Kafka batch which cannot be read, and returns the batches of the others.
func (w *Worker) withoutPaused(batches []stream.Batch) ([]stream.Batch, error) {
	size := w.firstSize()
	anyIsPaused := false
	for i := range batches {
		b := &batches[i]
		s, p := size.find(b.Partition)
		if p == nil {
			continue
		}
		p.cutAtBound(b)
		if cause := size.plan.CheckReadable(b); cause != nil && s.paused == nil {
			if err := s.pause(cause, w.now); err != nil {
				return nil, err
			}
		}
		anyIsPaused = anyIsPaused || s.paused != nil
	}
	if !anyIsPaused {
		return batches, nil
	}
	isOfPaused := func(b stream.Batch) bool {
		s, _ := size.find(b.Partition)
		return s != nil && s.paused != nil
	}
	return slices.DeleteFunc(slices.Clone(batches), isOfPaused), nil // The slice belongs to the client.
}

// needsLastSnapshot reports whether a partition has to be saved before its paused shard is released, because retention
// may remove its records during the pause.
func (s *shard) needsLastSnapshot(p *partition) bool {
	return s.paused != nil && s.recordsToReplay(p) > 0 && !p.rebuildsDedup()
}

// isSaving reports whether the paused shard of a partition still has something to commit or to save, and is able to.
func (size *Size) isSaving(id stream.Partition) bool {
	s, _ := size.find(id)
	if s.blocked != nil || !s.readyToCommit() {
		return false
	}
	canUpload := size.snapshots.possible && size.snapshots.failures == 0
	return !s.allCommitted() || canUpload && slices.ContainsFunc(s.partitions, s.needsLastSnapshot)
}

// releasePaused frees the memory of the paused shards that have nothing left to save. It is called right after a poll,
// whose request has paused their partitions.
func (w *Worker) releasePaused() {
	for i := len(w.firstSize().shards) - 1; i >= 0; i-- { // Dropping a shard removes it from the slice.
		s := w.firstSize().shards[i]
		if s.paused == nil {
			continue
		}
		id := s.partitions[0].ID // Each size has another name for its copy of the shard.
		if slices.ContainsFunc(w.sizes, func(size *Size) bool { return size.isSaving(id) }) {
			continue
		}
		status := s.statusOfSizes(w.now)
		status.SplitSince = stream.None
		status.Replaying = false
		status.Panes = 0
		status.Cells = 0
		s.paused.status = status
		for _, size := range w.sizes {
			size.released[size.shardName(id)] = s.paused
			for _, p := range status.Partitions {
				size.drop(p.Partition)
			}
		}
	}
}

// releasedShards returns the paused shards that have been released, sorted by name.
func (w *Worker) releasedShards() []*pausedShard {
	var all []*pausedShard
	for _, name := range slices.Sorted(maps.Keys(w.firstSize().released)) {
		all = append(all, w.firstSize().released[name])
	}
	return all
}
