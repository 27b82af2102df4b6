package checkpoint

import "github.com/aggrun/aggrun/pipeline/core/stream"

// This file defines what Locate learns from the brokers: the commits of the consumer group, and the logs of the source
// partitions. Times are in nanoseconds.

// Committed is what the group has committed for a partition.
type Committed struct {
	Offset   int64  // the offset of the next record to read, or -1 if the group has no commit
	Epoch    int32  // the leader epoch that was committed with the offset
	Metadata string // an encoded Checkpoint, unless another program made the commit
	// Topic identifies the topic that has the partition's name today, or is 0 if its id is not known. It is not part
	// of the commit. The checkpoint in Metadata says for which topic the commit was made.
	Topic TopicMark
}

// ofEarlierTopic reports whether the topic is known to have been recreated since the commit. Then the offset says
// nothing about the records that are there.
func (c Committed) ofEarlierTopic() bool {
	k, err := DecodeCheckpoint(c.Metadata, c.Offset)
	bothTopicsKnown := err == nil && k.Topic != 0 && c.Topic != 0
	return bothTopicsKnown && k.Topic != c.Topic
}

// decodable returns a commit whose metadata can be decoded even if a mirror has translated its offset.
//
// A checkpoint stores its replay offset as a distance back from the committed offset. Say that a commit at offset 940
// replays 40 records, and that a mirror translates the offset to 25 and copies the metadata as it is. The replay would
// begin at -15, so decoding fails, and the commit would pass for that of another program. The offset of a commit for
// another topic means nothing anyway, so it is moved far enough ahead. Other commits are returned as they are.
func (c Committed) decodable() Committed {
	const far = 1 << 60
	moved := c
	moved.Offset += far
	if c.Offset >= 0 && moved.ofEarlierTopic() {
		return moved
	}
	return c
}

// Bounds are the ends of a partition's log.
type Bounds struct {
	// Start is the oldest offset that the log still has. For a compacted log, it is the oldest at which a reader may
	// begin, and earlier records count as gone (compacted.go).
	Start int64
	End   stream.End

	// Margin is the number of offsets just before Start that compaction has not reached yet. It is 0 for other logs.
	Margin int64
	// Since is 0 unless compaction has set Start. Then it is a timestamp, and the records before Start have earlier
	// ones, apart from outliers.
	Since int64

	// Compaction has details for messages. It is set only if Since is not 0.
	Compaction Compaction
}

// Emptied reports whether retention or a deletion has removed all records that a log has had. A compacted log whose
// records are all too old to be trusted does not count.
func (b Bounds) Emptied() bool { return b.Start > 0 && b.Start >= b.End.High && b.Since == 0 }

// Log says where the records of source partitions are. It knows only Kafka's timestamps, and no event times.
type Log interface {
	// Bounds returns the ends of each partition's log.
	Bounds(partitions []stream.Partition) (map[stream.Partition]Bounds, error)
	// AtTime returns the first offset whose record has a timestamp at or after the given one, and the timestamp of that
	// record. If there is no such record, it returns the end of the log and None.
	AtTime(partitions []stream.Partition, timestamp int64) (map[stream.Partition]TimedOffset, error)
	// Newest returns the largest timestamp of each partition's records, or None if it has no records.
	Newest(partitions []stream.Partition) (map[stream.Partition]int64, error)
}

// TimedOffset is an offset and the timestamp of its record.
type TimedOffset struct{ Offset, Time int64 }
