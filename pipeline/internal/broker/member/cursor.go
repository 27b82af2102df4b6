package member

import (
	"fmt"

	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file notices records that are missing from a fetch without an error.

// cursor is an assignment as its reader knows it.
type cursor struct {
	assignmentNumber int64
	nextOffset       int64 // the offset to be read next
	began            bool  // its first records came
	recentShown      bool  // and its last ones (recent.go)
}

// advance moves a cursor behind some records. The error says that others before them may be missing.
func (r *reader) advance(id stream.Partition, l *cursor, f kgo.FetchPartition) error {
	if !l.began && l.beganElsewhere(f) {
		return r.fetchError(kgo.FetchError{Topic: id.Topic, Partition: id.ID, Err: kerr.OffsetOutOfRange})
	}
	from := l.nextOffset
	l.nextOffset, l.began = f.Records[len(f.Records)-1].Offset+1, true
	err := r.Cluster.CheckGaps(r.ctx, id, from, f.Records)
	if retry.Gone.Has(err) {
		// The next membership knows of the hole when it locates the partition. It stops, or skips the incomplete
		// windows under --accept-offsets. To stop here would leave that flag no way past the hole.
		return fmt.Errorf("topic %s, partition %d: compaction has removed records that were to be read next: joining again to find out which windows need them", id.Topic, id.ID)
	}
	return err
}

// beganElsewhere reports, by the first records, that reading did not begin where it should. If
// kgo did not know a partition yet when it was told to read it, it moves an offset that
// is not in the log to the log's beginning or end, without an error.
func (l *cursor) beganElsewhere(f kgo.FetchPartition) bool {
	first := f.Records[0].Offset
	return first < l.nextOffset || f.LogStartOffset > l.nextOffset && first >= f.LogStartOffset
}
