package checkpoint

import (
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file finds where the records of old windows begin, for a backfill or for a rollup that is added.
//
// A broker can only search Kafka's timestamps. If a field holds the event time, a record can be further ahead of its
// timestamp than the search allows for. The checkpoints of the live pipeline list such records as their Leads. A gap is
// the part of a partition's history that will not be read. Times are in nanoseconds.

// History is what the logs of a shard, the partitions that are aggregated together, have from an event time on.
type History struct {
	// First has the offset at which to begin reading each partition. No earlier record in the log has such a time.
	First map[stream.Partition]int64
	// IncompleteThrough says that the windows that end at or before it may lack records that are gone from
	// the logs. It is None if there is no such window.
	IncompleteThrough int64
}

// History finds the records of a shard's partitions whose event time is at or after fromTime.
//
// live has the checkpoints of the live pipeline, as far as there are any. If a field holds the event time, only they
// can say which records are ahead of their timestamps, and without them the entire log has to be read. completeFrom is
// --complete-from, as in an Origin.
func (r Rules) History(
	partitions []stream.Partition, fromTime int64, completeFrom *int64,
	live map[stream.Partition]Checkpoint, bounds map[stream.Partition]Bounds, log Log,
) (History, error) {
	firstOffsets, err := r.searchEventTime(partitions, fromTime, bounds, log)
	if err != nil {
		return History{First: firstOffsets}, err
	}
	gaps := make([]gap, len(partitions))
	for i, p := range partitions {
		k, hasCheckpoint := live[p]
		// A checkpoint is of no use if its version took the event time from another place.
		usable := hasCheckpoint && r.Fingerprint.effect(k.Fingerprint) < specfields.Times

		if r.hasTimeField(p) {
			logStart := bounds[p].Start
			// A Strict release kept no leads. A pipeline that has skipped windows after fromTime may not have read all
			// their records, and so cannot know their leads. Skipped is the end of the last skipped window, or None.
			knowsLeads := usable && !k.Strict && k.Skipped <= fromTime
			if knowsLeads {
				// The leads do not cover the records that the pipeline has yet to read, none of which is before Replay.
				// firstOffset is math.MaxInt64 if no lead reaches fromTime. A lead can be before the start of the log.
				earliest := min(firstOffsets[p], k.Leads.firstOffset(fromTime), k.Replay)
				firstOffsets[p] = max(earliest, logStart)
			} else {
				firstOffsets[p] = logStart
			}
		}

		// These windows may have results already, so replacesResults asks for a cautious estimate of what is gone.
		gaps[i] = gap{
			Partition:       p,
			endOffset:       firstOffsets[p],
			wantedTime:      fromTime,
			replacesResults: true,
			recreatedAt:     r.RecreatedEarlier[p.Topic],
			completeFrom:    completeFrom,
		}
		if usable {
			k.CommittedThrough = k.WritesAfter() // The windows of a lead-in may have lacked records from the start.
			// The committed offset is not known here, but the pipeline has read at least up to its replay offset.
			gaps[i].commit = &foundCommit{Checkpoint: k, offset: k.Replay}
		}
	}
	incompleteThrough, err := r.incompleteThrough(gaps, bounds, Origin{}, log)
	return History{First: firstOffsets, IncompleteThrough: incompleteThrough}, err
}
