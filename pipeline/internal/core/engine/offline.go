package engine

import (
	"strings"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file has what a client without a broker needs. It knows when its records end, and its
// commits cost nothing.

// Ended says that no partition has more records. The worker goes on as in a bounded run.
type Ended struct{}

func (Ended) apply(z *Size) {
	for _, t := range z.shards {
		for _, p := range t.partitions {
			p.offsets.bound = p.offsets.applied
			p.progress.latestEnd.Asked = max(p.progress.latestEnd.Asked, p.progress.largestTime) // no producer is left that could be behind
		}
	}
}

// Flush commits all that waits, whether a commit is due or not.
func Flush(w *Worker) error {
	for _, size := range w.sizes {
		for how := committed; how == committed; {
			var err error
			if how, err = w.transact(size); err != nil {
				return err
			}
		}
		if err := w.flushPartials(size); err != nil {
			return err
		}
	}
	return nil
}

// Waiting returns the dead letters of a partition that wait for a commit.
func Waiting(w *Worker, id stream.Partition) []stream.DeadLetter {
	_, p := w.firstSize().find(id)
	return w.deadLetters(p)
}

// CommittedThrough returns the end of the last decided window of a partition's shard, or None.
func CommittedThrough(w *Worker, id stream.Partition) int64 {
	t, _ := w.firstSize().find(id)
	return t.committedThrough
}

// IsLate reports whether a dead letter is that of a late record.
func IsLate(d stream.DeadLetter) bool { return strings.HasPrefix(d.Reason, lateReason) }
