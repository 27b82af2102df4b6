package checkpoint

import (
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file asks the log where the records of a time begin. A broker can only search Kafka's timestamps. The event time
// of a record, which decides its windows, is either that timestamp or the value of a field. All times are in
// nanoseconds.
//
// Log.AtTime gives the first offset with a timestamp at or after a time, or the end of the log if no record is that
// late.

// hasTimeField reports whether a field holds the event time of a partition's records.
func (r Rules) hasTimeField(p stream.Partition) bool { return r.Timed(p.Topic) }

// clocksDiffer is how far apart the clocks of producers and workers may be and still count as correct.
const clocksDiffer = int64(5e9)

// millisecond is the resolution of Kafka's timestamps, and of the times in results.
const millisecond = int64(1e6)

// Ahead reports whether an event time comes from a producer whose clock is ahead. now is a clock time at which the
// record was already there.
func Ahead(eventTime, now int64) bool { return eventTime > now+clocksDiffer }

// latestClock returns the latest time that a correct clock can have shown when the bounds of a partition were read.
// End.Asked is our clock at that moment, or None, and Now is our clock when reading was prepared.
func (o Origin) latestClock(b Bounds) int64 { return max(o.Now, b.End.Asked) + clocksDiffer }

// startOffsets returns the first offset that the log of each partition still has.
func startOffsets(partitions []stream.Partition, bounds map[stream.Partition]Bounds) map[stream.Partition]int64 {
	offsets := make(map[stream.Partition]int64, len(partitions))
	for _, p := range partitions {
		offsets[p] = bounds[p].Start
	}
	return offsets
}

// clampToBounds moves an offset that a search has found into the bounds of its log. The search can find a record that
// was appended after the bounds were read, or one in the part of a compacted log that counts as gone.
func clampToBounds(offset int64, b Bounds) int64 { return max(min(offset, b.End.High), b.Start) }

// searchStart returns the offsets at which partitions begin for a first start at an event time. These are the first
// offsets with a timestamp at or after that time. If a field holds the event time, the broker does not know it, so the
// partition is read from the beginning of its log.
func (r Rules) searchStart(
	partitions []stream.Partition, eventTime int64, bounds map[stream.Partition]Bounds, log Log,
) (map[stream.Partition]int64, error) {
	found, err := log.AtTime(partitions, eventTime)
	if err != nil {
		return nil, err
	}
	offsets := map[stream.Partition]int64{}
	for _, p := range partitions {
		offsets[p] = clampToBounds(found[p].Offset, bounds[p])
		if r.hasTimeField(p) {
			offsets[p] = bounds[p].Start
		}
	}
	return offsets, nil
}

// searchEventTime returns, for each partition, an offset before which no record has an event time at or after the
// given one.
//
// If a field holds the event time, the search begins earlier, by max_future or by stream.UsualLead, whichever is more.
// It still misses records whose event time is further ahead of their timestamp than that. Callers that have a
// checkpoint find those through its Leads. These note only records that are more than UsualLead (5 s) ahead, which is
// why the search has to cover at least that.
func (r Rules) searchEventTime(
	partitions []stream.Partition, eventTime int64, bounds map[stream.Partition]Bounds, log Log,
) (map[stream.Partition]int64, error) {
	offsets := map[stream.Partition]int64{}
	// One request searches for one timestamp, so the partitions with and without a time field are asked separately.
	for _, withTimeField := range []bool{false, true} {
		var asked []stream.Partition
		for _, p := range partitions {
			if r.hasTimeField(p) == withTimeField {
				asked = append(asked, p)
			}
		}
		if len(asked) == 0 {
			continue
		}
		timestamp := eventTime
		if withTimeField {
			// The further millisecond allows for the rounding of timestamps.
			timestamp = stream.Minus(timestamp, stream.Plus(max(r.MaxFuture, stream.UsualLead), millisecond))
		}
		// Negative timestamps have special meanings in Kafka.
		found, err := log.AtTime(asked, max(timestamp, 0))
		if err != nil {
			return nil, err
		}
		for _, p := range asked {
			offsets[p] = clampToBounds(found[p].Offset, bounds[p])
		}
	}
	return offsets, nil
}
