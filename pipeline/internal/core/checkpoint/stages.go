package checkpoint

import "github.com/aggrun/aggrun/internal/specfields"

// WithSameWindows returns the checkpoint of one window size in a commit. ok is false if there is none, or if it is of a
// version of the spec with other windows. Its committed-through time then does not tell a second stage which event time
// the next result has.
func (sizes Sizes) WithSameWindows(size int, c Committed) (_ Checkpoint, ok bool) {
	metadata, hasSize := sizes.metadataOf(size, c.decodable())
	stored, err := DecodeCheckpoint(metadata, c.Offset)
	window := aspectOf(specfields.HashWindow)
	return stored, hasSize && err == nil && stored.Fingerprint[window] == sizes[size].Fingerprint[window]
}
