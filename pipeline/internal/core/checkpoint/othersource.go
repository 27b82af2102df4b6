package checkpoint

import (
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file keeps a change in one source from harming the partitions of another. The fingerprint has a single
// hash for the event time of all sources, so it cannot tell them apart. The Identity can, since each source has its
// own.

// keepsTimes reports whether the records of a partition are known to have the same event times as under the version
// that made its commit. Then its largest event time, its usual delay and its leads still hold.
//
// An Identity has one hash for event time, groups and windows. So if the windows change together with the time of
// another source, the answer is no, and the partition learns these values again.
func (p Rules) keepsTimes(id stream.Partition, k *Checkpoint) bool {
	if p.Fingerprint.effect(k.Fingerprint) < specfields.Times || p.changeFrom(id, k) < OtherFrame {
		return true
	}
	// For sessions and spans, changeFrom says OtherFrame after every change.
	_, sameFrame := p.moveOf(id.Topic, k)
	return sameFrame
}

// fingerprintFor returns the fingerprint of a partition's commit, without a change of time in other sources.
func (p Rules) fingerprintFor(id stream.Partition, k *Checkpoint) Fingerprint {
	f := k.Fingerprint
	if p.keepsTimes(id, k) {
		time := aspectOf(specfields.HashTime)
		f[time] = p.Fingerprint[time]
	}
	return f
}
