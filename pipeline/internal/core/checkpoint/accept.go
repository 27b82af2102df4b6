package checkpoint

import (
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file continues from offsets behind which records are missing: another program committed
// them, or retention has removed records that open windows need. Only --accept-offsets allows
// that. The pipeline then begins with the next whole window that its sink does not have.

// skipIncomplete makes the shards of such positions skip the windows that would lack records.
func (p Rules) skipIncomplete(positions []Position, bounds map[stream.Partition]Bounds, o Origin, log Log) error {
	gaps := map[string][]gap{} // by shard
	for _, pos := range positions {
		if shard := p.Shard(pos.Partition); pos.missesRecords {
			gaps[shard] = append(gaps[shard], gap{Partition: pos.Partition, endOffset: pos.Checkpoint.Replay, wantedTime: stream.None, unsearched: true, commit: pos.commit})
		}
	}
	for _, shard := range slices.Sorted(maps.Keys(gaps)) {
		if err := p.noteRecreated(gaps[shard], bounds, o, log); err != nil {
			return err
		}
		through, err := p.incompleteThrough(gaps[shard], bounds, o, log)
		if err != nil {
			return err
		}
		for i := range positions {
			if pos := &positions[i]; pos.missesRecords && p.Shard(pos.Partition) == shard {
				p.skipWritten(positions[i:i+1], through, o)
				pos.skipThrough(through)
			}
		}
	}
	return nil
}

// skipWritten makes one position continue after the last window in its sink, if another program has set its offset
// back to before that. Such a commit has no committed-through time.
func (p Rules) skipWritten(one []Position, lacking int64, o Origin) {
	pos := &one[0]
	if closed := p.writtenThrough(o, pos.Partition); pos.commit == nil && closed != stream.None && closed >= lacking {
		pos.Checkpoint.Closed, pos.Checkpoint.Skipped = closed, closed
		p.kind().catchUp(one, closed)
	}
}

// writtenThrough returns the end of the last window that the shard of a partition has in its sink, or None. Results have
// it rounded down to a millisecond.
func (p Rules) writtenThrough(o Origin, id stream.Partition) int64 {
	sink, last := p.Sink(id.Topic), int64(stream.None)
	for _, key := range []string{sink, ShardInSink(sink, stream.ShardName(id))} {
		if end, ok := o.Written[key]; ok {
			last = max(last, end, p.Pane(end+int64(1e6)-1))
		}
	}
	return last
}

// ShardInSink returns the key of Origin.Written for the results that one partition has in a sink under
// shard: partition. shard is its stream.ShardName. No topic has a space in its name, so no sink has this key.
func ShardInSink(sink, shard string) string { return sink + " " + shard }

// Foreign reports whether another program made a commit.
func Foreign(c Committed) bool {
	c = c.decodable()
	_, err := DecodeCheckpoint(c.Metadata, c.Offset)
	return c.Offset >= 0 && err != nil
}
