package engine

import (
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/unique"
)

// This file notices two faults of producers that make source.unique give wrong results. It changes no verdict and stores
// nothing, so each worker starts afresh.
//
// If a producer sends a constant id, its events are dropped as duplicates. The share of duplicates does not show that,
// because one faulty producer among fifty looks like 2% of retries, while a harmless batch that is sent again has 100%.
// But a retry has the time of its original, or else it is one of a few, whereas a constant id keeps coming with new times.
//
// If a retry reaches another partition than its original, both are counted. So new rows are also looked up in the
// deduplicators of the topic's other partitions.

const (
	// reusedAfter is how many duplicates with a new event time an id needs before it is taken for a constant.
	reusedAfter = 50
	// usualRetries is how many of these duplicates are forgiven whenever an id pauses for longer than unique.within.
	usualRetries = 5
	// followedIDs is how many ids a worker follows. It finds those that make up more than one in so many duplicates.
	followedIDs = 1024
	// lookupsPerSecond limits the search in other partitions, so that only a sample of a busy topic is checked.
	lookupsPerSecond = 10_000
)

// ReusedID is the latest record with an id that many events seem to share.
type ReusedID struct {
	Partition stream.Partition
	Offset    int64
	Rows      int64 // how many rows with that id were dropped at least
}

// StrayCopy is a record that would have been a duplicate in another partition of its topic.
type StrayCopy struct {
	Partition stream.Partition
	Offset    int64
	Other     int32
}

// FaultyIDs has the latest fault of each kind, by topic.
type FaultyIDs struct {
	Reused map[string]ReusedID
	Stray  map[string]StrayCopy
}

// TakeFaultyIDs returns what a worker has found since the previous call.
func (w *Worker) TakeFaultyIDs() FaultyIDs {
	found := w.dedup.watch.found
	w.dedup.watch.found = FaultyIDs{}
	return found
}

// ObserveIDs makes a worker pass each row that has an id and is no duplicate to a function. That lets a client compare all
// ids across partitions, even if it reads some partitions far ahead of others.
func (w *Worker) ObserveIDs(observer func(from stream.Partition, offset int64, idHash uint64, eventTime int64)) {
	w.dedup.watch.observer = observer
}

// idWatch is the memory with which a worker looks for faulty ids.
type idWatch struct {
	found    FaultyIDs
	followed []followedID                                                              // by a hash of the id; nil until the first duplicate
	observer func(from stream.Partition, offset int64, idHash uint64, eventTime int64) // may be nil

	byTopic     map[string][]*partition // the partitions that have a deduplicator
	lookupsLeft int
	second      int64 // the second of the clock for which byTopic and lookupsLeft were set
}

// followedID is the id that has most of the recent duplicates among the ids with its hash, if any has.
type followedID struct {
	id        unique.ID
	eventTime int64 // of its last duplicate
	lead      int64 // its duplicates with a new event time, less the forgiven ones and those of the other ids
}

// renewIDWatch allows the lookups of a new second, and keeps up with the assignment. It is called for each poll.
func (w *Worker) renewIDWatch(events []Event) {
	watch := &w.dedup.watch
	second := w.now / 1e9
	if second == watch.second && len(events) == 0 {
		return
	}
	watch.second = second
	watch.lookupsLeft = lookupsPerSecond
	watch.byTopic = map[string][]*partition{}
	for _, s := range w.firstSize().shards {
		for _, p := range s.partitions {
			if p.dedup.shared != nil {
				watch.byTopic[p.ID.Topic] = append(watch.byTopic[p.ID.Topic], p)
			}
		}
	}
}

// noteDuplicate counts a row that is dropped as a duplicate.
func (watch *idWatch) noteDuplicate(p *partition, offset int64, r identifiedRow) {
	if watch.followed == nil {
		watch.followed = make([]followedID, followedIDs)
	}
	f := &watch.followed[r.id[0]%followedIDs]
	switch {
	case f.lead == 0:
		*f = followedID{id: r.id, eventTime: r.eventTime, lead: 1}
		return
	case f.id != r.id:
		f.lead--
		return
	case r.eventTime <= f.eventTime:
		return
	case f.eventTime < p.dedup.shared.Before(r.eventTime):
		// After unique.within, the id may stand for another event, as when a sequence number wraps around. Its retries
		// must not add up over the rounds, but the batches of a producer with a constant id have to.
		f.lead = max(f.lead-usualRetries, 0)
	}
	f.eventTime = r.eventTime
	f.lead++
	if f.lead < reusedAfter {
		return
	}
	if watch.found.Reused == nil {
		watch.found.Reused = map[string]ReusedID{}
	}
	watch.found.Reused[p.ID.Topic] = ReusedID{Partition: p.ID, Offset: offset, Rows: f.lead}
}

// noteFirst looks in the other partitions for a row that is new to its own.
func (watch *idWatch) noteFirst(p *partition, offset int64, r identifiedRow) {
	for _, other := range watch.byTopic[p.ID.Topic] {
		if other.ID == p.ID {
			continue
		}
		watch.lookupsLeft--
		if !other.dedup.shared.Remembers(r.id, r.eventTime) {
			continue
		}
		if watch.found.Stray == nil {
			watch.found.Stray = map[string]StrayCopy{}
		}
		watch.found.Stray[p.ID.Topic] = StrayCopy{Partition: p.ID, Offset: offset, Other: other.ID.ID}
		return
	}
}
