package engine

import (
	"strings"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file has what a client without a broker needs. It knows when its records end, and its
// commits cost nothing.

// Ended says that no partition has more records. The worker goes on as under --until-end.
type Ended struct{}

func (Ended) apply(w *Worker) {
	for _, t := range w.sorted {
		for _, p := range t.partitions {
			p.stopAt = p.applied
			p.ends.Asked = max(p.ends.Asked, p.largest) // no producer is left that could be behind
		}
	}
}

// Flush commits all that waits, whether a commit is due or not.
func Flush(w *Worker) error {
	for _, size := range w.sizes {
		for how := committed; how == committed; {
			var err error
			if how, err = size.transact(); err != nil {
				return err
			}
		}
	}
	return nil
}

// Waiting returns the dead letters of a partition that wait for a commit.
func Waiting(w *Worker, id stream.Partition) []stream.DeadLetter {
	return w.deadLetters(id)
}

// CommittedThrough returns the end of the last decided window of a partition's shard, or None.
func CommittedThrough(w *Worker, id stream.Partition) int64 {
	t, _ := w.find(id)
	return t.committedThrough
}

// IsLate reports whether a dead letter is that of a late record.
func IsLate(d stream.DeadLetter) bool { return strings.HasPrefix(d.Reason, lateReason) }
