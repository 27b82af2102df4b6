// Package truncation gives judges a limit for the windows that aggrun may skip when a log has lost its oldest records.
//
// The limit excuses no wrong number. It only says how far a cautious estimate can go, which is to the first record from
// which the log runs evenly. Take a log that begins with records of 3, 14, 17, 21 and 24 s. The first may be a straggler,
// so the windows up to 14 s may be skipped, but the one from 20 s has to be written.
package truncation

import "slices"

const (
	// FirstRecords is how many records of a log can give a reason for doubt, and mostSuspects is how many of them can be
	// taken for stragglers. The manual has both numbers.
	FirstRecords = 64
	mostSuspects = 16
	// pausesCompared is how many of the following pauses a pause has to stand out from.
	pausesCompared = 8
)

// Doubted returns the latest time that a reader may expect the lost records of a log to have. times are those of the
// records that are left, in the order of their offsets. Times after the clock say nothing, and are ignored.
func Doubted(times []int64, grace, clock int64) int64 {
	times = slices.Clone(times[:min(len(times), FirstRecords)])
	times = slices.DeleteFunc(times, func(t int64) bool { return t > clock })
	if len(times) == 0 {
		return clock
	}
	suspects := times[:min(len(times), mostSuspects+1)]
	if !slices.IsSorted(times) {
		return min(slices.Max(suspects)+grace, clock)
	}
	for i := len(suspects) - 1; i > 0; i-- {
		following := times[i:min(len(times), i+1+pausesCompared)]
		if len(following) > 1 && times[i]-times[i-1] > 2*longestPause(following) {
			return times[i]
		}
	}
	return times[0]
}

func longestPause(times []int64) (longest int64) {
	for i := 1; i < len(times); i++ {
		longest = max(longest, times[i]-times[i-1])
	}
	return longest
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
