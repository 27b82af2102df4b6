package backfill

import (
	"hash/maphash"
	"maps"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/unique"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/pipeline/status"
)

// This file collects the records that make the results of a dry run doubtful, although they give no window a warning.
//
// One such record is a retry that has reached another partition than its original, or has come after unique.within. A
// worker looks a sample of its ids up in the other partitions' deduplicators (engine/faultyids.go). That would not do here:
// a dry run can read one partition to its end before it begins the next, and the first has then forgotten its ids. So the
// run keeps them itself, until no unread record of its windows can repeat them. Times are event times, in nanoseconds since
// the epoch.

// Suspects describes some records of the requested windows. The zero value has none.
type Suspects struct {
	Records int64
	Example string        // the position of the first
	Times   warned.Ranges // All have the same warning, which means nothing.
}

// Doubts has what a dry run has found out about the records of its windows.
type Doubts struct {
	// StrayCopies repeat a record that is in another partition, or that deduplication has forgotten, so both count.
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
func (d *DryRun) Doubts() Doubts { return d.doubts }

// add adds a record if its time is in the requested windows of its shard, and reports whether it is.
func (s *Suspects) add(windows *coverage, shard *windowRange, record recordPlace, eventTime int64) bool {
	if eventTime == stream.None || !windows.overlapsRequest(shard, eventTime, warned.Later(eventTime, 1)) {
		return false
	}
	s.Records++
	if s.Example == "" {
		s.Example = planner.PositionOf(record.partition, record.offset)
	}
	times := warned.Range{Warning: stream.BadRecords, From: eventTime, To: eventTime + 1}
	s.Times.Add(times.OnPanes(windows.plan.Windows), 0)
	return true
}

// collectDoubts puts together what the scan has listed, what the ids show, and what a worker that has finished has found.
func collectDoubts(listed *listedRecords, ids *seenIDs, w *engine.Worker) Doubts {
	doubts := Doubts{
		StrayCopies:      ids.strayCopies,
		Dismissed:        listed.dismissed,
		BesideUndated:    listed.besideUndated,
		ReusedIDs:        w.TakeFaultyIDs().Reused,
		HasUncomparedIDs: ids.isFull,
	}
	if unchecked := w.UncheckedRows(); unchecked.Rows > 0 {
		_, doubts.UncheckedAdvice = status.ExplainUnchecked(unchecked)
	}
	return doubts
}

// seenIDs remembers where each id has counted in each period of the length of within, since a later event may use it again.
type seenIDs struct {
	layout   *layout
	byHash   map[uint64]seenID // The hash covers the topic too.
	limit    int               // of its length; a deduplicator has the same one
	forgetAt int               // the length at which forgetOld has work to do

	strayCopies Suspects
	isFull      bool // some id was not remembered, because there were too many
}

func newSeenIDs(scanned *layout) *seenIDs {
	s := &seenIDs{layout: scanned, byHash: map[uint64]seenID{}, limit: int(scanned.windows.plan.MaxSamples / unique.Values)}
	s.planSearch()
	return s
}

type seenID struct {
	eventTime int64
	partition int32
	offset    uint32 // Its low bits are enough to recognise the further rows of a record, which may share its id.
}

// observe is the observer of Worker.ObserveIDs.
func (s *seenIDs) observe(from stream.Partition, offset int64, idHash uint64, eventTime int64) {
	windows := s.layout.windows
	shard := s.layout.partitions[from].windows
	if s.layout.partitionCounts[from.Topic] < 2 && !shard.holdsTime(eventTime) {
		return
	}
	idHash ^= maphash.String(idSeed, from.Topic)
	within := windows.plan.UniqueOf(from.Topic).Within
	period := eventTime / max(within, 1)
	for near := period - 1; near <= period+1; near++ {
		other, isKnown := s.byHash[keyInPeriod(idHash, near)]
		distance := max(eventTime-other.eventTime, other.eventTime-eventTime)
		isInOtherPartition := other.partition != from.ID && distance <= within
		wasForgotten := distance == 0 && other.offset != uint32(offset)
		if isKnown && (isInOtherPartition || wasForgotten) {
			s.strayCopies.add(windows, shard, recordPlace{from, offset}, eventTime)
			if other.eventTime != eventTime { // Either may be the copy.
				s.strayCopies.add(windows, shard, recordPlace{from, offset}, other.eventTime)
			}
		}
	}
	s.remember(keyInPeriod(idHash, period), seenID{eventTime: eventTime, partition: from.ID, offset: uint32(offset)})
}

// keyInPeriod needs no further mixing, because the hashes of ids are spread evenly.
func keyInPeriod(idHash uint64, period int64) uint64 { return idHash + uint64(period) }

func (s *seenIDs) remember(key uint64, seen seenID) {
	if _, isKnown := s.byHash[key]; !isKnown && len(s.byHash) >= s.limit {
		s.isFull = true
		return
	}
	s.byHash[key] = seen
}

// forgetOld drops the ids that no unread record of the windows can repeat. It is called between two batches.
// earliestUnread returns the earliest time that such a record can have.
func (s *seenIDs) forgetOld(earliestUnread func() int64) {
	if len(s.byHash) < s.forgetAt {
		return
	}
	neededFrom := warned.Earlier(earliestUnread(), s.layout.windows.plan.LongestWithin())
	maps.DeleteFunc(s.byHash, func(_ uint64, seen seenID) bool { return seen.eventTime < neededFrom })
	s.planSearch()
}

// planSearch sets forgetAt. A search is due before the table is full, but only after enough new ids to be worth its time.
func (s *seenIDs) planSearch() {
	const leastWorthSearching = 1 << 16
	kept := len(s.byHash)
	halfOfTheRoom := max((s.limit-kept)/2, s.limit/256, 1)
	s.forgetAt = kept + min(max(kept, leastWorthSearching), halfOfTheRoom)
}
