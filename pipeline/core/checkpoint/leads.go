package checkpoint

import (
	"encoding/binary"
	"math"
	"slices"
)

// This file remembers where the records are that a broker cannot find by their event time. A broker searches
// timestamps. If a field holds the event time, such a search still finds most records, but not those that lead their
// timestamps: their event time is more than 5 s after their timestamp, or they have no timestamp (stream.Leads). A new
// version of the spec has to find them when it computes the open windows again. Most topics have no such records, and
// then nothing is stored.
//
// For example, three records lead their timestamps:
//
//	offset        100     250     400
//	event time    12:10   12:05   12:30
//
// They give the leads {From: 100, Largest: 12:10} and {From: 400, Largest: 12:30}. The record at offset 250 needs no
// entry, because whoever wants its event time has to begin at offset 100 anyway. A reader that needs all event times
// from 12:08 on begins at offset 100 at the latest, and one that needs those from 12:20 on at offset 400. From 12:31 on,
// the leads ask for nothing.
//
// If there are too many entries, two neighbors are merged. These two would become {From: 100, Largest: 12:30}, so the
// second reader would begin at offset 100 too. Merging only ever makes a reader begin earlier, and never loses a record.

// Lead is a part of a log that has records which lead their timestamps.
type Lead struct {
	From    int64 // the offset where the part begins; it ends where the next one begins
	Largest int64 // no leading record of the part has a later event time, in nanoseconds
}

// Leads are the parts of a log, in ascending order of both fields.
type Leads []Lead

// maxLeads limits the length of Leads. With more, a changed spec would read less again, but commits would be larger.
const maxLeads = 16

// Add notes leading records, of which the first is at fromOffset and the latest has the event time largestTime. It
// returns the new leads, and may change l. replayOffset is the first offset that the open windows need, and only
// decides which parts are merged if there are too many.
func (l Leads) Add(fromOffset, largestTime, replayOffset int64) Leads {
	i := l.index(largestTime)
	if i == len(l) {
		l = append(l, Lead{From: fromOffset, Largest: largestTime})
	}
	// Records usually come in offset order, and then this loop changes nothing. But a replay can find leading records
	// that an earlier spec has refused. The parts up to their time must then begin no later than they do.
	for ; i >= 0 && l[i].From >= fromOffset; i-- {
		l[i].From = fromOffset
	}
	if len(l) <= maxLeads {
		return l
	}
	merged := l.cheapest(replayOffset)
	l[merged+1].From = l[merged].From
	return slices.Delete(l, merged, merged+1)
}

// cheapest returns the index of the part that is best merged with the one after it. Searches are for the open windows,
// which begin at replayOffset, so precision matters most near there. The cost of a merge is the length of the merged
// part, divided by its distance from replayOffset. The last part has no known end, so it is never merged.
func (l Leads) cheapest(replayOffset int64) int {
	best := 0
	leastCost := math.Inf(1)
	for i := range len(l) - 2 {
		from := l[i].From
		to := l[i+2].From
		// The distance is 0 if the merged part holds replayOffset.
		distance := max(replayOffset-to, from-replayOffset, 0)
		cost := float64(to-from) / float64(1+distance)
		if cost < leastCost {
			best = i
			leastCost = cost
		}
	}
	return best
}

// firstOffset returns an offset before which no leading record has an event time at or after the given one. It returns
// math.MaxInt64 if there is no such record at all.
func (l Leads) firstOffset(eventTime int64) int64 {
	i := l.index(eventTime)
	if i == len(l) {
		return math.MaxInt64
	}
	return l[i].From
}

// index returns the index of the first part that can have an event time at or after the given one, or len(l).
func (l Leads) index(eventTime int64) int {
	i := len(l)
	for i > 0 && l[i-1].Largest >= eventTime {
		i--
	}
	return i
}

// leadWords is the number of 32-bit words in an encoded Lead.
const leadWords = 4

// appendWords appends the stored form of the leads, without their number.
func (l Leads) appendWords(b []byte) []byte {
	for _, part := range l {
		b = binary.BigEndian.AppendUint64(b, uint64(part.From))
		b = binary.BigEndian.AppendUint64(b, uint64(part.Largest))
	}
	return b
}

// leads reads n leads that appendWords has written.
func (r reader) leads(n int) Leads {
	var l Leads
	for range n {
		var part Lead
		part.From = r.twoWords()
		part.Largest = r.twoWords()
		l = append(l, part)
	}
	return l
}

// twoWords reads a 64-bit integer, the high word first.
func (r reader) twoWords() int64 {
	high := r.word()
	low := r.word()
	return int64(high)<<32 | int64(low)
}
