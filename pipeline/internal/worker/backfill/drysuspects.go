package backfill

import (
	"hash/maphash"
	"maps"

	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/unique"
	"github.com/aggrun/aggrun/pipeline/internal/core/warned"
	"github.com/aggrun/aggrun/pipeline/status"
)

// This file collects the records that make the results of a dry run doubtful, although they give no window a warning.
//
// One such record is a retry that has reached another partition than its original. A worker looks a sample of its ids up
// in the other partitions' deduplicators (engine/faultyids.go). That would not do here: a dry run can read one partition
// to its end before it begins the next, and the first has then forgotten its ids. So the run keeps them itself, until no
// unread record of its windows can repeat them. Times are event times, in nanoseconds since the epoch.

// Suspects describes some records of the requested windows. The zero value has none.
type Suspects struct {
	Records int64
	Example string        // the position of the first
	Times   warned.Ranges // All have the same warning, which means nothing.
}

// Doubts has what a dry run has found out about the records of its windows.
type Doubts struct {
	// StrayCopies have the same id as a record in another partition, so both count.
	StrayCopies Suspects
	// Dismissed count although source.dismiss lists them.
	Dismissed Suspects
	// BesideUndated are the neighbours in the log of a rejected record that has no time.
	BesideUndated Suspects
	// ReusedIDs has an id that many events seem to share, for each topic that has one.
	ReusedIDs map[string]engine.ReusedID
	// HasUncomparedIDs says that there were too many ids to find all StrayCopies.
	HasUncomparedIDs bool
	// UncheckedAdvice says how unique could check the rows that were too old. It is "" if there were none.
	UncheckedAdvice string
}

// Doubts can be called after Compute.
func (d *DryRun) Doubts() Doubts { return d.job.dryDoubts }

// suspect adds a record to a list if its time is in the requested windows, and reports whether it is.
func (j *Job) suspect(list *Suspects, id stream.Partition, offset, eventTime int64) bool {
	if eventTime == stream.None || !j.overlapsRequest(j.partitions[id], eventTime, warned.Later(eventTime, 1)) {
		return false
	}
	list.Records++
	if list.Example == "" {
		list.Example = planner.PositionOf(id, offset)
	}
	times := warned.Range{Warning: stream.BadRecords, From: eventTime, To: eventTime + 1}
	list.Times.Add(times.OnPanes(planner.Open(j.Plan).Windows), 0)
	return true
}

// noteDismissed takes note of the records of a scanned batch that can be read although source.dismiss lists them.
func (j *Job) noteDismissed(b *stream.Batch) {
	plan := planner.Open(j.Plan)
	j.dismissWarnings = append(j.dismissWarnings, plan.CheckDismissed(b)...)
	for _, row := range planner.DismissedRows(plan, b) {
		j.suspect(&j.dryDoubts.Dismissed, b.Partition, b.Offsets[row], b.Times[row])
	}
}

// noteFaultyIDs is called when the worker of a dry run has finished.
func (j *Job) noteFaultyIDs(w *engine.Worker) {
	j.dryDoubts.ReusedIDs = engine.TakeFaultyIDs(w).Reused
	if unchecked := engine.UncheckedRows(w); unchecked.Rows > 0 {
		_, j.dryDoubts.UncheckedAdvice = status.ExplainUnchecked(unchecked)
	}
}

// seenIDs remembers in which partition each id has counted last.
type seenIDs struct {
	byHash   map[uint64]seenID // The hash covers the topic too.
	forgetAt int               // the length at which forgetIDs has work to do
}

type seenID struct {
	eventTime int64
	partition int32
}

// observeID is the observer of engine.ObserveIDs.
func (c *dryClient) observeID(from stream.Partition, offset int64, idHash uint64, eventTime int64) {
	j := c.job
	if j.partitionCounts[from.Topic] < 2 {
		return
	}
	plan := planner.Open(j.Plan)
	idHash ^= maphash.String(idSeed, from.Topic)
	other, isKnown := c.ids.byHash[idHash]
	if isKnown && other.partition != from.ID && max(eventTime-other.eventTime, other.eventTime-eventTime) <= plan.UniqueOf(from.Topic).Within {
		j.suspect(&j.dryDoubts.StrayCopies, from, offset, eventTime)
		if other.eventTime != eventTime { // Either may be the copy.
			j.suspect(&j.dryDoubts.StrayCopies, from, offset, other.eventTime)
		}
	}
	if !isKnown && int64(len(c.ids.byHash)) >= plan.MaxSamples/unique.Values { // A deduplicator has the same limit.
		j.dryDoubts.HasUncomparedIDs = true
		return
	}
	c.ids.byHash[idHash] = seenID{eventTime: eventTime, partition: from.ID}
}

// forgetIDs drops the ids that no unread record of the windows can repeat. It is called between two batches.
func (c *dryClient) forgetIDs() {
	const leastWorthSearching = 1 << 16
	if len(c.ids.byHash) < max(c.ids.forgetAt, leastWorthSearching) {
		return
	}
	earliestUnread := int64(farthestTime)
	for id, p := range c.job.partitions {
		if next := p.offsets.From + c.doneByPartition[id]; next < p.offsets.To {
			earliestUnread = min(earliestUnread, p.floorAt(next))
		}
	}
	neededFrom := warned.Earlier(earliestUnread, planner.Open(c.job.Plan).LongestWithin())
	maps.DeleteFunc(c.ids.byHash, func(_ uint64, seen seenID) bool { return seen.eventTime < neededFrom })
	c.ids.forgetAt = 2 * len(c.ids.byHash)
}
