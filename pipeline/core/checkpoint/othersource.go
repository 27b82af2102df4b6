package checkpoint

import (
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file keeps a change of the event time in one source from harming the partitions of another.
//
// A commit has two kinds of hashes of the spec that made it. The Fingerprint has a single hash for the event time of
// all sources, so it cannot tell them apart. The Identity can, since each source has its own. Its frame is one hash of
// the source's event time, groups, series and windows.

// keepsTimes reports whether the records of a partition are known to have the same event times as under the version
// that committed the checkpoint k. Then what k says about these times still holds: the largest one, their usual delay,
// and where they are ahead of their timestamps.
//
// If the windows change together with the time of another source, the frame differs too. So the answer is no, and the
// partition learns these values again.
func (r Rules) keepsTimes(p stream.Partition, k *Checkpoint) bool {
	noSourceChangedTime := r.Fingerprint.effect(k.Fingerprint) < specfields.Times
	if noSourceChangedTime || r.changeFrom(p, k) < OtherFrame {
		return true
	}
	// For sessions and spans, changeFrom says OtherFrame after every change, so the frames are compared directly.
	_, sameFrame := r.moveOf(p.Topic, k)
	return sameFrame
}

// fingerprintFor returns the fingerprint of a partition's checkpoint k. If the partition keeps its event times, the
// result has this version's hash of the time, so that a change in another source does not show as a difference.
func (r Rules) fingerprintFor(p stream.Partition, k *Checkpoint) Fingerprint {
	f := k.Fingerprint
	if r.keepsTimes(p, k) {
		time := aspectOf(specfields.HashTime)
		f[time] = r.Fingerprint[time]
	}
	return f
}
