package checkpoint

import "github.com/aggrun/aggrun/pipeline/core/stream"

// This file estimates how recent the removed records of a log can be, from the times of the first records that are
// left, which are called the head of the log. All times and durations are in nanoseconds.
//
// Logs are roughly in the order of time, so the first record is usually the answer. But a few outliers must prove
// nothing. Take a topic with two records a day, which has lost the first half of April:
//
//	30 March   16 April, 06:00   16 April, 18:00   17 April, 06:00   ...
//
// The first record is a straggler, and would suggest that April is complete. It gives itself away by the pause of
// 17 days that follows it, while no later pause is longer than 12 hours. So the estimate is 16 April, 06:00.
//
// The median of the head would ignore stragglers too. But on this topic it lies 16 days after the cut, and all the
// complete windows of these days would be skipped.

const (
	// headSize is the number of offsets in the head of a log.
	headSize = 64
	// mostStragglers is how many leading records can be ignored. A longer run of old records cannot be told from
	// a producer that has paused.
	mostStragglers = 16
	// standsOut is a factor: the pause after a single straggler is more than so many times as long as the usual ones.
	standsOut = 4
	// recordsCompared is how many records after a pause show which pauses are usual.
	recordsCompared = 32
	// oldestTime replaces all earlier times, so that the differences of times cannot overflow. It is in the year 1823.
	oldestTime = -1 << 62
)

// latestRemoved returns the latest time that a record before the head is expected to have. head has the times of the
// records in offset order, and grace is how far a record can be behind earlier ones without being late. Records that
// are ahead of the clock are no evidence. If there are no others, the result is None.
func latestRemoved(head []int64, clock, grace int64) int64 {
	var times []int64
	for _, t := range head {
		if t <= clock {
			times = append(times, max(t, oldestTime))
		}
	}
	if len(times) == 0 {
		return stream.None
	}
	ordinary := times[countStragglers(times):]
	return min(withDisorder(ordinary, grace), clock)
}

// withDisorder returns the time of the first record, or a later one if the records are out of order.
//
// Say that the head begins with 9.8 s, 9.7 s and 10.3 s, and that its records are up to 0.6 s behind earlier ones. Then
// the record at 9.7 s may have followed a removed one at 10.3 s. A record that is more than grace behind is late, and
// says nothing about the usual disorder.
func withDisorder(times []int64, grace int64) int64 {
	latest := times[0]
	earliest := times[0] // of the records that are not late
	disorder := int64(0) // the most that one of these is behind an earlier record
	for _, t := range times {
		behind := latest - t
		if behind <= grace {
			disorder = max(disorder, behind)
			earliest = min(earliest, t)
		}
		latest = max(latest, t)
	}
	return max(times[0], earliest+disorder)
}

// countStragglers returns how many leading records lie so far before the rest that they are ignored. They must be
// fewer than the rest. The more records a pause is to disqualify, the longer it has to be: after n records, it must be
// more than 4n times as long as the longest pause that follows.
func countStragglers(times []int64) int {
	stragglers := 0
	latest := times[0]
	for n := 1; 2*n < len(times) && n <= mostStragglers; n++ {
		pause := times[n] - latest
		usual, known := longestPause(times[n:])
		if known && pause/int64(standsOut*n) > usual {
			stragglers = n
		}
		latest = max(latest, times[n])
	}
	return stragglers
}

// longestPause returns the longest step by which the records after the first one move time on. known is false unless
// at least two of them are as late as the first one. Otherwise the log does not go on from the first record, which is
// then an outlier itself.
func longestPause(times []int64) (longest int64, known bool) {
	following := times[1:min(len(times), 1+recordsCompared)]
	latest := times[0]
	notEarlier := 0
	for _, t := range following {
		if t >= times[0] {
			notEarlier++
		}
		longest = max(longest, t-latest)
		latest = max(latest, t)
	}
	return longest, notEarlier >= 2
}
