package engine

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file computes the watermark of one partition. A producer whose clock is ahead does not
// move it ahead of the other producers' records.
//
// Live, the clock bounds the watermark. When a partition is read to its end, every record that
// comes later is written after that moment. So the watermark is the largest event time, but at
// most that moment less the delay with which the partition's records usually come.
//
// In a backlog the clock says nothing. There three quarters of the last records have an event
// time at or after the watermark.

const (
	liveFor         = int64(3e9) // ns; a partition stays live for so long after it was read to its end
	timeSampleSize  = 120        // the sample of event times in a backlog
	delaySampleSize = 64         // the sample of delays
	fewDelays       = 16         // fewer delays than these do not lower the delay that a commit has

	// longestDelay bounds what counts as a delay, ns. A record further behind comes from a clock
	// that was never set, or is a copy of old data.
	longestDelay = int64(7 * 24 * 3600e9)
)

// progress is the event time of one partition. Times are ns, or None.
type progress struct {
	largestTime   int64 // event time read
	watermark     int64
	caughtUpAt    int64      // every record that is not read yet was written after this time
	latestEnd     stream.End // the latest answer
	targetEnd     stream.End // an earlier answer, up to which the partition is not read yet
	usualDelay    int64      // the usual delay of records, ns, in whole seconds
	restoredDelay int64      // the delay in the commit where reading began
	delays        sample     // of the last live records, in whole seconds
	backlogTimes  sample     // event times of some of the last records of a backlog
	historyAge    int64
	raisedAt      int64
	newTimes      int // how many of times came since the watermark was last computed from them
}

// endAtFetch is where the partition ended when a batch was fetched. In a bounded run it is where the
// partition ended at the start.
func (p *partition) endAtFetch(b *stream.Batch, now int64) stream.End {
	switch {
	case p.bounded():
		return p.progress.latestEnd
	case b.End == stream.End{}:
		return stream.End{Stable: b.Next, High: b.Next, Asked: now}
	}
	return b.End
}

// noteEnd takes an answer about where the partition ends. next is the offset up to which it is
// read.
func (g *progress) noteEnd(end stream.End, next int64) {
	for _, e := range []stream.End{g.targetEnd, end} {
		if next >= e.High {
			g.caughtUpAt = max(g.caughtUpAt, e.Asked)
		}
	}
	if next >= g.targetEnd.High {
		g.targetEnd = end
	}
	if g.latestEnd = end; g.isLive() {
		g.backlogTimes, g.newTimes = sample{}, 0
		g.watermark = max(g.watermark, min(g.largestTime, g.maxWatermark()))
	}
}

// isLive reports whether the partition was read to its end at most liveFor before the latest
// answer.
func (g *progress) isLive() bool {
	return g.caughtUpAt != stream.None && g.latestEnd.Asked-g.caughtUpAt <= liveFor
}

// age is how far the largest event time of a live partition is behind the clock. It is the
// largest age that there is when no event time is known.
func (g *progress) age() int64 {
	if g.largestTime < 0 {
		return math.MaxInt64
	}
	return g.caughtUpAt - g.largestTime
}

// maxWatermark is the largest watermark that the clock allows.
func (g *progress) maxWatermark() int64 {
	if g.caughtUpAt == stream.None {
		return stream.None
	}
	return g.caughtUpAt - g.usualDelay
}

// noteRecords takes the records of a batch from a row on. The partition ended at end when they were
// fetched. In a backlog the watermark follows from the last records, as many as last says.
func (g *progress) noteRecords(b *stream.Batch, from int, end stream.End, last int) {
	offsets, times := b.Offsets[from:], b.Times[from:len(b.Offsets)]
	if g.caughtUpAt != stream.None && end.Asked-g.caughtUpAt <= liveFor {
		g.learnDelay(times, end.Asked)
	}
	if g.noteEnd(end, b.Next); g.isLive() {
		return
	}
	old, n := max(0, len(times)-last), min(last, timeSampleSize)
	g.sampleTimes(offsets[old:], times[old:], last/n, n)
	if len(g.backlogTimes.values) == n && 4*g.newTimes >= n { // sort again once a quarter of the sample is new
		g.newTimes = 0
		g.watermark = max(g.watermark, g.backlogTimes.lowest(4))
	}
}

// learnDelay finds the usual delay: the median of how long after their event time records came.
func (g *progress) learnDelay(times []int64, now int64) {
	for _, at := range times[max(0, len(times)-delaySampleSize):] {
		if at <= g.largestTime && at >= now-longestDelay { // a record beyond the largest event time was refused
			g.delays.add(max(now-at, 0)/1e9, delaySampleSize)
		}
	}
	n := len(g.delays.values)
	if n == 0 {
		return
	}
	usual := g.delays.lowest(2) * 1e9
	if n < fewDelays {
		usual = max(usual, g.restoredDelay)
	}
	g.usualDelay = usual
}

// sampleTimes samples event times, of about one record in n, where n is the parameter every.
// Multiples of the golden ratio choose the records, so that each producer gets its share,
// whatever the order in which producers write.
func (g *progress) sampleTimes(offsets, times []int64, every, most int) {
	const golden = 0x9E3779B97F4A7C15
	for i, offset := range offsets {
		if uint64(offset)*golden <= math.MaxUint64/uint64(every) && times[i] <= g.largestTime {
			g.backlogTimes.add(times[i], most)
			g.newTimes++
		}
	}
}

// sample holds the last values of many.
type sample struct {
	values []int64
	oldest int
}

// add takes a value. It replaces the oldest one when there are most values.
func (s *sample) add(v int64, most int) {
	if len(s.values) < most {
		s.values = append(s.values, v)
		return
	}
	s.values[s.oldest] = v
	s.oldest = (s.oldest + 1) % most
}

// lowest is the upper end of the lowest n-th part of the values: 2 gives the median, 4 the
// lower quartile.
func (s *sample) lowest(n int) int64 {
	var sorted [timeSampleSize]int64
	all := sorted[:copy(sorted[:], s.values)]
	slices.Sort(all)
	return all[(len(all)-1)/n]
}
