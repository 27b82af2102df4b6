// Package spans decides which records of a topic declare windows, and how far these windows are known.
//
// A span is a window whose start and end come from a record of another topic, the topic of spans. An example is the
// report that an oven writes when a batch is done. Each worker reads that whole topic into a Ledger:
//
//	Declared records and marks -> Ledger.Take -> the Table of spans that count, the Horizon, Entries to report
//
// Whether a span counts follows from the topic's log, so all workers agree on it, also after a restart.
//
// A span is declared only after the source records that belong to it were written. So the engine applies a source
// record only if its time is before the horizon: any span that is not known yet begins at or after the horizon. A span
// can still begin earlier if its record was held up on its way to Kafka. The engine then notices that by the State in
// its commits, and reads the source records again.
//
// A mark is the reader's notice that it has caught up with the topic of spans, as of some time on the clock. Marks move
// the horizon on while the topic is silent.
//
// For example, take a Wait of 16 minutes and a topic with one partition:
//
//	what the ledger takes                                  horizon   with Overlap
//	the span [10:00, 10:10), with the timestamp 10:10:05   10:10     09:54
//	a mark at 10:20:30                                     10:10     10:04
//	a mark at 10:30:20                                     10:14     10:14
//
// Without Overlap, the next span cannot begin before 10:10. In both cases, a span that is declared after 10:30:20
// cannot begin more than 16 minutes before that. The horizon is rounded down to a sixteenth of Wait.
//
// All times and durations are in ns, and stream.None means that there is no such time.
package spans

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// Rules are what a spec promises about its spans. A span that breaks them does not count.
type Rules struct {
	// Wait is a duration. A span begins at most Wait before the Kafka timestamp of its record, ends at most Wait after
	// that timestamp, and is at most Wait long.
	Wait int64
	// Overlap allows spans that overlap. Without it, each span has to begin at or after the ends of the spans that come
	// before it in its partition.
	Overlap bool
}

// Since returns the Kafka timestamp from which the topic has to be read to find the spans that end after afterTime. With
// None, that is the whole topic.
//
// The record of such a span can have a timestamp up to Wait before afterTime. The span can also begin up to Wait before
// afterTime, and overlap one that ends there, whose record is another Wait older. That record decides whether the span
// counts, so it has to be read too.
func (r Rules) Since(afterTime int64) int64 {
	if afterTime == stream.None {
		return 0
	}
	return max(afterTime-2*r.Wait, 0)
}

// Declared is what one record of the topic of spans says.
type Declared struct {
	Partition int32
	Offset    int64
	Stamp     int64        // the record's Kafka timestamp
	Span      *stream.Span // nil if the record cannot be read
	Reason    string       // why it cannot be read
}

// News is what the reader of the topic has found since it was last asked.
type News struct {
	// Ledger, if it is not nil, replaces the ledger that the worker has had so far. It has read the topic to its end,
	// from far enough back for the shards that the worker has been assigned now.
	Ledger   *Ledger
	Declared []Declared
	// Mark is a time on the clock, or 0 if this news has no mark. It says that the topic has been read up to the end
	// offsets that it had at that time. The reader asks for these offsets only after it has reached the previous mark.
	Mark int64
}

// Ledger holds what is known about the spans that end after a certain time. It embeds the table of those that count.
type Ledger struct {
	Table
	rules Rules
	// afterTime is where the ledger begins. Spans that end by then were finished before it was made, and are not added.
	// It is None if the ledger has all spans.
	afterTime int64
	// logs has an entry for each partition of the topic, by its number.
	logs []partitionLog

	// caughtUpAt is the clock time of the last mark, or 0 before the first.
	caughtUpAt int64
	// endAtLastMark is the latest end of a span in any partition, as it was known at the last mark. endAtMarkBefore is
	// the same for the mark before that. All partitions have been read to their ends since then, so any span that comes
	// before endAtMarkBefore has arrived by now, whichever partition it is in.
	endAtLastMark   int64
	endAtMarkBefore int64

	// complete is true if no more spans will come.
	complete bool
	// hasPredecessor is true if a span that ends exactly at afterTime has been read.
	hasPredecessor bool
	// entries has the outcomes of records that Entries has not returned yet.
	entries []Entry
}

// partitionLog is what the records of one partition of the topic have shown.
type partitionLog struct {
	// largestStamp is the largest Kafka timestamp of a record. A timestamp in the future counts as the time at which the
	// record was read.
	largestStamp int64
	// latestEnd is the latest of the ends that were at most Rules.Wait ahead of the clock when they were read. ends lists
	// the ends of all spans that keep to Rules.Wait, whether they count or not, in ascending order. Both stay empty if
	// spans may overlap.
	latestEnd int64
	ends      []int64
}

// NewLedger returns an empty ledger for the spans that end after afterTime. The caller has to read the topic from
// rules.Since(afterTime) on. The ledger has at least one partition, since Horizon would otherwise set no limit.
func NewLedger(rules Rules, partitions int, afterTime int64) *Ledger {
	return &Ledger{
		rules:     rules,
		afterTime: afterTime,
		logs:      make([]partitionLog, max(partitions, 1)),
	}
}

// Of returns a ledger that has one span, and expects no more. It serves to try a spec on sample records, without the
// topic of spans.
func Of(span *stream.Span) *Ledger {
	l := &Ledger{complete: true}
	l.add(span)
	return l
}

// ReadAll reads the topic to its end, and returns the ledger of the spans that end after afterTime. next has to read the
// topic from rules.Since(afterTime) on, and also returns the time on the clock.
//
// ReadAll waits for two marks, because only the second shows that no partition has an earlier span than those that
// were read up to the first.
func ReadAll(rules Rules, partitions int, afterTime int64, next func() (n News, now int64, err error)) (*Ledger, error) {
	l := NewLedger(rules, partitions, afterTime)
	for marks := 0; marks < 2; {
		news, now, err := next()
		if err != nil {
			return nil, err
		}
		l.Take(news, now, stream.None)
		if news.Mark != 0 {
			marks++
		}
	}
	return l, nil
}

// Take enters news into the ledger, and returns the spans that it has added to the table. now is the time on the clock.
//
// committedThrough is the end of the latest span that any shard of the worker has written. It is None if no shard has
// written one, and while ReadAll reads the topic again after a restart.
func (l *Ledger) Take(news News, now, committedThrough int64) []*stream.Span {
	var added []*stream.Span
	for _, d := range news.Declared {
		outcome := l.judge(d, now)
		if d.Span != nil && d.Span.End == l.afterTime {
			l.hasPredecessor = true
		}
		if outcome == Counted {
			if d.Span.End > l.afterTime {
				added = append(added, d.Span)
				l.add(d.Span)
			} else if committedThrough == stream.None {
				continue // the span was finished before a restart, and is only read again
			}
			// Spans are written in the order of their ends, so a shard that is past this end cannot write it any more.
			if d.Span.End <= committedThrough {
				outcome = Closed
			}
		}
		// The topic is read from before afterTime only to judge the spans after it. Records from that stretch which give
		// no span do not concern this ledger, and are not reported.
		onlyContext := outcome != Counted && d.Stamp <= l.afterTime && committedThrough == stream.None
		if !onlyContext {
			l.entries = append(l.entries, Entry{Declared: d, Outcome: outcome})
		}
	}
	if news.Mark != 0 {
		l.caughtUpAt = news.Mark
		l.endAtMarkBefore = l.endAtLastMark
		for i := range l.logs {
			l.endAtLastMark = max(l.endAtLastMark, l.logs[i].latestEnd)
		}
	}
	return added
}

// judge returns the outcome of a record, which follows from the record itself and from the earlier ones of its
// partition. It also notes the record in the log of that partition. now is the time on the clock. Only the outcome
// Counted gives a new window.
func (l *Ledger) judge(d Declared, now int64) Outcome {
	log := &l.logs[d.Partition]
	log.largestStamp = max(log.largestStamp, min(d.Stamp, now))

	span := d.Span
	wait := l.rules.Wait
	outcome := Counted
	switch {
	case span == nil:
		return Unusable
	case span.End <= span.Start:
		return Backwards
	case span.Start < d.Stamp-wait || span.Start < span.End-wait:
		outcome = Overdue
	case span.End-wait > d.Stamp:
		outcome = Ahead
	case !l.rules.Overlap:
		if log.overlaps(d, wait) {
			outcome = Overlapping
		}
		log.noteEnd(span.End, wait, now)
	}
	// A record that is sent twice overlaps its first copy, and may be overdue. But no span is lost by that.
	if l.has(span) {
		return Repeated
	}
	return outcome
}

// overlaps reports whether a span begins before the end of an earlier one of its partition.
//
// It ignores an end that is more than twice wait after the timestamp of this record. That end comes from a producer
// whose clock was far ahead, and would otherwise make all spans overlap until its time has come.
func (log *partitionLog) overlaps(d Declared, wait int64) bool {
	i, _ := slices.BinarySearch(log.ends, d.Span.Start+1) // the first end after the start
	return i < len(log.ends) && log.ends[i]-2*wait <= d.Stamp
}

// noteEnd notes the end of a span. An end that is more than wait ahead of the clock is not credible, and must not move
// the horizon.
func (log *partitionLog) noteEnd(end, wait, now int64) {
	if i, found := slices.BinarySearch(log.ends, end); !found {
		log.ends = slices.Insert(log.ends, i, end)
	}
	if end-wait <= now {
		log.latestEnd = max(log.latestEnd, end)
	}
}

// horizonSteps is how many steps the horizon takes during Rules.Wait when time alone moves it. It does not move
// smoothly, because after each step the source records that wait for it are fetched again.
const horizonSteps = 16

// Horizon returns the event time up to which spans are known: all spans that begin before it are in the ledger.
func (l *Ledger) Horizon() int64 {
	if l.complete {
		return math.MaxInt64
	}
	step := max(l.rules.Wait/horizonSteps, 1)
	horizon := int64(math.MaxInt64)
	for i := range l.logs {
		log := &l.logs[i]
		// The partition has been read up to readThrough, and a later record cannot begin more than Wait before that.
		readThrough := max(log.largestStamp, l.caughtUpAt)
		byWait := readThrough/step*step - l.rules.Wait // rounded down to a whole step
		// Spans that must not overlap cannot begin before the ends that are known, either. Otherwise both values are 0.
		byOrder := max(log.latestEnd, l.endAtMarkBefore)
		horizon = min(horizon, max(byWait, byOrder))
	}
	return horizon
}

// Follows reports whether the topic still has a span that ends exactly where the ledger begins. If the last span that
// was written is no longer there, retention may have removed the ones after it too.
func (l *Ledger) Follows() bool { return l.hasPredecessor }

// Complete tells the ledger that no more spans will come, so that no source record has to wait any longer.
func (l *Ledger) Complete() { l.complete = true }

// Forget drops old spans. All shards have finished the spans that end by committedThrough, which may be None. These are
// still kept for the duration Wait, to tell a record that is repeated from one that comes too late.
func (l *Ledger) Forget(committedThrough int64) {
	if committedThrough == stream.None {
		return
	}
	oldThrough := committedThrough - l.rules.Wait
	l.forget(oldThrough)
	for i := range l.logs {
		log := &l.logs[i]
		old, _ := slices.BinarySearch(log.ends, oldThrough)
		log.ends = log.ends[old:]
	}
}

// Entries returns the outcomes of the records that were taken since the last call.
func (l *Ledger) Entries() []Entry {
	entries := l.entries
	l.entries = nil
	return entries
}
