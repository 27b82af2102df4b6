package engine

import "github.com/aggrun/aggrun/pipeline/core/stream"

// This file has what a client without a broker needs, such as that of aggrun test. Such a client knows when its records
// end, and its commits cost nothing, so there is no reason to wait for one.

// Ended is the Event which says that no partition has more records. The worker goes on as in a run under --until-end
// that has read everything. A shard is the set of partitions whose records are aggregated together, and a Size has the
// shards of one window size.
type Ended struct{}

// apply gives each partition a bound, the offset at which such a run stops reading.
func (Ended) apply(size *Size) {
	for _, s := range size.shards {
		for _, p := range s.partitions {
			p.offsets.bound = p.offsets.applied // Reading stops here.
			// Windows are not closed at the end of a run if an event time is ahead of the clock time of latestEnd,
			// because other producers may still write into them. Here no producer is left, so that time is moved on.
			p.progress.latestEnd.Asked = max(p.progress.latestEnd.Asked, p.progress.largestTime)
		}
	}
}

// Flush commits all that waits in each window size, whether a commit is due or not, and then the partial results of
// open windows that are due. One transaction may not have room for everything, so it goes on until one commits nothing.
func (w *Worker) Flush() error {
	for _, size := range w.sizes {
		for {
			status, err := w.transact(size)
			if err != nil {
				return err
			}
			if status != committed {
				break // Nothing was left, or the transaction was aborted or refused.
			}
		}
		if err := w.flushPartials(size); err != nil {
			return err
		}
	}
	return nil
}

// Waiting returns the dead letters of a partition that wait for a commit. The worker must have the partition.
func (w *Worker) Waiting(id stream.Partition) []stream.DeadLetter {
	_, p := w.firstSize().find(id)
	return w.deadLetters(p)
}

// CommittedThrough returns the event time, in ns, up to which the windows that a partition feeds are final, or None if
// no window is. It does not look at rollups. The worker must have the partition.
func (w *Worker) CommittedThrough(id stream.Partition) int64 {
	s, _ := w.firstSize().find(id)
	return s.committedThrough
}
