// Package truncation judges which windows aggrun skips when a log has lost its oldest records, for example to
// retention. The simulators in packages simulation and months both use it.
//
// Unlike aggrun, a simulator knows which records were removed, so it can detect two kinds of mistake:
//
//   - A window is written although one of its records was removed. That is a violation if the rest of the log shows
//     that records are missing. Otherwise no reader could have known, and the window is only counted.
//   - A window is skipped although all its records are still there. That is a violation if the log gives no reason for
//     doubt. Otherwise it is the price of being cautious, and the window is only counted.
//
// For example, take windows of 10 s and a log that has lost the records at 3, 8 and 12 s, and still has those at 14,
// 17, 21 and 24 s. The window from 10 to 20 s must be skipped, and the one from 20 to 30 s must be written. If the
// record at 12 s had never existed, the log would look the same, so skipping the first of these is still allowed.
package truncation

import (
	"cmp"
	"math"
	"slices"
)

// None is the time of no record.
const None = math.MinInt64

const (
	// HeadLength is how many offsets at the start of a log can give a reason for doubt.
	HeadLength = 64
	// mostStragglers is how many of them can be suspected of being stragglers.
	mostStragglers = 16
	// pausesCompared is how many of the following pauses a pause has to stand out from.
	pausesCompared = 8
	// witnesses is how many records have to follow stragglers, so that any reader can recognize these.
	witnesses = 4
	// evidentPause is how many times longer than all later pauses the one after stragglers has to be for that,
	// for each of them.
	evidentPause = 5
)

// Record is a record that a log still has.
type Record struct {
	Time      int64
	Straggler bool // the generator has dated it long before its neighbours
}

// Head takes the records in the first HeadLength offsets of a log, and removes those that are ahead of the clock.
func Head(first []Record, clock int64) []Record {
	return slices.DeleteFunc(first, func(r Record) bool { return r.Time > clock })
}

// Evident returns the time up to which every reader of the head has to expect removed records. That is the time of
// its first ordinary record, unless the stragglers before it could pass for ordinary ones. It is None if the head
// has no record.
func Evident(head []Record) int64 {
	if len(head) == 0 {
		return None
	}
	first := slices.IndexFunc(head, func(r Record) bool { return !r.Straggler })
	if first < 0 {
		return head[0].Time
	}
	if first == 0 {
		return head[0].Time
	}
	later, front, longestPause := 0, head[first].Time, int64(0)
	for _, r := range head[first+1 : min(len(head), first+HeadLength/2)] {
		if r.Time >= head[first].Time {
			later++
		}
	}
	for _, r := range head[first+1:] {
		longestPause = max(longestPause, r.Time-front)
		front = max(front, r.Time)
	}
	lastStraggler := slices.MaxFunc(head[:first], func(a, b Record) int { return cmp.Compare(a.Time, b.Time) })
	standsOut := head[first].Time-lastStraggler.Time > evidentPause*int64(first)*longestPause
	if later < max(witnesses, first) || first > mostStragglers || !standsOut {
		return head[0].Time
	}
	return head[first].Time
}

// Doubtful returns the time up to which a cautious reader of the head may expect removed records. If the records are
// in order and no pause between them stands out, that is the time of the first one. Without records it is the clock.
func Doubtful(head []Record, grace, clock int64) int64 {
	if len(head) == 0 {
		return clock
	}
	times := make([]int64, len(head))
	for i, r := range head {
		times[i] = r.Time
	}
	suspects := times[:min(len(times), mostStragglers+1)]
	if !slices.IsSorted(times) {
		return min(slices.Max(suspects)+grace, clock)
	}
	doubtful := times[0]
	for i := 1; i < len(suspects); i++ {
		if pauseStandsOut(times, i) {
			doubtful = times[i]
		}
	}
	return doubtful
}

// pauseStandsOut reports whether the pause before a record is more than twice as long as those that follow.
func pauseStandsOut(times []int64, i int) bool {
	pause := times[i] - times[i-1]
	following := times[i:min(len(times), i+1+pausesCompared)]
	for k := 1; k < len(following); k++ {
		if pause <= 2*(following[k]-following[k-1]) {
			return false
		}
	}
	return pause > 0 && len(following) > 1
}

// Counts says what became of the windows with records on which starts had to decide.
type Counts struct {
	Complete int // all their records were still in the logs
	Skipped  int // the complete ones that were skipped
	Short    int // they had lost a record, and were not skipped
}

// Add counts one window.
func (c *Counts) Add(complete, skipped bool) {
	switch {
	case complete && skipped:
		c.Complete++
		c.Skipped++
	case complete:
		c.Complete++
	case !skipped:
		c.Short++
	}
}
