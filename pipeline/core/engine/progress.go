package engine

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file computes the watermark of one partition, which is the event time up to which its records are assumed to
// have come. The aim is that a producer whose clock is ahead does not move the watermark past the records of the other
// producers.
//
// While the partition is live, which means that it has recently been read to its end, the clock bounds the watermark.
// If it was read to its end at 12:00:10, every record that is still to come is written after that time. If its records
// usually arrive 2 s after their event time, these will have event times of about 12:00:08 or later. So the watermark
// is the largest event time read, but at most 12:00:08, even if one record says 12:03:00.
//
// In a backlog the clock says nothing about the records. There, the watermark is the lower quartile of a sample of the
// last records, so three quarters of them have an event time at or after it.
//
// A stream.End is the broker's answer to where a partition ends. High is the offset after its last record, Stable is
// the last stable offset, and Asked is the clock time of the question. Batch.Next is the offset after a batch's last
// record.

const (
	// liveFor is how long a partition stays live after it was read to its end, in ns.
	liveFor = int64(3e9)
	// timeSampleSize is the largest number of event times in the sample of a backlog.
	timeSampleSize = 120
	// delaySampleSize is the largest number of delays in the sample of a live partition.
	delaySampleSize = 64
	// fewDelays is how many delays it takes to lower the usual delay that the last commit has stored.
	fewDelays = 16
	// longestDelay is the most that counts as a delay, in ns. A record that is further behind the clock comes from a
	// producer whose clock was never set, or is a copy of old data.
	longestDelay = int64(7 * 24 * 3600e9)
)

// progress says how far the event time of one partition has come. Times and durations are in ns. An event time comes
// from a record, and a clock time from the client. stream.None is less than any other time.
type progress struct {
	// largestTime is the largest event time of the records that were read and not refused. It is None until one of them
	// was not late. It is stored in the checkpoint, and never goes back.
	largestTime int64
	// raisedAt is the clock time at which a record last raised largestTime, or None if none has since the partition
	// was assigned. It is never after the time of the last poll.
	raisedAt int64
	// watermark is an event time, or None until it is known. It is at most largestTime, and never goes back. Neither
	// holds in a backfill, which knows the log beforehand and sets the watermark itself (stream.Batch.Floor).
	watermark int64

	// caughtUpAt is the latest clock time at which the partition is known to have had no records beyond those that
	// have been read by now. So every unread record was written after it. It is None until the partition has been
	// read to its end once. It never goes back, and is never after the time of the last poll, except in a run whose
	// records have ended (see Ended).
	caughtUpAt int64
	// latestEnd is the broker's latest answer to where the partition ends, but its offsets are at least knownEnd.
	latestEnd stream.End
	// knownEnd is the offset after the last record that the client has withheld (Fetch.Withheld), or 0. Answers about
	// the partition's end can be a second older than that news.
	knownEnd int64
	// targetEnd is the answer that reading has to reach next in order to raise caughtUpAt. A busy partition may never
	// be at its latestEnd, but it does reach an earlier one.
	targetEnd stream.End

	// usualDelay is how long after their event time records usually arrive. It is in ns, rounded down to whole
	// seconds, and lies between 0 and longestDelay.
	usualDelay int64
	// restoredDelay is the usualDelay of the commit at which this worker began to read.
	restoredDelay int64
	// historyAge is how far largestTime was behind the clock when its record came, if old data is being imported
	// right now (history.go). It is then a whole number of seconds and at least longestDelay, and otherwise 0.
	historyAge int64

	delays       sample // the delays of the last live records, in seconds
	backlogTimes sample // the event times of some of the last records of a backlog
	newTimes     int    // how many of backlogTimes have come since the watermark was last computed from them
}

// endAtFetch returns where the partition ended when a batch was fetched. now is the clock time.
func (p *partition) endAtFetch(b *stream.Batch, now int64) stream.End {
	switch {
	case p.bounded():
		// A run under --until-end ignores all that happens after its start, so it keeps the answer from then.
		return p.progress.latestEnd
	case b.End == stream.End{}:
		// A client that does not say where the partition ends means that it ends after this batch.
		return stream.End{Stable: b.Next, High: b.Next, Asked: now}
	}
	return b.End
}

// noteEnd takes in an answer to where the partition ends, and raises the watermark if the partition is live. readOffset
// is the offset up to which the partition has been read.
func (pr *progress) noteEnd(end stream.End, readOffset int64) {
	end.Stable = max(end.Stable, pr.knownEnd)
	end.High = max(end.High, pr.knownEnd)
	if readOffset >= pr.targetEnd.High {
		pr.caughtUpAt = max(pr.caughtUpAt, pr.targetEnd.Asked)
		pr.targetEnd = end
	}
	if readOffset >= end.High {
		pr.caughtUpAt = max(pr.caughtUpAt, end.Asked)
	}
	pr.latestEnd = end
	if pr.isLive() {
		// If the partition falls behind again, that backlog starts with an empty sample.
		pr.backlogTimes = sample{}
		pr.newTimes = 0
		pr.watermark = max(pr.watermark, min(pr.largestTime, pr.maxWatermark()))
	}
}

// isLive reports whether the partition was read to its end at most liveFor before the latest answer about its end.
func (pr *progress) isLive() bool {
	return pr.caughtUpAt != stream.None && pr.latestEnd.Asked-pr.caughtUpAt <= liveFor
}

// age returns how far the largest event time of a live partition is behind the clock, in ns. If no event time is known,
// or it is before 1970, the age is as large as possible. The shard compares the ages of its partitions to find one
// whose producers' clocks were never set.
func (pr *progress) age() int64 {
	if pr.largestTime < 0 {
		return math.MaxInt64
	}
	return pr.caughtUpAt - pr.largestTime
}

// maxWatermark returns the largest watermark that the clock allows, or None if the partition has never been read to its
// end.
func (pr *progress) maxWatermark() int64 {
	if pr.caughtUpAt == stream.None {
		return stream.None
	}
	return pr.caughtUpAt - pr.usualDelay
}

// noteRecords updates the usual delay and the watermark with the rows of a batch from the index from on. largestTime
// must already include them. end is where the partition ended when the batch was fetched. In a backlog, the watermark
// is computed from the last lastRecords records.
//
// The rows before from have been seen before, and are only read again. lastRecords is counted in rows, and is at
// least 1. It comes from the plan's limits on memory, because the windows of these rows stay open.
func (pr *progress) noteRecords(b *stream.Batch, from int, end stream.End, lastRecords int) {
	offsets := b.Offsets[from:]
	times := b.Times[from:len(b.Offsets)] // Times is longer than Offsets if the batch has been cut short.

	// Only live records show the delay. In a backlog, the time since their event time is mostly our own lag.
	fetchedLive := pr.caughtUpAt != stream.None && end.Asked-pr.caughtUpAt <= liveFor
	if fetchedLive {
		pr.learnDelay(times, end.Asked)
	}
	pr.noteEnd(end, b.Next)
	if pr.isLive() {
		return
	}

	firstRecent := max(0, len(times)-lastRecords)
	sampleSize := min(lastRecords, timeSampleSize)
	pr.sampleTimes(offsets[firstRecent:], times[firstRecent:], lastRecords/sampleSize, sampleSize)

	// Finding the quartile takes a sort, so it is repeated only once a quarter of the sample is new.
	isFull := len(pr.backlogTimes.values) == sampleSize
	if isFull && 4*pr.newTimes >= sampleSize {
		pr.newTimes = 0
		pr.watermark = max(pr.watermark, pr.backlogTimes.lowerQuartile())
	}
}

// learnDelay updates the usual delay, which is the median of how long after their event time the last records came.
// times are the event times of records that were fetched at the clock time fetchedAt.
func (pr *progress) learnDelay(times []int64, fetchedAt int64) {
	for _, eventTime := range times[max(0, len(times)-delaySampleSize):] {
		wasRefused := eventTime > pr.largestTime // Otherwise it would have raised largestTime.
		tooOld := eventTime < fetchedAt-longestDelay
		if !wasRefused && !tooOld {
			seconds := max(fetchedAt-eventTime, 0) / 1e9 // A record that is ahead of the clock has no delay.
			pr.delays.add(seconds, delaySampleSize)
		}
	}
	known := len(pr.delays.values)
	if known == 0 {
		return
	}
	usual := pr.delays.median() * 1e9
	if known < fewDelays {
		usual = max(usual, pr.restoredDelay)
	}
	pr.usualDelay = usual
}

// sampleTimes adds the event times of about one record in oneIn to the sample of a backlog, which holds sampleSize of
// them. It leaves out the records beyond largestTime, since these were refused, for example by max_future.
//
// Taking every n-th record could always hit the same producer. So the records are chosen by multiplying their offsets
// by the golden ratio, which gives each producer its share, whatever the order in which the producers write.
func (pr *progress) sampleTimes(offsets, times []int64, oneIn, sampleSize int) {
	const golden = 0x9E3779B97F4A7C15 // 2^64 divided by the golden ratio
	for i, offset := range offsets {
		chosen := uint64(offset)*golden <= math.MaxUint64/uint64(oneIn)
		if chosen && times[i] <= pr.largestTime {
			pr.backlogTimes.add(times[i], sampleSize)
			pr.newTimes++
		}
	}
}

// sample is a ring buffer with the last values of many. It holds at most timeSampleSize.
type sample struct {
	values []int64
	oldest int // the index of the value that is replaced next, once the buffer is full
}

// add adds a value. If the sample already has capacity values, the new one replaces the oldest.
func (s *sample) add(value int64, capacity int) {
	if len(s.values) < capacity {
		s.values = append(s.values, value)
		return
	}
	s.values[s.oldest] = value
	s.oldest = (s.oldest + 1) % capacity
}

func (s *sample) median() int64        { return s.quantile(2) }
func (s *sample) lowerQuartile() int64 { return s.quantile(4) }

// quantile returns the 1/n quantile of the values, of which there must be at least one.
func (s *sample) quantile(n int) int64 {
	var buffer [timeSampleSize]int64 // An array of a fixed size needs no allocation.
	length := copy(buffer[:], s.values)
	sorted := buffer[:length]
	slices.Sort(sorted)
	return sorted[(length-1)/n]
}
