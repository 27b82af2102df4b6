package checkpoint

import (
	"encoding/binary"
	"hash/crc32"
)

// This file stores how many topics a shard has. A shard is the set of partitions that are aggregated together, and it
// has several topics if these share a sink. Brokers remove the commits of a deleted topic, so only this number tells a
// later start that open windows have lost the records of one. Only pipelines with long windows store it.

// ShardTopics is the content of SectionTopics, in which each field is a 32-bit word.
type ShardTopics struct {
	Sink  uint32 // a hash of the name of the shard's sink
	Count int    // the number of topics that share the sink
}

// TopicsSection returns the content of SectionTopics for a shard with a number of topics. It is "" for a single topic,
// which would leave no commit behind if it were deleted.
func TopicsSection(sink string, topics int) string {
	if topics < 2 {
		return ""
	}
	b := binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE([]byte(sink)))
	b = binary.BigEndian.AppendUint32(b, uint32(topics))
	return string(b)
}

// ShardTopics returns what a checkpoint says about the topics of its shard. It is zero if it says nothing.
func (c *Checkpoint) ShardTopics() ShardTopics {
	b := []byte(c.Sections[SectionTopics])
	if len(b) < 2*wordSize {
		return ShardTopics{}
	}
	return ShardTopics{
		Sink:  binary.BigEndian.Uint32(b),
		Count: int(binary.BigEndian.Uint32(b[wordSize:])),
	}
}
