// Package spans decides which records of a topic declare windows, and how far these are known.
//
//	Declared records, Marks -> Ledger.Take -> Table of the spans that count, Horizon, Entries to report
//
// Whether a span counts is a function of the topic's log, so all workers and replays agree. A span is
// declared after its records were written. So records are applied only below the horizon: a span that is
// not known yet begins at or after it. If one begins earlier all the same, since its record was held up on
// its way, its records are read again (state.go).
package spans

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// Rules are what a spec promises about its spans.
type Rules struct {
	Wait    int64 // ns; a span lies within this of its record's timestamp, and is no longer
	Overlap bool  // otherwise, each span of a partition begins at or after the ends of those before it
}

// Since is the timestamp from which a topic has to be read for the spans that end after a time, and for
// the records that decide whether these count.
func (r Rules) Since(after int64) int64 {
	if after == stream.None {
		return 0
	}
	return max(after-2*r.Wait, 0)
}

// Declared is what a record of the topic says.
type Declared struct {
	Partition int32
	Offset    int64
	Stamp     int64        // the record's timestamp, ns
	Span      *stream.Span // nil if it cannot be read
	Reason    string       // why not
}

// News is what has come from the topic.
type News struct {
	// Ledger replaces the one so far. It has read the topic to its end, for shards that are assigned now.
	Ledger   *Ledger
	Declared []Declared
	// Mark is set if the topic is read to the end that it had at that time, ns. That end was asked for
	// after the records before the last mark were read.
	Mark int64
}

// Ledger has what is known of the spans that end after a time.
type Ledger struct {
	Table
	rules           Rules
	afterTime       int64
	logs            []partitionLog // by partition
	caughtUpAt      int64          // the last mark
	endAtLastMark   int64          // the latest end at the last mark
	endAtMarkBefore int64          // and at the mark before it: earlier spans of other partitions have come since
	complete        bool
	hasPredecessor  bool // a span that ends at after was read
	entries         []Entry
}

// partitionLog is what the records of one partition have shown.
type partitionLog struct {
	largestStamp int64   // the largest
	latestEnd    int64   // the latest of ends that the clock makes credible
	ends         []int64 // of the spans that keep to Rules.Wait, whether they count or not, ascending
}

// NewLedger returns an empty ledger for a topic that is read from Rules.Since(after) on.
func NewLedger(rules Rules, partitions int, after int64) *Ledger {
	return &Ledger{rules: rules, afterTime: after, logs: slices.Repeat([]partitionLog{{}}, max(partitions, 1))}
}

// Of returns a complete ledger of one span.
func Of(span *stream.Span) *Ledger {
	l := &Ledger{complete: true}
	l.add(span)
	return l
}

// ReadAll returns the ledger of a topic that next reads from Rules.Since(after) on, once it is at its end.
// The second mark shows that no partition has an earlier span than those that were read.
func ReadAll(rules Rules, partitions int, after int64, next func() (n News, now int64, err error)) (*Ledger, error) {
	l := NewLedger(rules, partitions, after)
	for marks := 0; marks < 2; {
		news, now, err := next()
		if err != nil {
			return nil, err
		}
		if l.Take(news, now, stream.None); news.Mark != 0 {
			marks++
		}
	}
	return l, nil
}

// Take takes news at a time, and returns the spans that it adds. decided is the time through which some
// shard has written its spans, or None.
func (l *Ledger) Take(n News, now, decided int64) (added []*stream.Span) {
	for _, d := range n.Declared {
		fate := l.judge(d, now)
		l.hasPredecessor = l.hasPredecessor || d.Span != nil && d.Span.End == l.afterTime
		switch {
		case fate != Counted:
		case d.Span.End > l.afterTime:
			added = append(added, d.Span)
			l.add(d.Span)
		case decided == stream.None: // it is read again, after a restart
			continue
		}
		if fate == Counted && d.Span.End <= decided {
			fate = Closed
		}
		if fate == Counted || d.Stamp > l.afterTime || decided != stream.None {
			l.entries = append(l.entries, Entry{d, fate})
		}
	}
	if n.Mark != 0 {
		l.caughtUpAt, l.endAtMarkBefore = n.Mark, l.endAtLastMark
		for i := range l.logs {
			l.endAtLastMark = max(l.endAtLastMark, l.logs[i].latestEnd)
		}
	}
	return added
}

// judge decides on a record by itself, and by the earlier ones of its partition.
func (l *Ledger) judge(d Declared, now int64) Fate {
	g, s, wait := &l.logs[d.Partition], d.Span, l.rules.Wait
	g.largestStamp = max(g.largestStamp, min(d.Stamp, now))
	fate := Counted
	switch {
	case s == nil:
		return Unusable
	case s.End <= s.Start:
		return Backwards
	case s.Start < d.Stamp-wait || s.Start < s.End-wait:
		fate = Overdue
	case s.End-wait > d.Stamp:
		fate = Ahead
	case !l.rules.Overlap && !g.noteSpan(d, wait, now):
		fate = Overlapping
	}
	if l.has(s) {
		return Repeated
	}
	return fate
}

// noteSpan notes a span, and reports whether it begins at or after the ends of those before it. One from a
// clock that was far ahead does not hold up the others.
func (g *partitionLog) noteSpan(d Declared, wait, now int64) bool {
	s := d.Span
	i, _ := slices.BinarySearch(g.ends, s.Start+1)
	follows := i == len(g.ends) || g.ends[i]-2*wait > d.Stamp
	if at, found := slices.BinarySearch(g.ends, s.End); !found {
		g.ends = slices.Insert(g.ends, at, s.End)
	}
	if s.End-wait <= now {
		g.latestEnd = max(g.latestEnd, s.End)
	}
	return follows
}

// horizonSteps is how many steps the horizon takes in Rules.Wait when time alone moves it. After each, records
// that wait are fetched again.
const horizonSteps = 16

// Horizon is the time before which all spans are known that begin there.
func (l *Ledger) Horizon() int64 {
	if l.complete {
		return math.MaxInt64
	}
	horizon, step := int64(math.MaxInt64), max(l.rules.Wait/horizonSteps, 1)
	for i := range l.logs {
		g := &l.logs[i]
		horizon = min(horizon, max(max(g.largestStamp, l.caughtUpAt)/step*step-l.rules.Wait, g.latestEnd, l.endAtMarkBefore))
	}
	return horizon
}

// Follows reports whether the topic still has a span that ends at the time after which the ledger begins.
func (l *Ledger) Follows() bool { return l.hasPredecessor }

// Complete says that no more spans come.
func (l *Ledger) Complete() { l.complete = true }

// Forget drops the spans that every shard has decided. They are kept for a while, to tell a record that is
// repeated from one that comes too late.
func (l *Ledger) Forget(through int64) {
	if through == stream.None {
		return
	}
	l.forget(through - l.rules.Wait)
	for i := range l.logs {
		g := &l.logs[i]
		n, _ := slices.BinarySearch(g.ends, through-l.rules.Wait)
		g.ends = g.ends[n:]
	}
}

// Entries returns what has become of the records since the last call.
func (l *Ledger) Entries() (all []Entry) {
	all, l.entries = l.entries, nil
	return all
}
