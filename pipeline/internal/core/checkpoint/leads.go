package checkpoint

import (
	"encoding/binary"
	"math"
	"slices"
)

// This file remembers where the records are that a broker cannot find by time. A broker looks up
// timestamps. If a field holds event time, that also finds the records of an event time, except those
// that lead their timestamps (stream.Leads). Most topics have none, and then nothing is kept.

// Lead is a part of a log with records that lead their timestamps.
type Lead struct {
	From    int64 // offset; the part ends where the next one begins
	Largest int64 // no leading record of the part has a later event time, ns
}

// Leads are the parts of a log, ascending in both fields.
type Leads []Lead

// maxLeads bounds Leads. With more, a changed spec would read less again, and commits would be larger.
const maxLeads = 16

// Add notes leading records from an offset on, and the largest of their event times. next is the
// first offset that open windows need.
func (l Leads) Add(from, largest, next int64) Leads {
	i := l.index(largest)
	if i == len(l) {
		l = append(l, Lead{From: from, Largest: largest})
	}
	for ; i >= 0 && l[i].From >= from; i-- { // a replay can find records that an earlier spec refused
		l[i].From = from
	}
	if len(l) <= maxLeads {
		return l
	}
	i = l.cheapest(next)
	l[i+1].From = l[i].From
	return slices.Delete(l, i, i+1)
}

// cheapest returns the part that is to be merged with the one after it. Searches start from the open
// windows, so the parts may grow with their distance from there.
func (l Leads) cheapest(next int64) (best int) {
	least := math.Inf(1)
	for i := range len(l) - 2 {
		from, to := l[i].From, l[i+2].From
		if cost := float64(to-from) / float64(1+max(next-to, from-next, 0)); cost < least {
			best, least = i, cost
		}
	}
	return best
}

// firstOffset returns an offset before which no leading record has an event time at or after t.
func (l Leads) firstOffset(t int64) int64 {
	if i := l.index(t); i < len(l) {
		return l[i].From
	}
	return math.MaxInt64
}

// index returns the first part that can have an event time at or after t.
func (l Leads) index(t int64) int {
	i := len(l)
	for i > 0 && l[i-1].Largest >= t {
		i--
	}
	return i
}

// leadWords is the number of 32-bit words of an encoded Lead.
const leadWords = 4

func (l Leads) appendWords(b []byte) []byte {
	for _, part := range l {
		b = binary.BigEndian.AppendUint64(b, uint64(part.From))
		b = binary.BigEndian.AppendUint64(b, uint64(part.Largest))
	}
	return b
}

// leads reads n parts.
func (r reader) leads(n int) (l Leads) {
	long := func() int64 { return int64(r.word())<<32 | int64(r.word()) }
	for range n {
		l = append(l, Lead{From: long(), Largest: long()})
	}
	return l
}
