package checkpoint

import (
	"encoding/binary"

	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file tells late records from those that are merely read again.
//
// Say that a group has lost its offsets, its sink has the hours up to 14:00, and a partition ends at offset 900. The
// pipeline resumes by skipping all records of these hours, since most of them have been counted before. But a record
// of 13:30 that arrives at offset 950 is in no result. It is late, and has to be reported like any other late record.
// So the checkpoint stores Written{Through: 14:00, From: 900}.
//
// A shard is the set of partitions that are aggregated together. The windows that end by its committed-through time
// (Checkpoint.CommittedThrough) are final, and records of those that end by its skipped-through time (Checkpoint.Skipped) are
// skipped. Times are in nanoseconds, and None is less than every real time.

// Written is the content of SectionWritten. It says which of the windows that a partition skips are in the sink.
type Written struct {
	Through int64 // the end of the last window that was written before the skip, or None if there is none
	From    int64 // the first offset that had not arrived when the partition began to skip these windows
}

// IsLate reports whether the record at an offset has missed a written window, although its partition skips that window.
func (w Written) IsLate(offset, windowEnd int64) bool {
	return windowEnd <= w.Through && offset >= w.From
}

// Section returns the encoding of w, or "" if it has no windows.
func (w Written) Section() string {
	if w.Through == stream.None {
		return ""
	}
	b := binary.AppendVarint(nil, w.Through)
	b = binary.AppendVarint(b, w.From)
	return string(b)
}

// Written returns the content of a checkpoint's SectionWritten. Without that section, Through is None and From is 0.
func (c *Checkpoint) Written() Written {
	none := Written{Through: stream.None}
	if c.Sections[SectionWritten] == "" {
		return none
	}
	r := state.NewReader([]byte(c.Sections[SectionWritten]))
	var w Written
	w.Through = r.Int()
	w.From = r.Int()
	if r.Err() != nil {
		return none
	}
	return w
}

// locateWritten sets SectionWritten in the checkpoint of each position. The positions must have their End already.
// committedThrough has an entry for each shard with commits, as it was before Locate skipped any window.
//
// The offsets of a large shard take several transactions, so after a crash only some partitions may have a commit.
func (r Rules) locateWritten(
	positions []Position, committed map[stream.Partition]Committed, committedThrough map[string]int64, o Origin,
) {
	// These have the latest times in the commits of each shard, and no entry if aggrun has made none.
	writtenThrough := map[string]int64{}
	skippedThrough := map[string]int64{}
	for p, c := range committed {
		k, err := DecodeCheckpoint(c.Metadata, c.Offset)
		if err == nil && c.Offset >= 0 {
			raiseTime(writtenThrough, r.Shard(p), k.Written().Through)
			raiseTime(skippedThrough, r.Shard(p), k.Skipped)
		}
	}

	for i := range positions {
		pos := &positions[i]
		shard := r.Shard(pos.Partition)
		_, shardHasCheckpoints := writtenThrough[shard]
		closedSinceSkip := committedThrough[shard] > skippedThrough[shard]
		// Incomplete is set if Locate skips windows that may lack records, for example because of retention.
		skipsOpenWindows := pos.Incomplete != stream.None

		// Only the first two cases can be a resume from the sink, and set From to the high watermark. The others keep
		// it. Without a section it is 0, so that all records of the written windows are late, as those of a recreated
		// topic are.
		w := pos.Checkpoint.Written()
		switch {
		case !shardHasCheckpoints:
			// The shard continues after the last result in its sink, if there is one.
			w = Written{Through: r.writtenThrough(o, pos.Partition), From: pos.End.High}
		case pos.commit == nil && !closedSinceSkip:
			// The partition has no checkpoint, and its shard has only just begun. It may belong to a resume from the
			// sink whose first commit was split, so the records that it has now may have been counted too.
			w = Written{Through: writtenThrough[shard], From: pos.End.High}
		case skipsOpenWindows && closedSinceSkip:
			// Its skipped-through time moves past the windows that the shard has written, but their records stay late.
			w.Through = committedThrough[shard]
		case pos.Anew:
			// The topic was recreated, and perhaps only the commits of the old one know of these windows.
			w.Through = writtenThrough[shard]
		}
		pos.Checkpoint.Sections[SectionWritten] = w.Section()
	}
}
