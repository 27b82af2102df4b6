package spans

import (
	"encoding/binary"
	"hash/crc32"
	"math"
	"slices"
	"sort"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// Table has spans in the order of their results.
type Table struct {
	spans          []*stream.Span
	earliestStarts []int64 // first[i] is the earliest start of all[i:]
}

// Len is the number of spans.
func (t *Table) Len() int { return len(t.spans) }

func (t *Table) has(s *stream.Span) bool {
	_, found := slices.BinarySearchFunc(t.spans, s, (*stream.Span).Compare)
	return found
}

func (t *Table) add(s *stream.Span) {
	i, _ := slices.BinarySearchFunc(t.spans, s, (*stream.Span).Compare)
	start := min(s.Start, t.earliestStartFrom(i))
	t.spans, t.earliestStarts = slices.Insert(t.spans, i, s), slices.Insert(t.earliestStarts, i, start)
	for i--; i >= 0 && t.earliestStarts[i] > start; i-- {
		t.earliestStarts[i] = start
	}
}

func (t *Table) forget(through int64) {
	n := t.indexAfter(through)
	clear(t.spans[:n])
	t.spans, t.earliestStarts = t.spans[n:], t.earliestStarts[n:]
}

// indexAfter is the index of the first span that ends after a time.
func (t *Table) indexAfter(at int64) int {
	return sort.Search(len(t.spans), func(i int) bool { return t.spans[i].End > at })
}

func (t *Table) earliestStartFrom(i int) int64 {
	if i == len(t.earliestStarts) {
		return math.MaxInt64
	}
	return t.earliestStarts[i]
}

// FirstStart is the earliest start of the spans that end after a time; MaxInt64 if there is none.
func (t *Table) FirstStart(after int64) int64 { return t.earliestStartFrom(t.indexAfter(after)) }

// Ending returns the spans that end in (from, to].
func (t *Table) Ending(from, to int64) []*stream.Span {
	i := t.indexAfter(from)
	return t.spans[i:max(i, t.indexAfter(to))]
}

// LastEnd is the latest end at or before a time, or None.
func (t *Table) LastEnd(at int64) int64 {
	if i := t.indexAfter(at); i > 0 {
		return t.spans[i-1].End
	}
	return stream.None
}

// Over appends the spans that hold a time. All times in [first, last] lie in these, and in no others.
func (t *Table) Over(dst []*stream.Span, at int64) (over []*stream.Span, first, last int64) {
	i := t.indexAfter(at)
	first, next := t.LastEnd(at), int64(math.MaxInt64)
	for ; t.earliestStartFrom(i) <= at; i++ {
		if s := t.spans[i]; s.Start <= at {
			dst, first, next = append(dst, s), max(first, s.Start), min(next, s.End)
		} else {
			next = min(next, s.Start)
		}
	}
	return dst, first, min(next, t.earliestStartFrom(i)) - 1
}

// Gap is the latest time, at or before at, that divides no span which ends after closed.
func (t *Table) Gap(at, closed int64) int64 {
	for {
		start := t.FirstStart(max(at, closed))
		if start >= at {
			return at
		}
		at = start
	}
}

// Digest identifies the spans that end after closed and start before a time.
func (t *Table) Digest(closed, before int64) (sum uint32) {
	var b []byte
	for i := t.indexAfter(closed); t.earliestStartFrom(i) < before; i++ {
		if s := t.spans[i]; s.Start < before {
			b = binary.AppendVarint(binary.AppendVarint(b[:0], s.Start), s.End)
			b = append(b, s.Key...)
			sum = crc32.Update(sum, crc32.IEEETable, b)
		}
	}
	return sum
}
