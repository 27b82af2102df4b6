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
	all   []*stream.Span
	first []int64 // first[i] is the earliest start of all[i:]
}

// Len is the number of spans.
func (t *Table) Len() int { return len(t.all) }

func (t *Table) has(s *stream.Span) bool {
	_, found := slices.BinarySearchFunc(t.all, s, (*stream.Span).Compare)
	return found
}

func (t *Table) add(s *stream.Span) {
	i, _ := slices.BinarySearchFunc(t.all, s, (*stream.Span).Compare)
	start := min(s.Start, t.firstFrom(i))
	t.all, t.first = slices.Insert(t.all, i, s), slices.Insert(t.first, i, start)
	for i--; i >= 0 && t.first[i] > start; i-- {
		t.first[i] = start
	}
}

func (t *Table) forget(through int64) {
	n := t.after(through)
	clear(t.all[:n])
	t.all, t.first = t.all[n:], t.first[n:]
}

// after is the index of the first span that ends after a time.
func (t *Table) after(at int64) int {
	return sort.Search(len(t.all), func(i int) bool { return t.all[i].End > at })
}

func (t *Table) firstFrom(i int) int64 {
	if i == len(t.first) {
		return math.MaxInt64
	}
	return t.first[i]
}

// FirstStart is the earliest start of the spans that end after a time; MaxInt64 if there is none.
func (t *Table) FirstStart(after int64) int64 { return t.firstFrom(t.after(after)) }

// Ending returns the spans that end in (from, to].
func (t *Table) Ending(from, to int64) []*stream.Span {
	i := t.after(from)
	return t.all[i:max(i, t.after(to))]
}

// LastEnd is the latest end at or before a time, or None.
func (t *Table) LastEnd(at int64) int64 {
	if i := t.after(at); i > 0 {
		return t.all[i-1].End
	}
	return stream.None
}

// Over appends the spans that hold a time. All times in [first, last] lie in these, and in no others.
func (t *Table) Over(dst []*stream.Span, at int64) (over []*stream.Span, first, last int64) {
	i := t.after(at)
	first, next := t.LastEnd(at), int64(math.MaxInt64)
	for ; t.firstFrom(i) <= at; i++ {
		if s := t.all[i]; s.Start <= at {
			dst, first, next = append(dst, s), max(first, s.Start), min(next, s.End)
		} else {
			next = min(next, s.Start)
		}
	}
	return dst, first, min(next, t.firstFrom(i)) - 1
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
	for i := t.after(closed); t.firstFrom(i) < before; i++ {
		if s := t.all[i]; s.Start < before {
			b = binary.AppendVarint(binary.AppendVarint(b[:0], s.Start), s.End)
			b = append(b, s.Key...)
			sum = crc32.Update(sum, crc32.IEEETable, b)
		}
	}
	return sum
}
