package checkpoint

import (
	"encoding/binary"

	"github.com/aggrun/aggrun/pipeline/internal/core/state"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file tells late records from those that are merely read again.
//
// Say that a group has lost its offsets, its sink has the hours up to 14:00, and a partition ends at offset 900. The
// pipeline resumes by skipping all records of these hours, since most of them have been counted before. But a record
// of 13:30 that arrives at offset 950 is in no result. It is late, and has to be reported like any other late record.

// Written is the content of SectionWritten. It says which of the windows that a partition skips are in the sink.
type Written struct {
	Through int64 // the end of the last window that was written before the skip, ns; None if there is none
	From    int64 // the first offset that had not arrived when the partition began to skip them
}

// IsLate reports whether a record has missed a written window, although its partition skips that window.
func (w Written) IsLate(offset, windowEnd int64) bool {
	return windowEnd <= w.Through && offset >= w.From
}

// Section returns the encoding of w, or "" if it has no windows.
func (w Written) Section() string {
	if w.Through == stream.None {
		return ""
	}
	return string(binary.AppendVarint(binary.AppendVarint(nil, w.Through), w.From))
}

// Written returns the content of a checkpoint's SectionWritten.
func (c *Checkpoint) Written() Written {
	none := Written{Through: stream.None}
	if c.Sections[SectionWritten] == "" {
		return none
	}
	r := state.NewReader([]byte(c.Sections[SectionWritten]))
	w := Written{Through: r.Int(), From: r.Int()}
	if r.Err() != nil {
		return none
	}
	return w
}

// locateWritten notes the written windows of the positions that skip some. closed has the committed-through times.
func (p Rules) locateWritten(positions []Position, committed map[stream.Partition]Committed, closed map[string]int64, o Origin) {
	written, skipped := map[string]int64{}, map[string]int64{} // by shard, as its commits say
	for id, c := range committed {
		if k, err := DecodeCheckpoint(c.Metadata, c.Offset); err == nil && c.Offset >= 0 {
			raise(written, p.Shard(id), k.Written().Through)
			raise(skipped, p.Shard(id), k.Skipped)
		}
	}
	for i := range positions {
		pos, shard := &positions[i], p.Shard(positions[i].Partition)
		w := pos.Checkpoint.Written()
		_, hasCheckpoints := written[shard]
		switch {
		case !hasCheckpoints: // it continues after its sink, if that has results
			w = Written{Through: p.writtenThrough(o, pos.Partition), From: pos.End.High}
		case pos.commit == nil && closed[shard] <= skipped[shard]: // it may be of a resume whose first commit was split
			w = Written{Through: written[shard], From: pos.End.High}
		case pos.Incomplete != stream.None && closed[shard] > skipped[shard]: // it skips its open windows
			w.Through = closed[shard]
		case pos.Anew: // perhaps only the commits of the old topic know of these windows
			w.Through = written[shard]
		}
		pos.Checkpoint.Sections[SectionWritten] = w.Section()
	}
}
