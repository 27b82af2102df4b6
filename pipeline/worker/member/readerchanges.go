package member

import (
	"context"
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file lets the worker change what a reader reads. A reader is a goroutine that polls a Kafka client of its own,
// and keeps a cursor for each of its partitions, with the next offset and the number of the partition's assignment.
//
// The worker never touches that client. It queues changes, and the reader applies them between two polls. So whatever a
// poll brings belongs to the cursors that the reader has at that moment.
//
// A poll can wait for long, so a change also cancels it. No change can slip in unnoticed just before a poll, because
// the reader finds the queue empty and stores the poll's cancel function under one hold of r.mu:
//
//   - If the worker gets the lock first, the reader finds the change, and applies it before it polls.
//   - If the reader gets it first, the worker finds the cancel function of the coming poll, which then returns at once.

// change is a change of what a reader reads.
type change struct {
	kind             changeKind
	id               stream.Partition
	assignmentNumber int64   // for a kind that sets an offset: the number that the partition's batches carry from now on
	offset           int64   // for beginReading and readAgain: the first offset to read
	lookup           *lookup // for releaseWithheld
}

type changeKind int

const (
	beginReading    changeKind = iota // the reader gets a partition
	endReading                        // the partition was lost
	pauseReading                      // the worker wants no records of the partition for now
	resumeReading                     // a paused partition continues where it was
	readAgain                         // the partition continues at another offset, whether it was paused or not
	releaseWithheld                   // the lookup for which the reader has withheld a partition's records has ended
	endRest                           // a partition that its broker could not read is fetched again
)

// send queues changes for the reader, and ends the poll in which it may be waiting. Any goroutine may call it, and
// never has to wait for a poll. All other functions in this file run in the reader's goroutine.
func (r *reader) send(changes ...change) {
	r.pacer.stir() // The change may have to wait for a fetch that is being held back.
	r.mu.Lock()
	defer r.mu.Unlock()
	r.changes = append(r.changes, changes...)
	if r.cancelPoll != nil {
		r.cancelPoll()
	}
	// A reader that has not polled yet waits for this signal instead.
	signal(r.hasChanges)
}

// prepareNextPoll applies the queued changes until there are none left. It returns the context for the next poll, which
// the next call of send cancels, and which the caller has to cancel after the poll.
func (r *reader) prepareNextPoll() (context.Context, context.CancelFunc, error) {
	for {
		r.mu.Lock()
		changes := r.changes
		r.changes = nil
		if len(changes) == 0 {
			ctx, cancel := context.WithCancel(r.ctx)
			r.cancelPoll = cancel
			r.mu.Unlock()
			return ctx, cancel, nil
		}
		r.mu.Unlock() // Applying changes can take a while, and the worker must not wait for that.

		// The changes are applied in their order, but a run of the same kind needs only one call of the client.
		for len(changes) > 0 {
			runLength := 1
			for runLength < len(changes) && changes[runLength].kind == changes[0].kind {
				runLength++
			}
			if err := r.applyChanges(changes[:runLength]); err != nil {
				return nil, nil, err
			}
			changes = changes[runLength:]
		}
	}
}

// applyChanges applies one or more changes of the same kind. It fails only if the reader's client cannot be made.
func (r *reader) applyChanges(changes []change) error {
	var ids []stream.Partition
	for _, c := range changes {
		ids = append(ids, c.id)
	}
	switch changes[0].kind {
	case beginReading:
		return r.addPartitions(changes)
	case endReading:
		for _, id := range ids {
			delete(r.cursors, id)
		}
		r.client.RemoveConsumePartitions(cluster.ByTopic(ids))
		// kgo remembers that a removed partition was paused, but a later assignment has to begin unpaused.
		r.client.ResumeFetchPartitions(cluster.ByTopic(ids))
	case readAgain:
		for _, c := range changes {
			r.placeCursor(c)
		}
		r.seek(changes)
		r.resumeFetching(ids)
	case pauseReading:
		r.markPaused(ids, true)
		r.client.PauseFetchPartitions(cluster.ByTopic(ids))
	case resumeReading:
		r.markPaused(ids, false)
		r.resumeFetching(ids)
	case releaseWithheld:
		r.release(changes)
	case endRest:
		r.endRests(ids)
	}
	return nil
}

// markPaused notes whether the worker has paused some partitions.
func (r *reader) markPaused(ids []stream.Partition, paused bool) {
	for _, id := range ids {
		cur := r.cursors[id]
		if cur == nil {
			continue
		}
		cur.paused = paused
		if !cur.withheld {
			cur.lookup = nil // The pause can be long, and a registry may learn an id in that time.
		}
	}
}

// resumeFetching lets the client fetch those of the partitions that are not paused by the worker, withheld or at rest.
func (r *reader) resumeFetching(ids []stream.Partition) {
	ids = slices.DeleteFunc(ids, func(id stream.Partition) bool {
		cur := r.cursors[id]
		return cur == nil || cur.paused || cur.withheld || cur.rests
	})
	r.client.ResumeFetchPartitions(cluster.ByTopic(ids))
}

// release has withheld records fetched again, unless their partition was lost in the meantime.
func (r *reader) release(changes []change) {
	var current []change
	var ids []stream.Partition
	for _, c := range changes {
		if cur := r.cursors[c.id]; cur != nil && cur.withheld && cur.lookup == c.lookup {
			cur.withheld = false
			c.offset = cur.nextOffset
			current = append(current, c)
			ids = append(ids, c.id)
		}
	}
	// Seeking comes last, because it ends the fetches under way, for which a resumed partition would have to wait.
	r.resumeFetching(ids)
	r.seek(current)
}

// addPartitions begins to read the partitions of the changes. The reader's client is made for its first partitions.
func (r *reader) addPartitions(changes []change) error {
	r.awaitMetadata() // This has to come before the new partitions get their cursors.
	offsets := map[string]map[int32]kgo.Offset{}
	for _, c := range changes {
		r.placeCursor(c)
		if offsets[c.id.Topic] == nil {
			offsets[c.id.Topic] = map[int32]kgo.Offset{}
		}
		offsets[c.id.Topic][c.id.ID] = kgo.NewOffset().At(c.offset)
	}
	if r.client == nil {
		return r.connect(offsets)
	}
	r.client.AddConsumePartitions(offsets)
	return nil
}

// seek moves partitions to the offsets in the changes. The client drops what it has already fetched of them.
func (r *reader) seek(changes []change) {
	const unknownEpoch = -1 // Without a leader epoch, kgo uses the offset as it is.
	offsets := map[string]map[int32]kgo.EpochOffset{}
	for _, c := range changes {
		if offsets[c.id.Topic] == nil {
			offsets[c.id.Topic] = map[int32]kgo.EpochOffset{}
		}
		offsets[c.id.Topic][c.id.ID] = kgo.EpochOffset{Epoch: unknownEpoch, Offset: c.offset}
	}
	r.client.SetOffsets(offsets)
}

// metadataWaitLimit is the longest that awaitMetadata waits.
const metadataWaitLimit = time.Second

// awaitMetadata waits until the client has the metadata of all partitions that it already reads. It avoids this race:
//
//  1. The client asks for the metadata of topic a, which it was told to read.
//  2. We add a partition of topic b.
//  3. The answer arrives, and the client begins to read all partitions that it was given, although it has no metadata
//     for b. It therefore looks up the offsets of that partition first. That takes seconds, and if our offset is no
//     longer in the log, the client silently begins elsewhere.
//
// If the wait runs out, the partition is added all the same, and its cursor notices a wrong beginning.
func (r *reader) awaitMetadata() {
	ctx, cancel := context.WithTimeout(r.ctx, metadataWaitLimit)
	defer cancel()
	for id := range r.cursors {
		for ctx.Err() == nil && !r.hasMetadata(id) {
			_ = cluster.Pause(ctx, 2*time.Millisecond)
		}
	}
}

// hasMetadata reports whether brokers have answered the client's question about a partition, with a leader or with an
// error. Until then, kgo returns the leader -1 and no error.
func (r *reader) hasMetadata(id stream.Partition) bool {
	leader, _, err := r.client.PartitionLeader(id.Topic, id.ID)
	return leader >= 0 || err != nil
}
