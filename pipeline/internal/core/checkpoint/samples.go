package checkpoint

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file estimates the event times of records that are not read: those that retention has removed,
// and those before the offset where a partition begins. If a field holds event time, timestamps may
// say nothing about it, so the records next to the gap are decoded.

// Sampler is a Log that can decode records.
type Sampler interface {
	// EventTimes returns the event times of the usable records in a range of each partition, in offset order.
	EventTimes(ranges map[stream.Partition]Range) (map[stream.Partition][]int64, error)
}

// Range is the offsets [From, To).
type Range struct{ From, To int64 }

// SampleSize is the number of offsets in a sample.
const SampleSize = 16

// samples are event times by partition.
type samples struct {
	oldest map[stream.Partition][]int64 // of the first records that retention has left
	unread map[stream.Partition][]int64 // of the last records before the offset where reading begins
}

// sample decodes the records next to the gaps of all partitions at once.
func (p Rules) sample(positions []Position, fresh map[string][]stream.Partition, bounds map[stream.Partition]Bounds, o Origin, log Log) (s samples, err error) {
	sampler, ok := log.(Sampler)
	if !ok {
		return s, nil
	}
	oldest, unread := map[stream.Partition]Range{}, map[stream.Partition]Range{}
	begins := func(id stream.Partition, at int64) {
		switch b := bounds[id]; {
		case !p.timed(id):
		case at > b.Start:
			unread[id] = Range{max(at-SampleSize, b.Start), min(at, b.End.Stable)}
		case b.Start > 0:
			oldest[id] = Range{b.Start, min(b.Start+SampleSize, b.End.Stable)}
		}
	}
	for _, pos := range positions {
		if pos.cut {
			begins(pos.Partition, pos.Checkpoint.Replay)
		}
	}
	for _, ids := range fresh {
		for _, id := range ids {
			if begins(id, 0); o.Present[id] && o.Start.Kind == spec.StartLatest {
				begins(id, bounds[id].End.High)
			}
		}
	}
	if s.oldest, err = sampler.EventTimes(oldest); err != nil {
		return s, err
	}
	s.unread, err = sampler.EventTimes(unread)
	return s, err
}

// removedThrough estimates the largest event time of the records that retention has removed. stamp is
// the timestamp of the first record that is left, or None. One that is ahead of the clock says nothing.
func (p Rules) removedThrough(id stream.Partition, stamp, clock int64) int64 {
	times := p.sampled.oldest[id]
	switch {
	case len(times) == 0:
	case stamp > clock:
		stamp = times[0]
	default:
		stamp = max(stamp, times[0])
	}
	return p.maxEventTime(id, stamp, clock)
}

// unreadThrough estimates the largest event time of the records before the offset where reading begins.
// stamp bounds their timestamps, or is None. If the sample exceeds that, only the clock is a bound.
func (p Rules) unreadThrough(id stream.Partition, stamp, clock int64) int64 {
	most := p.maxEventTime(id, stamp, clock)
	if times := p.sampled.unread[id]; len(times) > 0 && slices.Max(times) > most {
		return clock
	}
	return most
}

// maxEventTime is the largest event time that is expected of a record with a timestamp, up to the
// clock. It is None if the timestamp is.
func (p Rules) maxEventTime(id stream.Partition, stamp, clock int64) int64 {
	if p.timed(id) && stamp != stream.None {
		return min(min(stamp, clock)+p.MaxFuture, clock)
	}
	return min(stamp, clock)
}
