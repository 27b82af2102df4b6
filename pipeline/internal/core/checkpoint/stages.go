package checkpoint

import (
	"encoding/binary"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/internal/core/state"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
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
func NamesSameTopics(c *Checkpoint, s Settings) bool {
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

// StageInput is the content of SectionInput. It says what a second stage knows about the beginning of the results in one
// of its partitions. Both fields are event times in nanoseconds, or None.
type StageInput struct {
	// Vouched is where the first stage's windows began when --complete-from said that no earlier ones are missing.
	Vouched int64
	// FirstResult is the time from which on the first result in the partition shows the input to be complete. It is kept
	// until the windows that begin earlier are final.
	FirstResult int64
}

// Section returns the encoding of in, or "" if it says nothing.
func (in StageInput) Section() string {
	if in.Vouched == stream.None && in.FirstResult == stream.None {
		return ""
	}
	// None takes only one byte as the difference from itself.
	b := binary.AppendUvarint(nil, uint64(in.Vouched-stream.None))
	b = binary.AppendUvarint(b, uint64(in.FirstResult-stream.None))
	return string(b)
}

// StageInput returns the content of a checkpoint's SectionInput.
func (c *Checkpoint) StageInput() StageInput {
	r := state.NewReader([]byte(c.Sections[SectionInput]))
	var in StageInput
	in.Vouched = int64(r.Uint()) + stream.None
	in.FirstResult = int64(r.Uint()) + stream.None
	if r.Err() != nil {
		return StageInput{Vouched: stream.None, FirstResult: stream.None}
	}
	return in
}
