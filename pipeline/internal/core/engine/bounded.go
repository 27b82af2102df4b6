package engine

import (
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file has the bounded run: --until-end, a backfill, or a client whose records have ended. Each partition
// then has a bound, the offset where it ended at the start. What happens after that start must not change the
// results, and nobody is there to wait. So a bounded run differs from a live one in this:
//
//   - Records at or after the bound are not applied.
//   - The clock stands at the start (progress.go). A partition is idle as soon as it is at its bound, and
//     silence closes no window (watermark.go). Windows stay open for the next run, unless closeOpen is set.
//   - At the end, all that waits is committed at once (cadence.go), and saved if retention may delete its
//     records (snapshotdue.go).
//   - A sink that still refuses results at the end stops the pipeline.

// bounded reports whether the partition has a bound.
func (p *partition) bounded() bool { return p.offsets.bound != stream.None }

// atBound reports whether the partition has a bound, and is read up to it.
func (p *partition) atBound() bool { return p.bounded() && p.reachedOffset() >= p.offsets.bound }

// bounded reports whether all partitions have a bound.
func (s *shard) bounded() bool {
	return !slices.ContainsFunc(s.partitions, func(p *partition) bool { return !p.bounded() })
}

// cutAtBound drops the records of a batch that came after the start.
func (p *partition) cutAtBound(b *stream.Batch) {
	if p.bounded() && b.Next > p.offsets.bound {
		cutBatch(b, p.offsets.bound)
	}
}

// cutBatch drops the records at or after an offset.
func cutBatch(b *stream.Batch, stop int64) {
	n, _ := slices.BinarySearch(b.Offsets, stop)
	b.Offsets = b.Offsets[:n]
	for i := range b.Bad {
		if b.Bad[i].Offset >= stop {
			b.Bad = b.Bad[:i]
			break
		}
	}
	b.Next = min(b.Next, stop)
}

// closeOpenWindows closes the windows that are left when all partitions are at their bounds. It does not if
// a producer's clock is ahead: other producers may still write into these windows, and the next run would
// find their records late.
func (s *shard) closeOpenWindows() {
	ahead := slices.ContainsFunc(s.partitions, func(p *partition) bool { return checkpoint.Ahead(p.progress.largestTime, p.progress.latestEnd.Asked) })
	if s.closeOpen && !ahead {
		s.closeThrough(s.lastOpenEnd())
	}
}

// Read reports whether, under --until-end, this member has read and applied everything that was
// there at the start, except in blocked shards.
func (w *Worker) Read() bool { return w.firstSize().allRead() }

func (z *Size) allRead() bool { return z.joined() && z.pending.allRead }

// Finished reports whether, under --until-end, what was read is committed too.
func (w *Worker) Finished() bool {
	if !w.Read() || slices.ContainsFunc(w.sizes, (*Size).awaitsSnapshot) {
		return false
	}
	return !w.anyShard(func(t *shard) bool { return !t.finished() })
}

// finished reports whether all that was read is committed.
func (s *shard) finished() bool {
	results, _ := s.kind.waiting()
	for _, p := range s.partitions {
		if results > 0 || len(p.uncommitted.deadLetters) > 0 || p.offsets.committed != p.offsets.applied || p.snapshot.uncommitted || p.lastCommit.offset == stream.None {
			return false
		}
	}
	return s.blocked == nil && !s.owesPartials()
}

// onlyBlockedLeft reports whether nothing is left to do but the work of blocked shards.
func (w *Worker) onlyBlockedLeft(z *Size) bool {
	return z.allRead() && !w.anyShard(func(t *shard) bool { return t.blocked == nil && !t.finished() })
}

// stopIfOnlyBlockedLeft ends the pipeline when everything else is done and sinks still
// refuse results: nobody is there to wait for. It runs after a poll and before the commits.
// While a commit waits, other members may give up shards that this worker then has to process.
func (w *Worker) stopIfOnlyBlockedLeft(z *Size) error {
	if z.pending.blockedShards == 0 || !w.onlyBlockedLeft(z) {
		return nil
	}
	var all []string
	for _, s := range z.shards {
		switch {
		case s.blocked == nil:
		case !s.blocked.hadLastTry:
			return nil
		default:
			all = append(all, fmt.Sprintf("shard %s: %s", s.blocked.refusedShard.name, s.blocked.reason))
		}
	}
	return stream.Stopf("%s; everything else is committed, and no record is lost: solve the problem and start again", strings.Join(all, "; "))
}
