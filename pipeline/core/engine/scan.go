package engine

import (
	"math"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file lets a run under --until-end count history that is not sorted, such as the same day of three devices that
// were loaded one after another. No grace period covers that, but such a run can know its records beforehand. The
// worker's owner reads them a first time, which is the scan, and a window then stays open until the last of its records
// has been read again. This is part of the default wait, so it gives way to the same limits (waiting.go).
//
// A shard is the set of partitions whose records are aggregated together, and each window size (Size) has its own copy
// of it. Its windows are final up to committed-through. Times and durations are in ns.

// scan is what the scan has found in one partition, for one window size.
type scan struct {
	// begun is set once TakeUnscanned has returned the partition.
	begun bool
	// floors are those of the rows that are not late in any case.
	floors stream.Floors
	// largestTime is the largest event time of these rows and of the partition's earlier records, or None.
	largestTime int64
}

// ScanFirst makes a worker under --until-end wait for a scan, unless its spec sets a grace period. The owner then has to
// call TakeUnscanned after each step, and to pass all the records that it returns to NoteScanned before the next one.
func (w *Worker) ScanFirst() {
	for _, size := range w.sizes {
		size.scans = size.plan.Grace > size.plan.LeastGrace
	}
}

// TakeUnscanned returns the offsets that have to be scanned now. No range is empty.
func (w *Worker) TakeUnscanned() map[stream.Partition]checkpoint.Range {
	if !w.firstSize().scans {
		return nil
	}
	ranges := map[stream.Partition]checkpoint.Range{}
	for _, size := range w.sizes {
		for _, s := range size.shards {
			for _, p := range s.partitions {
				// Until all partitions are here, it is not known which windows are final, and none of them is read.
				if s.hadAllPartitions && s.awaitsScan(p) {
					p.scan = scan{begun: true, largestTime: p.progress.largestTime}
					ranges[p.ID] = checkpoint.Range{From: p.offsets.committed, To: p.offsets.bound}
				}
			}
		}
	}
	return ranges
}

// awaitsScan reports whether a partition has unread records that nobody has scanned. The results of a first stage need
// no scan, since its commits say how far they are complete.
func (s *shard) awaitsScan(p *partition) bool {
	return s.scans && !p.scan.begun && p.offsets.committed < p.offsets.bound && !p.marks.Follows()
}

// NoteScanned takes the next batch of a partition's scan. Only its offsets and event times are used.
func (w *Worker) NoteScanned(b *stream.Batch) {
	for _, size := range w.sizes {
		if s, p := size.find(b.Partition); p != nil {
			s.noteScanned(p, b, stream.Plus(w.now, size.plan.MaxFuture))
		}
	}
}

// noteScanned adds a batch to the scan of a partition. It leaves out the rows that will be refused for being later than
// timeLimit, and those whose windows are all final, because no wait helps them.
func (s *shard) noteScanned(p *partition, b *stream.Batch, timeLimit int64) {
	openFrom := int64(stream.None)
	if s.committedThrough != stream.None {
		openFrom, _ = s.plan.WindowAfter(s.committedThrough)
	}
	earliest := int64(math.MaxInt64)
	var disorder uint64 // the most that a row is behind an earlier one
	for _, eventTime := range b.Times {
		if eventTime < openFrom || eventTime > timeLimit {
			continue
		}
		earliest = min(earliest, eventTime)
		p.scan.largestTime = max(p.scan.largestTime, eventTime)
		disorder = max(disorder, uint64(p.scan.largestTime-eventTime))
	}
	if earliest != math.MaxInt64 {
		p.scan.floors.Add(b.Offsets[len(b.Offsets)-1]+1, earliest)
	}
	if p.sessions != nil { // A record of a session is also late if it is too far behind the others of its partition.
		p.sessions.Tolerate(int64(min(disorder, math.MaxInt64/4)))
	}
}

// AbandonScan notes that a scan has failed. The unread records can then have any event time, so a shard keeps its windows
// open until it has read them all.
func (w *Worker) AbandonScan() {
	for _, size := range w.sizes {
		for _, s := range size.shards {
			for _, p := range s.partitions {
				if p.scan.begun {
					p.scan.floors.Add(p.offsets.bound, stream.None)
				}
			}
		}
	}
}

// earliestUnread returns the earliest event time that the scan has found among the shard's unread records. It is None
// while a scan is due or has failed, and math.MaxInt64 if no such record is known.
func (s *shard) earliestUnread() int64 {
	earliest := int64(math.MaxInt64)
	if !s.scans {
		return earliest
	}
	for _, p := range s.partitions {
		if s.awaitsScan(p) {
			return stream.None
		}
		earliest = min(earliest, p.scan.floors.At(p.reachedOffset()))
	}
	return earliest
}
