package checkpoint

import (
	"encoding/binary"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file has what a second stage, which reads the results of another pipeline, needs of checkpoints: those of its first
// stage, and its own. sinkhistory.go has what the first stage stores for it.

// WithSameWindows returns the checkpoint of one window size in a commit. ok is false if there is none, or if it is of a
// version of the spec with other windows. Its committed-through time then does not tell a second stage which event time
// the next result has.
func (sizes Sizes) WithSameWindows(size int, c Committed) (_ Checkpoint, ok bool) {
	metadata, hasSize := sizes.metadataOf(size, c.decodable())
	stored, err := DecodeCheckpoint(metadata, c.Offset)
	window := aspectOf(specfields.HashWindow)
	return stored, hasSize && err == nil && stored.Fingerprint[window] == sizes[size].Fingerprint[window]
}

// NamesSameTopics reports whether a checkpoint was made by a version of the spec whose sources name the same topics.
func (c *Checkpoint) NamesSameTopics(s Settings) bool {
	return c.Settings.topicsHash() == s.topicsHash()
}

// TopicsMark returns a hash of a set of topics, whatever their order. It is 0 only for the empty set.
func TopicsMark(topics []string) uint32 {
	if len(topics) == 0 {
		return 0
	}
	names := strings.Join(slices.Sorted(slices.Values(topics)), " ")
	return max(1, crc32.ChecksumIEEE([]byte(names)))
}

// FirstResult returns the content of a checkpoint's SectionInput, or None. That is the event time from which on the first
// result in a partition of a second stage shows its input to be complete. It is kept until the windows that begin earlier
// are final.
func (c *Checkpoint) FirstResult() int64 {
	eventTime, n := binary.Varint([]byte(c.Sections[SectionInput]))
	if n <= 0 {
		return stream.None
	}
	return eventTime
}

// InputSection returns the SectionInput with the given FirstResult.
func InputSection(firstResult int64) string {
	if firstResult == stream.None {
		return ""
	}
	return string(binary.AppendVarint(nil, firstResult))
}
