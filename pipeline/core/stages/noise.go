package stages

import "github.com/aggrun/aggrun/pipeline/core/stream"

// This file recognizes a source partition of a first stage that gets nothing but noise: records that do not move its
// event time, such as tombstones or those from a broken device. Its commits are always a little behind its end, so it
// would never seem idle, and would stop the second stage for as long as the noise lasts.
//
// So the commits are compared with an earlier end instead of the present one:
//
//	clock      end   committed   what follows
//	12:00:00   100   98          the target is 100
//	12:00:05   110   104         all that had come by 12:00:00 was noise; the target is now 110
//	12:00:15   130   125         all that had come by 12:00:05 was noise; the target is now 130
//	12:00:20   140   133         all that had come by 12:00:15 was noise, which is longer than an idle of 10 s
//
// The count begins again whenever the partition's largest event time changes, or its commits stop reaching the targets.

const (
	// noiseLag is how far the commits of such a partition may be behind its end, in ns. A dead worker exceeds it,
	// but two of the longest commit intervals do not.
	noiseLag = int64(30e9)
	// unsetClockLag is how far behind another shard a producer's clock has to be to count as never set, in ns. Such
	// clocks show a year like 1970 or 2000. A smaller lag may belong to an import, which has to be waited for.
	unsetClockLag = int64(10 * 365 * 24 * 3600e9)
)

// noise follows one partition from View to View.
type noise struct {
	largestTime int64  // its largest event time, or None
	since       int64  // the clock time since which records have kept coming without changing that
	target      int64  // an earlier end of the partition, which the commits have to reach next
	targetAt    moment // when it had that end
	readAt      moment // when it had the last target that they have reached
}

// moment is a clock time, with how far the sources of the earlier stages had come by then.
type moment struct {
	now    int64
	newest Newest
}

// noiseKey identifies a source partition together with the input that its results go to.
type noiseKey struct {
	input
	id stream.Partition
}

// onlyNoise is called for a partition whose committed offset is not at its end. It reports whether the partition has
// had nothing but noise for the reader's idle, and up to when that is known. Its later records may be good ones.
func (r *reading) onlyNoise(key noiseKey, committed, largestTime int64) (readAt moment, ok bool) {
	present := moment{now: r.Now, newest: r.lastNewest}
	n := r.noises[key]
	switch {
	case n == nil || n.largestTime != largestTime || r.Now-n.readAt.now > noiseLag:
		n = &noise{largestTime: largestTime, since: r.Now, target: r.Ends[key.id], targetAt: present, readAt: present}
		r.noises[key] = n
	case committed >= n.target:
		n.readAt = n.targetAt
		n.target = r.Ends[key.id]
		n.targetAt = present
	}
	return n.readAt, n.readAt.now-n.since > key.reader.LeastIdle
}
