package checkpoint

import (
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file continues from offsets before which records are missing: another program has committed the offsets, or
// retention has removed records that open windows need. Only --accept-offsets allows that, unless they are those of a
// lead-in (leadin.go). The pipeline then begins with the next complete window that its sink does not have.
//
// A shard is the set of partitions that are aggregated together. Its committed-through time (Checkpoint.CommittedThrough) says
// that all windows which end by then are final. A gap is the part of a partition's history that will not be read.
// Times are in nanoseconds, and None is less than every real time.

// skipIncomplete makes the positions that miss records skip all windows that may be incomplete. Those of one shard skip
// the same windows, because a window needs the records of all partitions. The replay offset of such a position is where
// it begins to read: the other program's offset, or the first one that the log still has.
func (r Rules) skipIncomplete(positions []Position, bounds map[stream.Partition]Bounds, o Origin, log Log) error {
	gaps := map[string][]gap{} // by shard
	for _, pos := range positions {
		if !pos.missesRecords {
			continue
		}
		shard := r.Shard(pos.Partition)
		gaps[shard] = append(gaps[shard], gap{
			Partition:  pos.Partition,
			endOffset:  pos.Checkpoint.Replay,
			wantedTime: stream.None,
			unsearched: true,
			commit:     pos.commit,
		})
	}
	for _, shard := range slices.Sorted(maps.Keys(gaps)) {
		// The sink may show that the topics were recreated. Then the records of the old ones are missing too.
		if err := r.noteRecreated(gaps[shard], bounds, o, log); err != nil {
			return err
		}
		incompleteThrough, err := r.incompleteThrough(gaps[shard], bounds, o, log)
		if err != nil {
			return err
		}
		for i := range positions {
			pos := &positions[i]
			if pos.missesRecords && r.Shard(pos.Partition) == shard {
				r.skipWritten(positions[i:i+1], incompleteThrough, o)
				pos.skipThrough(incompleteThrough)
			}
		}
	}
	return nil
}

// skipWritten makes a position continue after the last window in its sink, if another program has set its offset back
// to before that. Such a commit has no committed-through time, so these windows would be written twice. It does
// nothing if later windows are incomplete, since the caller then skips further anyway.
//
// The position is passed as a slice of one, because catchUp changes the elements of a slice.
func (r Rules) skipWritten(one []Position, incompleteThrough int64, o Origin) {
	pos := &one[0]
	writtenThrough := r.writtenThrough(o, pos.Partition)
	ofOtherProgram := pos.commit == nil
	if ofOtherProgram && writtenThrough != stream.None && writtenThrough >= incompleteThrough {
		pos.Checkpoint.CommittedThrough = writtenThrough
		pos.Checkpoint.Skipped = writtenThrough
		// Only sessions need this, so that the records of open sessions from before that time are not late.
		r.kind().catchUp(one, writtenThrough)
	}
}

// writtenThrough returns the end of the last window that the shard of a partition has in its sink, or None if the
// origin knows of no result. A shard continues from there if it has no commits, or those of another program.
func (r Rules) writtenThrough(o Origin, p stream.Partition) int64 {
	sink := r.Sink(p.Topic)
	lastEnd := int64(stream.None)
	// Origin.Written has the ends by sink and, where each partition is a shard, by partition. The later one counts.
	// There are both if some results cannot be traced to a partition. A partition that was behind then skips windows,
	// but it writes none twice.
	for _, key := range []string{sink, ShardInSink(sink, p.ShardName())} {
		if end, ok := o.Written[key]; ok {
			// Results have their end rounded down to a millisecond. If a window boundary lies within that millisecond,
			// it is the exact end.
			// Pane rounds down to a boundary, and millisecond is 1e6 ns.
			boundary := r.Pane(end + millisecond - 1)
			lastEnd = max(lastEnd, end, boundary)
		}
	}
	return lastEnd
}

// ShardInSink returns the key of Origin.Written for the results that one partition has in a sink under
// shard: partition. shard is its Partition.ShardName. No topic has a space in its name, so no sink has this key.
func ShardInSink(sink, shard string) string { return sink + " " + shard }

// IsForeign reports whether another program made a commit, which is so if its metadata is not a checkpoint. It is false
// for a negative offset, which stands for no commit.
func (c Committed) IsForeign() bool {
	c = c.decodable() // A commit of ours is not foreign just because a mirror has translated its offset.
	_, err := DecodeCheckpoint(c.Metadata, c.Offset)
	return c.Offset >= 0 && err != nil
}

// PassesLostRecords reports whether a position begins after its committed offset, because the records there are gone. The
// worker then has to commit, even if the checkpoint stays the same.
func (pos *Position) PassesLostRecords() bool {
	return pos.commit != nil && pos.commit.offset < pos.Offset
}
