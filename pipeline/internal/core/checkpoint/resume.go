package checkpoint

import (
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file gives the positions of partitions that the group has committed.

// resumeCommitted gives the positions of the partitions that the group has committed, and lists the
// others by shard.
func (p Rules) resumeCommitted(asked []stream.Partition, committed map[stream.Partition]Committed, bounds map[stream.Partition]Bounds, o Origin) (positions []Position, fresh map[string][]stream.Partition, err error) {
	fresh = map[string][]stream.Partition{}
	for _, id := range asked {
		shard := p.Shard(id)
		c, ok := committed[id]
		if !ok || c.Offset < 0 || c.ofEarlierTopic() {
			fresh[shard] = append(fresh[shard], id)
			continue
		}
		pos, err := p.resume(id, c, bounds[id], o)
		if err != nil {
			return nil, nil, err
		}
		positions = append(positions, pos)
	}
	return positions, fresh, nil
}

// checkReplay refuses a shard if too many records would have to be read again.
func (p Rules) checkReplay(positions []Position) error {
	again := map[string]int64{}
	for _, pos := range positions {
		shard := p.Shard(pos.Partition)
		if again[shard] += pos.Offset - pos.Checkpoint.Replay; again[shard] > p.MaxReplay && !p.AnyReplay {
			return stream.Stopf("shard %s: %d records would have to be read again, more than max_replay (%d); raise max_replay, or use a smaller %s",
				shard, again[shard], p.MaxReplay, p.kind().bound())
		}
	}
	return nil
}

// committedThroughByShard is the committed-through time of each shard: the latest in the commits of its partitions.
func (p Rules) committedThroughByShard(committed map[stream.Partition]Committed, accept bool) (map[string]int64, error) {
	closed := map[string]int64{}
	// In order, so that an error names the same partition each time.
	for _, id := range slices.SortedFunc(maps.Keys(committed), stream.Partition.Compare) {
		c := committed[id]
		if c.Offset < 0 {
			continue
		}
		k, err := p.decodeCommit(id, c, accept)
		if err != nil {
			return nil, err
		}
		shard := p.Shard(id)
		if at, ok := closed[shard]; !ok || k.Closed > at {
			closed[shard] = k.Closed
		}
	}
	return closed, nil
}

// decodeCommit reads a commit's metadata. It refuses metadata that is not this pipeline's.
func (p Rules) decodeCommit(id stream.Partition, c Committed, accept bool) (Checkpoint, error) {
	k, err := DecodeCheckpoint(c.Metadata, c.Offset)
	if err != nil {
		if !accept {
			return k, stream.Stopf("topic %s, partition %d: the group's offset %d was not committed by aggrun (metadata %.40q); "+
				"use --accept-offsets to continue from it with the next whole window, or another --group; "+
				"windows that the sink has are not written again: aggrun backfill --overwrite computes them again", id.Topic, id.ID, c.Offset, c.Metadata)
		}
		return Checkpoint{Fingerprint: p.Fingerprint, Replay: c.Offset, Largest: stream.None, Closed: stream.None, Skipped: stream.None, Forgotten: stream.None}, nil
	}
	return k, p.mayTakeOver(k.Fingerprint)
}

// resume gives the position where a commit left a partition.
func (p Rules) resume(id stream.Partition, c Committed, b Bounds, o Origin) (Position, error) {
	accept := o.AcceptOffsets
	k, err := p.decodeCommit(id, c, accept)
	if err != nil {
		return Position{}, err
	}
	snapshot, why := p.snapshots.usable[id], p.snapshots.unusable[id]
	change, replay := p.changeFrom(id, &k), k.Replay
	if snapshot != nil {
		k.Replay = snapshot.Offset
	}
	switch {
	case c.Offset > b.End.High:
		return Position{}, stream.Stopf("topic %s, partition %d: the log ends at %d, before the committed offset %d: the topic was truncated or created again; "+
			"use another --group to start with the records that are there", id.Topic, id.ID, b.End.High, c.Offset)
	case k.Replay < b.Start && !accept && why != "":
		return Position{}, lostWithSnapshot(id, k.Replay, b.Start, p.changesSinceSnapshot(id, &k, o.KeepOpen), p.reorderedKeys(k.Fingerprint)+change.waysOn(), why)
	case k.Replay < b.Start && !accept && b.Compaction.Cleaned && k.Replay < b.Oldest():
		return Position{}, Cleaned(id, Range{k.Replay, b.Oldest()})
	case k.Replay < b.Start && !accept && b.Since != 0:
		return Position{}, Compacted(id, Range{k.Replay, b.Start})
	case k.Replay < b.Start && !accept:
		return Position{}, lostToRetention(id, k.Replay, b.Start)
	}
	pos := Position{Partition: id, Offset: max(c.Offset, b.Start), Committed: true, Metadata: c.Metadata, Epoch: c.Epoch, Checkpoint: k, Incomplete: stream.None}
	pos.Snapshot, pos.NoSnapshot, pos.change, pos.replayWithoutSnapshot = snapshot, why, change, replay
	if snapshot != nil {
		pos.Lacks = snapshot.lacks
	}
	if !Foreign(c) {
		pos.commit = &foundCommit{k, c.Offset}
		pos.commit.Replay = replay
		pos.commit.Fingerprint = p.fingerprintFor(id, &k)
	}
	pos.missesRecords = pos.commit == nil || k.Replay < b.Start
	pos.Checkpoint.Replay = max(k.Replay, b.Start)
	return pos, nil
}

// lostToRetention is the Stop for a partition whose next record has been removed by retention.
func lostToRetention(id stream.Partition, needed, start int64) error {
	return stream.Stopf("topic %s, partition %d: retention has removed the records from offset %d, which open windows need, to %d; "+
		"use --accept-offsets once to continue without them, with the next whole window; raise the topic's retention", id.Topic, id.ID, needed, start)
}
