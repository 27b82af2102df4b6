package spans

import (
	"encoding/binary"
	"hash/crc32"
	"math"
	"slices"
	"sort"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file looks up spans, the windows that another topic declares. A span holds the event times from its start up to,
// but not including, its end. Times are in ns.
//
// Spans are sorted by their ends, because their results are written in that order. They may overlap, so their starts
// are in no order. A second list therefore has the earliest start from each index on, which tells a search when no
// later span can hold a time:
//
//	spans            [10, 20)  [25, 30)  [15, 40)  [45, 50)
//	earliestStarts   10        15        15        45

// Table holds spans in the order of their results.
type Table struct {
	spans []*stream.Span
	// earliestStarts[i] is the earliest start among spans[i:].
	earliestStarts []int64
}

// Len returns the number of spans.
func (t *Table) Len() int { return len(t.spans) }

// has reports whether the table has a span that is equal to s: with the same end, start and values of window.keep.
func (t *Table) has(s *stream.Span) bool {
	_, found := slices.BinarySearchFunc(t.spans, s, (*stream.Span).Compare)
	return found
}

// add inserts a span that the table does not have, and lowers the earliest starts before it where necessary.
func (t *Table) add(s *stream.Span) {
	i, _ := slices.BinarySearchFunc(t.spans, s, (*stream.Span).Compare)
	start := min(s.Start, t.earliestStartFrom(i))
	t.spans = slices.Insert(t.spans, i, s)
	t.earliestStarts = slices.Insert(t.earliestStarts, i, start)
	for j := i - 1; j >= 0 && t.earliestStarts[j] > start; j-- {
		t.earliestStarts[j] = start
	}
}

// forget drops the spans that end by a time.
func (t *Table) forget(through int64) {
	n := t.indexAfter(through)
	clear(t.spans[:n]) // the array stays in use, and must not keep these spans in memory
	t.spans = t.spans[n:]
	t.earliestStarts = t.earliestStarts[n:]
}

// indexAfter returns the index of the first span that ends after a time, or the number of spans if there is none.
func (t *Table) indexAfter(at int64) int {
	return sort.Search(len(t.spans), func(i int) bool { return t.spans[i].End > at })
}

// earliestStartFrom returns the earliest start among the spans from index i on, or MaxInt64 if there are none.
func (t *Table) earliestStartFrom(i int) int64 {
	if i == len(t.earliestStarts) {
		return math.MaxInt64
	}
	return t.earliestStarts[i]
}

// FirstStart returns the earliest start of the spans that end after a time, or MaxInt64 if there are none.
func (t *Table) FirstStart(after int64) int64 { return t.earliestStartFrom(t.indexAfter(after)) }

// Ending returns the spans that end in (from, to]. The result is a part of the table's own list.
func (t *Table) Ending(from, to int64) []*stream.Span {
	begin := t.indexAfter(from)
	end := max(begin, t.indexAfter(to)) // to may be before from
	return t.spans[begin:end]
}

// LastEnd returns the latest end of a span that is at or before a time, or None.
func (t *Table) LastEnd(at int64) int64 {
	if i := t.indexAfter(at); i > 0 {
		return t.spans[i-1].End
	}
	return stream.None
}

// Over appends the spans that hold the time at to dst. It also returns the stretch [first, last] around at in which no
// span begins or ends, so that the caller can place all rows with such times without asking again. With the spans at
// the top of this file, the time 22 gives the span [15, 40) and the stretch [20, 24].
func (t *Table) Over(dst []*stream.Span, at int64) (over []*stream.Span, first, last int64) {
	first = t.LastEnd(at)
	nextEdge := int64(math.MaxInt64) // the first start or end after at
	i := t.indexAfter(at)
	for ; t.earliestStartFrom(i) <= at; i++ {
		s := t.spans[i]
		if s.Start <= at {
			dst = append(dst, s)
			first = max(first, s.Start)
			nextEdge = min(nextEdge, s.End)
		} else {
			nextEdge = min(nextEdge, s.Start)
		}
	}
	// All remaining spans begin after at.
	nextEdge = min(nextEdge, t.earliestStartFrom(i))
	return dst, first, nextEdge - 1
}

// Gap returns the latest time, at or before at, that no open span reaches across. So the records before that time share
// no open span with those from that time on. A span is open if it ends after committedThrough. The engine may apply
// the earlier records ahead of those that wait, and each span still gets its records in offset order.
func (t *Table) Gap(at, committedThrough int64) int64 {
	for {
		start := t.FirstStart(max(at, committedThrough))
		if start >= at {
			return at
		}
		at = start // a span reaches across at, so try again at its start
	}
}

// Digest returns a checksum of the spans that end after committedThrough and begin before startBefore. It shows whether
// two readers of the topic know the same open spans there.
func (t *Table) Digest(committedThrough, startBefore int64) uint32 {
	var sum uint32
	var b []byte
	for i := t.indexAfter(committedThrough); t.earliestStartFrom(i) < startBefore; i++ {
		s := t.spans[i]
		if s.Start < startBefore {
			b = binary.AppendVarint(b[:0], s.Start)
			b = binary.AppendVarint(b, s.End)
			b = append(b, s.Key...) // its values of the fields that window.keep names
			sum = crc32.Update(sum, crc32.IEEETable, b)
		}
	}
	return sum
}
