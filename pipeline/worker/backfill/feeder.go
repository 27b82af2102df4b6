package backfill

import (
	"errors"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file prepares the records of the source for the engine. It gives each batch an exact watermark, and hides the
// rows that must not count.
//
// The watermark says how far event time has come, and the engine closes the windows that end by the watermark minus
// the grace period. It comes from the scan, an earlier reading of the same records (scan.go). A membership is one stay
// in the consumer group of the backfill.

// NewWorker returns the worker that computes the windows of a run. Its watermarks are exact, so it has no default wait.
func NewWorker(plan *planner.Plan, client engine.Client, closeOpen bool) *engine.Worker {
	return engine.NewWorker(plan.WithLeastWait(), client, closeOpen)
}

// feeder polls for the engine.Worker of a run.
type feeder struct {
	inner      engine.Client // the membership, or the standaloneClient of a revision run or a dry run
	task       *task
	partitions map[stream.Partition]*scannedPartition // what the scan has found

	wasAssigned bool // the membership has been given its partitions
	// emptyCommit has an offset of this membership and no records. Tombstones are committed with it (withdraw.go).
	emptyCommit engine.Commit

	// The progress is measured in offsets of the source.
	doneByPartition map[stream.Partition]int64 // how many offsets of each partition have been read
	doneOffsets     int64                      // the sum of doneByPartition
	totalOffsets    int64                      // how many offsets have to be read in all
}

func (j *Job) newFeeder(inner engine.Client) *feeder {
	return &feeder{
		inner:           inner,
		task:            j.task,
		partitions:      j.layout.partitions,
		doneByPartition: map[stream.Partition]int64{},
		totalOffsets:    j.offsetsToRead(),
	}
}

// errShared ends a membership that does not have all partitions from its beginning to its end. One that got a
// partition a second time would start on it again, and write its windows twice.
var errShared = errors.New(
	"another backfill of this pipeline has joined, or the partitions of the source have changed")

// poll passes on what the membership has fetched, with the batches prepared for the run.
func (f *feeder) poll(request engine.Request) (engine.Fetch, error) {
	fetch, err := f.inner.Poll(request)
	if err != nil {
		return fetch, err
	}
	for _, event := range fetch.Events {
		if err := f.checkAssignment(event); err != nil {
			return fetch, err
		}
	}
	f.emptyCommit.Generation = fetch.Generation
	for i := range fetch.Batches {
		f.prepareBatch(&fetch.Batches[i])
	}
	f.task.reportProgress(stepCompute, f.doneOffsets, f.totalOffsets)
	return fetch, nil
}

// checkAssignment follows the events of the consumer group. It returns errShared if an event shows that the membership
// lacks a partition, loses one, or is assigned partitions for a second time.
func (f *feeder) checkAssignment(event engine.Event) error {
	switch event := event.(type) {
	case engine.Synced:
		// Owned is all that the member has after a rebalance, and f.partitions is what was scanned.
		// Owning more is fine: the partitions that were added since have nothing to be read.
		if len(event.Owned) < len(f.partitions) {
			return errShared
		}
	case engine.Lost:
		if len(event.Partitions) > 0 {
			return errShared
		}
	case engine.Assigned:
		if f.wasAssigned {
			return errShared
		}
		f.wasAssigned = true
		if len(event.Positions) > 0 { // The worker may have nothing to commit.
			first := event.Positions[0]
			f.emptyCommit.Offsets = []engine.Offset{{Partition: first.Partition, At: first.Offset, Epoch: first.Epoch}}
		}
	}
	return nil
}

// prepareBatch hides the rows of a batch that must not count, sets its watermark, and adds it to the progress.
func (f *feeder) prepareBatch(b *stream.Batch) {
	p := f.partitions[b.Partition]
	if p == nil {
		return // The partition was added after the scan.
	}

	// A row must not count if it is outside the windows, or if a later record replaces it (stages.go). Such a row gets
	// a time before the first window, where the engine skips it. Deduplication and lookups still need the real times.
	if p.dedupSection != "" || f.task.Plan.ReadsTables() {
		p.keepOwnTimes(b)
	}
	for row, eventTime := range b.Times {
		if !p.windows.holdsTime(eventTime) || p.isReplaced(b.Offsets[row]) {
			b.Times[row] = p.windows.startTime - 1
		}
	}

	// No record after the batch is earlier than the floor, so windows need not wait for the grace period. The engine
	// subtracts that period from the watermark, which is why it is added here. After the last record, the floor is the
	// end of the last window, so exactly the run's windows close.
	watermark := stream.Plus(p.floorAt(b.Next), f.task.Plan.LeastGrace)
	b.Floor = &watermark // The engine takes this in place of its own estimate.

	// A batch can end beyond the partition's range, or before it if deduplication reads earlier offsets. b.Next is
	// the offset after the batch, and p.offsets go from the first record of the windows to just after the last one.
	done := max(min(b.Next, p.offsets.To)-p.offsets.From, 0)
	f.doneOffsets += done - f.doneByPartition[b.Partition]
	f.doneByPartition[b.Partition] = done
}

// earliestUnread returns an event time that no record of the windows is earlier than, among those that are still to be
// read. It is farthestTime if there are none.
func (f *feeder) earliestUnread() int64 {
	earliest := int64(farthestTime)
	for id, p := range f.partitions {
		if next := p.offsets.From + f.doneByPartition[id]; next < p.offsets.To {
			earliest = min(earliest, p.floorAt(next))
		}
	}
	return earliest
}
