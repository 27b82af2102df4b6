package member

import (
	"context"
	"fmt"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file notices records that are missing from a fetch although the fetch has no error. That happens if kgo has
// begun to read at another offset than it was told, or if compaction has removed records. Without these checks, windows
// would silently lack those records.

// cursor is where a reader, the goroutine that fetches and decodes a partition, stands in that partition. Only the
// reader's goroutine uses it. The partition gets a new cursor each time it is assigned, or the worker moves it.
type cursor struct {
	assignmentNumber int64 // goes with each batch, so that the worker can drop those of an earlier cursor
	nextOffset       int64 // the offset after the last record that came, or at first the offset to begin at
	began            bool  // some records have come
	recentShown      bool  // the records at the partition's end have been shown to its topic's check (recent.go)
	paused           bool  // the worker wants no records for now

	// The following fields let the partition rest if its broker cannot read it (rest.go).

	rests    bool             // the partition is not fetched for a moment
	failures int              // how many fetches in a row have failed
	failedAt time.Time        // when the last one did
	problem  *finding.Finding // what has been reported about them, or nil

	// The following fields let the partition wait for a writer schema (schemawait.go).

	ctx         context.Context // is given to the decoder
	lookup      *lookup         // the latest one that the record at hand has needed, or nil
	lacksAnswer bool            // the decoder has not got the answer of lookup, so its current batch is unusable
	withheld    bool            // the partition is not fetched until lookup has ended
}

// placeCursor gives the partition of a change a new cursor, at the change's offset. If the partition is waiting for a
// schema, it goes on waiting, even if it moves back to records that could be decoded. Otherwise each span, for which
// it is read again, would begin another wait.
func (r *reader) placeCursor(c change) {
	cur := &cursor{assignmentNumber: c.assignmentNumber, nextOffset: c.offset}
	cur.ctx = r.decodingContext(cur)
	if old := r.cursors[c.id]; old != nil && old.withheld {
		cur.withheld = true
		cur.lookup = old.lookup
	}
	r.cursors[c.id] = cur
}

// advance moves a cursor past the records of a fetch, which has at least one. It returns an error if records before or
// between them may be missing.
func (r *reader) advance(id stream.Partition, cur *cursor, f kgo.FetchPartition) error {
	if !cur.began && cur.beganElsewhere(f) {
		// This is the error that the broker would have returned if kgo had fetched from our offset. fetchError makes
		// it stop the pipeline, unless the topic was deleted or recreated.
		return r.fetchError(kgo.FetchError{Topic: id.Topic, Partition: id.ID, Err: kerr.OffsetOutOfRange})
	}
	expectedOffset := cur.nextOffset
	cur.nextOffset = f.Records[len(f.Records)-1].Offset + 1
	cur.began = true
	r.noteRecovery(cur)

	// Aborted transactions leave gaps in the offsets too, and CheckGaps tells those from the holes of compaction. For a
	// hole, it returns an error of the kind retry.Gone, and notes the hole for later memberships.
	err := r.Cluster.CheckGaps(r.ctx, id, expectedOffset, f.Records)
	if retry.Gone.Has(err) {
		// CheckGaps would stop the pipeline, but we only end the membership. The next one knows of the hole when it
		// finds the partition's position. It then stops, or skips the incomplete windows under --accept-offsets. If we
		// stopped here, that flag could never get past the hole.
		return fmt.Errorf("topic %s, partition %d: compaction has removed records that were to be read next. If open "+
			"windows need them, the pipeline will stop, or skip these windows under --accept-offsets. To prevent this, "+
			"raise min.compaction.lag.ms", id.Topic, id.ID)
	}
	return err
}

// beganElsewhere reports whether the first records of a cursor show that reading did not begin at its offset. If kgo
// had no metadata for a partition when it was told to read it, it silently moves an offset that is not in the log to
// the log's start or end.
//
// A later first record proves nothing by itself, since aborted records leave gaps. For example, with a cursor at offset
// 5 and a first record at 9, all is well if the log starts at 0, but kgo has moved the offset if the log starts at 9.
func (cur *cursor) beganElsewhere(f kgo.FetchPartition) bool {
	firstOffset := f.Records[0].Offset
	movedToEnd := firstOffset < cur.nextOffset // Our offset was beyond the end of the log.
	// If the first record is before the log's start, retention has removed it only after the broker had read it for us.
	movedToStart := f.LogStartOffset > cur.nextOffset && firstOffset >= f.LogStartOffset
	return movedToEnd || movedToStart
}
