package checkpoint

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file reads small samples of records, in order to estimate the event times of the records that will not be
// aggregated. There are two kinds of samples:
//
//   - The head of a log is its first records. It stands for the records that retention has removed.
//   - An unread sample is the last records before the offset where reading begins. It stands for all before it.
//
// If a field holds the event time, Kafka's timestamps may say nothing about it, so the sample is decoded. All times are
// in nanoseconds. A clock parameter is the latest time that a correct clock can show, and bounds every estimate.
//
// Bounds.Start is the oldest offset that a log still has, and End.Stable is its last stable offset. Bounds.Since is 0
// unless the log is compacted. A head spans headSize (64) offsets. From the times in a head, latestRemoved estimates
// the latest one before it. It ignores stragglers, allows for disorder up to its last argument, and gives None if the
// head has no usable time. None is less than every real time.

// Sampler is a Log that can read records.
type Sampler interface {
	// Sample reads a range of each partition. It decodes the records of those partitions for which decodes is true.
	Sample(ranges map[stream.Partition]Range, decodes func(stream.Partition) bool) (map[stream.Partition]Sample, error)
}

// Sample has the times of the committed records in a range, in offset order.
type Sample struct {
	Timestamps []int64 // Kafka's timestamps of the records
	EventTimes []int64 // the event times of the rows that can be used; nil if the records were not decoded
}

// Range is the offsets [From, To).
type Range struct{ From, To int64 }

// SampleSize is the number of offsets in a sample from the middle of a log.
const SampleSize = 16

// samples holds the samples that have been read so far. The window sizes of a pipeline share the map of heads.
type samples struct {
	heads  map[stream.Partition]Sample // the first records that the logs still have
	unread map[stream.Partition]Sample // the last records before the offsets where reading begins
}

// sampleHeads reads the heads of some logs into r.sampled.heads, unless they were read before. If the log cannot read
// records, the heads are empty.
func (r Rules) sampleHeads(partitions []stream.Partition, bounds map[stream.Partition]Bounds, log Log) error {
	ranges := map[stream.Partition]Range{}
	for _, p := range partitions {
		b := bounds[p]
		_, alreadyRead := r.sampled.heads[p]
		// For a compacted log, Bounds.Since already bounds the timestamps of the records that count as gone.
		boundsSuffice := b.Since != 0 && !r.hasTimeField(p)
		hasRecords := b.Start < b.End.Stable
		if !alreadyRead && !boundsSuffice && hasRecords {
			ranges[p] = Range{From: b.Start, To: min(b.Start+headSize, b.End.Stable)}
		}
	}
	found, err := r.readSamples(ranges, log)
	for p := range ranges {
		r.sampled.heads[p] = found[p]
	}
	return err
}

// readSamples reads a range of each partition. It returns nothing if the log cannot read records.
func (r Rules) readSamples(ranges map[stream.Partition]Range, log Log) (map[stream.Partition]Sample, error) {
	sampler, canRead := log.(Sampler)
	if !canRead || len(ranges) == 0 {
		return nil, nil
	}
	return sampler.Sample(ranges, r.hasTimeField)
}

// withHeads returns a copy of the rules that has a map for the heads of logs. If they have one already, it is shared.
func (r Rules) withHeads() Rules {
	if r.sampled.heads == nil {
		r.sampled.heads = map[stream.Partition]Sample{}
	}
	return r
}

// ReadHeads returns a copy of the rules that has read the heads which History needs for a backfill from an event time
// on. It takes one fetch for the partitions of all shards, while History would open a connection for each shard.
func (r Rules) ReadHeads(
	partitions []stream.Partition, fromTime int64, bounds map[stream.Partition]Bounds, log Log,
) (Rules, error) {
	r = r.withHeads()
	needed, err := r.needingHeads(partitions, fromTime, bounds, log)
	if err != nil {
		return r, err
	}
	err = r.sampleHeads(needed, bounds, log)
	return r, err
}

// needingHeads returns the partitions that have lost records, and in which the search for an event time ends within
// the head. Where the search ends later, it proves that the removed records are older, and no head is needed.
func (r Rules) needingHeads(
	partitions []stream.Partition, eventTime int64, bounds map[stream.Partition]Bounds, log Log,
) ([]stream.Partition, error) {
	hasAllRecords := func(p stream.Partition) bool { return bounds[p].Start == 0 }
	truncated := slices.DeleteFunc(slices.Clone(partitions), hasAllRecords)
	offsets, err := r.searchEventTime(truncated, eventTime, bounds, log)
	if err != nil {
		return nil, err
	}
	endsAfterHead := func(p stream.Partition) bool { return offsets[p] >= bounds[p].Start+headSize }
	return slices.DeleteFunc(truncated, endsAfterHead), nil
}

// sampleAhead reads the samples that Locate is likely to need, for all shards at once instead of shard by shard. Heads
// that it misses are read later. positions are those of the partitions with commits, and uncommitted lists the other
// partitions by shard. It stores the heads in r.sampled.heads, and returns the unread samples.
func (r Rules) sampleAhead(
	positions []Position, uncommitted map[string][]stream.Partition,
	bounds map[stream.Partition]Bounds, o Origin, log Log,
) (map[stream.Partition]Sample, error) {
	var heads []stream.Partition
	unread := map[stream.Partition]Range{}
	// beginsAt notes which sample a partition needs if it is read from an offset.
	beginsAt := func(p stream.Partition, offset int64) {
		b := bounds[p]
		if offset > b.Start {
			if r.hasTimeField(p) { // Otherwise a search by timestamp tells all about the unread records.
				unread[p] = Range{From: max(offset-SampleSize, b.Start), To: min(offset, b.End.Stable)}
			}
			return
		}
		mayHaveLostRecords := b.Start > 0 || r.sinkCanShowRecreation(p, o)
		if mayHaveLostRecords {
			heads = append(heads, p)
		}
	}

	for _, pos := range positions {
		ofOtherVersion := pos.Checkpoint.Fingerprint != r.Fingerprint
		switch {
		case pos.missesRecords: // Under --accept-offsets, it does without the records before Replay.
			beginsAt(pos.Partition, pos.Checkpoint.Replay)
		case ofOtherVersion && pos.replayWithoutSnapshot <= bounds[pos.Partition].Start:
			// The takeover may have to compute the open windows again, from the beginning of the log.
			beginsAt(pos.Partition, pos.replayWithoutSnapshot)
		}
	}

	var searched []stream.Partition // They begin where a search for the time of the start ends.
	for _, partitions := range uncommitted {
		for _, p := range partitions {
			// The spec's start applies only to the partitions that were present at the first start. Others begin with
			// their first record, and so do those whose event time the broker cannot search for.
			switch {
			case o.Present[p] && o.Start.Kind == spec.StartLatest:
				beginsAt(p, bounds[p].End.High)
			case !o.Present[p] || o.Start.Kind == spec.StartEarliest || r.hasTimeField(p):
				beginsAt(p, 0)
			default:
				searched = append(searched, p)
			}
		}
	}
	start, hasTime := startTime(o.Start, o.Now)
	if hasTime && len(searched) > 0 {
		slices.SortFunc(searched, stream.Partition.Compare)
		needed, err := r.needingHeads(searched, r.kind().firstNeeded(start), bounds, log)
		if err != nil {
			return nil, err
		}
		heads = append(heads, needed...)
	}

	if err := r.sampleHeads(heads, bounds, log); err != nil {
		return nil, err
	}
	return r.readSamples(unread, log)
}

// removedThrough estimates the largest event time of the records that a log has lost. It returns None if nothing is
// known. firstTimestamp stands in for the timestamps of the head if that could not be read, or if the log is compacted.
// It is what the broker says about the first offset that is left, or None.
//
// If a field holds the event time, a removed record may have been up to max_future ahead of its timestamp. A cautious
// estimate allows for all of that. Otherwise the estimate goes by the fast clocks that the head shows, as it has to for
// timestamps, so that a start does not skip the first max_future of every truncated log.
func (r Rules) removedThrough(p stream.Partition, b Bounds, firstTimestamp, clock int64, cautious bool) int64 {
	head := r.sampled.heads[p]
	isCompacted := b.Since != 0
	timestamp := firstTimestamp
	if !isCompacted && len(head.Timestamps) > 0 {
		timestamp = latestRemoved(head.Timestamps, clock, r.Grace)
	}

	// The head shows how fast the producers' clocks are only if it has enough event times, and none is in the future.
	showsClocks := !isCompacted && len(head.EventTimes) >= SampleSize && slices.Max(head.EventTimes) <= clock
	if !cautious && showsClocks {
		// Beside a fast clock, ordinary records seem to be behind. So up to max_future counts as disorder here.
		mostDisorder := max(r.Grace, r.MaxFuture)
		return max(timestamp, latestRemoved(head.EventTimes, clock, mostDisorder))
	}
	eventTime := latestRemoved(head.EventTimes, clock, r.Grace)
	return r.maxEventTime(p, max(timestamp, eventTime), clock)
}

// unreadThrough estimates the largest event time of the records before the offset where reading begins. timestamp is
// an upper bound of their timestamps, or None. If the unread sample has a later event time than that bound allows, the
// timestamps say nothing, and only the clock is a bound.
func (r Rules) unreadThrough(p stream.Partition, timestamp, clock int64) int64 {
	expected := r.maxEventTime(p, timestamp, clock)
	sampled := r.sampled.unread[p].EventTimes
	if len(sampled) > 0 && slices.Max(sampled) > expected {
		return clock
	}
	return expected
}

// maxEventTime returns the largest event time that is expected of a record with a timestamp, but no more than the
// clock. If a field holds the event time, that can be max_future after the timestamp. None stays None.
func (r Rules) maxEventTime(p stream.Partition, timestamp, clock int64) int64 {
	if r.hasTimeField(p) && timestamp != stream.None {
		return min(stream.Plus(min(timestamp, clock), r.MaxFuture), clock)
	}
	return min(timestamp, clock)
}
