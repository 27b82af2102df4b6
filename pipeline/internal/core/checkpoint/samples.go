package checkpoint

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file reads a few records next to those that will not be read, in order to estimate the event times of these.
// They are the records that retention has removed, and those before the offset where a partition begins. If a field
// holds the event time, timestamps may say nothing about it, so the sample is decoded.

// Sampler is a Log that can read records.
type Sampler interface {
	// Sample reads a range of each partition. It decodes the records of those partitions for which decodes is true.
	Sample(ranges map[stream.Partition]Range, decodes func(stream.Partition) bool) (map[stream.Partition]Sample, error)
}

// Sample has the times of the committed records in a range, in offset order, in nanoseconds.
type Sample struct {
	Timestamps []int64
	EventTimes []int64 // of the rows that can be used; nil if the records were not decoded
}

// Range is the offsets [From, To).
type Range struct{ From, To int64 }

// SampleSize is the number of offsets in a sample from the middle of a log.
const SampleSize = 16

// samples are what has been read so far. The window sizes of a pipeline share heads.
type samples struct {
	heads  map[stream.Partition]Sample // the first records that logs still have
	unread map[stream.Partition]Sample // the last records before the offset where reading begins
}

// sampleHeads reads the heads of some logs, unless they were read before or the log cannot read records.
func (p Rules) sampleHeads(ids []stream.Partition, bounds map[stream.Partition]Bounds, log Log) error {
	ranges := map[stream.Partition]Range{}
	for _, id := range ids {
		b := bounds[id]
		_, known := p.sampled.heads[id]
		needsNone := b.Since != 0 && !p.hasTimeField(id) // Bounds.Since says what the head would
		if !known && !needsNone && b.Start < b.End.Stable {
			ranges[id] = Range{b.Start, min(b.Start+headSize, b.End.Stable)}
		}
	}
	found, err := p.readSamples(ranges, log)
	for id := range ranges {
		p.sampled.heads[id] = found[id]
	}
	return err
}

func (p Rules) readSamples(ranges map[stream.Partition]Range, log Log) (map[stream.Partition]Sample, error) {
	sampler, canRead := log.(Sampler)
	if !canRead || len(ranges) == 0 {
		return nil, nil
	}
	return sampler.Sample(ranges, p.hasTimeField)
}

// withHeads returns rules that have a place for the heads of logs.
func (p Rules) withHeads() Rules {
	if p.sampled.heads == nil {
		p.sampled.heads = map[stream.Partition]Sample{}
	}
	return p
}

// ReadHeads returns rules that have read the heads which History needs for an event time. It takes one fetch for the
// partitions of all shards, while History would open a connection for each shard.
func (p Rules) ReadHeads(ids []stream.Partition, from int64, bounds map[stream.Partition]Bounds, log Log) (Rules, error) {
	p = p.withHeads()
	needed, err := p.needingHeads(ids, from, bounds, log)
	if err != nil {
		return p, err
	}
	return p, p.sampleHeads(needed, bounds, log)
}

// needingHeads returns the partitions that have lost records, and in which a search for an event time ends in the head.
func (p Rules) needingHeads(ids []stream.Partition, t int64, bounds map[stream.Partition]Bounds, log Log) ([]stream.Partition, error) {
	truncated := slices.DeleteFunc(slices.Clone(ids), func(id stream.Partition) bool { return bounds[id].Start == 0 })
	at, err := p.searchEventTime(truncated, t, bounds, log)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(truncated, func(id stream.Partition) bool { return at[id] >= bounds[id].Start+headSize }), nil
}

// sampleAhead reads the samples that locating some partitions is likely to need, with one fetch for all shards.
// Heads that it misses are read later, shard by shard. It returns the samples of unread records.
func (p Rules) sampleAhead(positions []Position, fresh map[string][]stream.Partition, bounds map[stream.Partition]Bounds, o Origin, log Log) (map[stream.Partition]Sample, error) {
	var heads []stream.Partition
	unread := map[stream.Partition]Range{}
	beginsAt := func(id stream.Partition, at int64) {
		b := bounds[id]
		switch {
		case at > b.Start && p.hasTimeField(id):
			unread[id] = Range{max(at-SampleSize, b.Start), min(at, b.End.Stable)}
		case at <= b.Start && (b.Start > 0 || p.sinkCanShowRecreation(id, o)):
			heads = append(heads, id)
		}
	}
	for _, pos := range positions {
		changed := pos.Checkpoint.Fingerprint != p.Fingerprint
		switch {
		case pos.missesRecords:
			beginsAt(pos.Partition, pos.Checkpoint.Replay)
		case changed && pos.replayWithoutSnapshot <= bounds[pos.Partition].Start:
			beginsAt(pos.Partition, pos.replayWithoutSnapshot)
		}
	}
	var searched []stream.Partition // they begin where a search for the time of the start ends
	for _, ids := range fresh {
		for _, id := range ids {
			switch {
			case o.Present[id] && o.Start.Kind == spec.StartLatest:
				beginsAt(id, bounds[id].End.High)
			case !o.Present[id] || o.Start.Kind == spec.StartEarliest || p.hasTimeField(id):
				beginsAt(id, 0)
			default:
				searched = append(searched, id)
			}
		}
	}
	if t, hasTime := startTime(o.Start, o.Now); hasTime && len(searched) > 0 {
		slices.SortFunc(searched, stream.Partition.Compare)
		near, err := p.needingHeads(searched, p.kind().firstNeeded(t), bounds, log)
		if err != nil {
			return nil, err
		}
		heads = append(heads, near...)
	}
	if err := p.sampleHeads(heads, bounds, log); err != nil {
		return nil, err
	}
	return p.readSamples(unread, log)
}

// removedThrough estimates the largest event time of the records that a log has lost. firstTimestamp is what the
// broker says of the first offset that is left, or None. It stands in for a head that could not be read. The result
// is None if nothing is known.
//
// If a field holds the event time, a removed record may have been up to max_future ahead of its timestamp. A cautious
// estimate allows for all of that. Otherwise it goes by the fast clocks that the head shows, as it has to for
// timestamps, so that a start does not skip the first max_future of every truncated log.
func (p Rules) removedThrough(id stream.Partition, b Bounds, firstTimestamp, clock int64, cautious bool) int64 {
	head := p.sampled.heads[id]
	timestamp := firstTimestamp
	if b.Since == 0 && len(head.Timestamps) > 0 {
		timestamp = latestRemoved(head.Timestamps, clock, p.Grace)
	}
	showsClocks := b.Since == 0 && len(head.EventTimes) >= SampleSize && slices.Max(head.EventTimes) <= clock
	if !cautious && showsClocks {
		return max(timestamp, latestRemoved(head.EventTimes, clock, max(p.Grace, p.MaxFuture)))
	}
	eventTime := latestRemoved(head.EventTimes, clock, p.Grace)
	return p.maxEventTime(id, max(timestamp, eventTime), clock)
}

// unreadThrough estimates the largest event time of the records before the offset where reading begins.
// stamp bounds their timestamps, or is None. If the sample exceeds that, only the clock is a bound.
func (p Rules) unreadThrough(id stream.Partition, stamp, clock int64) int64 {
	most := p.maxEventTime(id, stamp, clock)
	if times := p.sampled.unread[id].EventTimes; len(times) > 0 && slices.Max(times) > most {
		return clock
	}
	return most
}

// maxEventTime is the largest event time that is expected of a record with a timestamp, up to the
// clock. It is None if the timestamp is.
func (p Rules) maxEventTime(id stream.Partition, stamp, clock int64) int64 {
	if p.hasTimeField(id) && stamp != stream.None {
		return min(min(stamp, clock)+p.MaxFuture, clock)
	}
	return min(stamp, clock)
}
