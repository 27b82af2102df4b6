package checkpoint

import (
	"encoding/binary"
	"hash/crc32"
)

// ShardTopics says how many topics share the sink of a partition. Brokers remove the commits of a deleted topic, so
// only this tells a later start that open windows have lost its records. Only long windows of several topics store it.
type ShardTopics struct {
	Sink  uint32 // a hash of its name
	Count int
}

// TopicsSection returns the content of SectionTopics.
func TopicsSection(sink string, topics int) string {
	if topics < 2 {
		return ""
	}
	return string(binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE([]byte(sink))), uint32(topics)))
}

// ShardTopics returns what a checkpoint says about the topics of its shard. It is zero if it says nothing.
func (c *Checkpoint) ShardTopics() ShardTopics {
	b := []byte(c.Sections[SectionTopics])
	if len(b) < 2*wordSize {
		return ShardTopics{}
	}
	return ShardTopics{binary.BigEndian.Uint32(b), int(binary.BigEndian.Uint32(b[wordSize:]))}
}
