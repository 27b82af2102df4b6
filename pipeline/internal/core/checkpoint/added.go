package checkpoint

import (
	"maps"
	"slices"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file begins a rollup that is added to a pipeline with commits. It gets the commits that it would have
// made, had it been there. It never writes a window that its sink has or one that lacks records, and a lack
// of records never stops the other sizes. It begins at the first of these for which the source has all
// records, no more than max_replay:
//
//  1. after the last result that its shard has in the sink, if that is a few windows ago: it was removed, or a pipeline of its own
//  2. with the window that is open in the first size
//  3. with the next whole window, which needs no record again

// mostMissed is how many windows a rollup catches up on. They are all open until the replay ends.
const mostMissed = 48

// addRollup gives own a commit of this size for each of lacking, which are commits of the size whose rules are base.
func (p Rules) addRollup(base Rules, asked []stream.Partition, own, lacking map[stream.Partition]Committed, o Origin, log Log) error {
	if len(lacking) == 0 {
		return nil
	}
	begun, err := p.committedThroughByShard(own, o.AcceptOffsets) // a shard may be committed in parts
	if err != nil {
		return err
	}
	bounds, err := log.Bounds(asked)
	if err != nil {
		return err
	}
	shards := map[string]map[stream.Partition]Checkpoint{}
	sameRows := map[stream.Partition]bool{}
	for id, c := range lacking {
		if shards[p.Shard(id)] == nil {
			shards[p.Shard(id)] = map[stream.Partition]Checkpoint{}
		}
		k, _ := DecodeCheckpoint(c.Metadata, c.Offset) // it was read to find that it lacks the size
		sameRows[id] = base.changeFrom(id, &k) == SameRows
		k.Fingerprint = base.fingerprintFor(id, &k)
		shards[p.Shard(id)][id] = k
	}
	for _, shard := range slices.Sorted(maps.Keys(shards)) {
		a := addition{Rules: p, firstSize: shards[shard], commits: lacking, bounds: bounds, sameRows: sameRows}
		tries := a.candidates(o)
		if closed, ok := begun[shard]; ok {
			// The commit that wrote the last result may be among those that a spec without the rollup has replaced.
			tries = []int64{max(closed, a.lastWritten(o))}
		}
		if err := a.begin(tries, o, log, own); err != nil {
			return err
		}
	}
	return nil
}

// addition is a rollup that begins in one shard.
type addition struct {
	Rules
	firstSize map[stream.Partition]Checkpoint // of the first size
	commits   map[stream.Partition]Committed
	bounds    map[stream.Partition]Bounds // of the partitions that are asked for
	sameRows  map[stream.Partition]bool   // no change of the spec concerns the rows of the partition's source
}

// candidates returns each committed-through time after which the rollup may begin, the earliest first.
func (a addition) candidates(o Origin) []int64 {
	closed, written := int64(stream.None), a.lastWritten(o)
	for _, k := range a.firstSize {
		closed = max(closed, k.Closed)
	}
	if closed != stream.None {
		closed = a.Pane(closed)
	}
	if written != stream.None && written < closed && (closed-written)/a.MaxSpan() <= mostMissed {
		return []int64{written, closed}
	}
	return []int64{max(written, closed)}
}

// lastWritten returns the end of the last window that the shard has in the rollup's sink, or None.
func (a addition) lastWritten(o Origin) int64 {
	last := int64(stream.None)
	for id := range a.firstSize {
		last = max(last, a.writtenThrough(o, id))
	}
	return last
}

// begin adds the commits of the first try that is possible, or else those of the next whole window.
func (a addition) begin(tries []int64, o Origin, log Log, into map[stream.Partition]Committed) error {
	for _, closed := range tries {
		from, possible, err := a.needed(closed, log)
		if err != nil {
			return err
		}
		if possible {
			a.commit(closed, from, into)
			return nil
		}
	}
	closed, window := tries[len(tries)-1], aspectOf(specfields.HashWindow)
	for id, k := range a.firstSize {
		k.Fingerprint[window] = a.Fingerprint[window]
		if a.Fingerprint.effect(k.Fingerprint) >= specfields.Records && !a.sameRows[id] { // other records may count than those that it has seen
			k.Largest = max(k.Largest, o.latestClock(a.bounds[id]))
		}
		closed = max(closed, a.lastEndOf(k.Largest))
		if k.Closed != stream.None { // a later start has left out records without reading them
			closed = max(closed, a.Lacking(k.Closed))
		}
	}
	a.commit(closed, nil, into)
	return nil
}

// needed returns the first offsets of the windows that end after closed, and whether they can be read again.
func (a addition) needed(closed int64, log Log) (from map[stream.Partition]int64, possible bool, err error) {
	ids := slices.DeleteFunc(slices.SortedFunc(maps.Keys(a.firstSize), stream.Partition.Compare), func(id stream.Partition) bool {
		_, asked := a.bounds[id]
		return !asked || a.commits[id].ofEarlierTopic()
	})
	since := int64(0)
	if closed != stream.None {
		since = a.Undecided(closed)
	}
	h, err := a.History(ids, since, nil, a.firstSize, a.bounds, log)
	again := int64(0)
	for _, id := range ids {
		again += max(0, a.commits[id].Offset-h.First[id])
	}
	return h.First, h.Lacking <= closed && again <= a.MaxReplay, err
}

// commit adds the commits of a rollup that has skipped the windows up to closed, and needs the records from
// some offsets on. What the first size knows about the log holds for it too.
func (a addition) commit(closed int64, from map[stream.Partition]int64, into map[stream.Partition]Committed) {
	for id, k := range a.firstSize {
		c := a.commits[id]
		if a.Fingerprint.effect(k.Fingerprint) >= specfields.Times {
			k.Largest, k.Delay, k.HistoryAge, k.Leads = stream.None, 0, 0, nil
		}
		k.Fingerprint, k.Settings, k.Sections, k.Closed, k.Skipped = a.Fingerprint, a.Settings, Sections{}, closed, closed
		if first, ok := from[id]; ok && first < c.Offset {
			k.moveReplay(first, a.bounds[id].End.Asked)
		} else {
			k.Replay = c.Offset
		}
		c.Metadata = k.Encode(c.Offset)
		into[id] = c
	}
}
