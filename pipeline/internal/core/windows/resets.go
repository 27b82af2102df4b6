package windows

import (
	"fmt"

	"github.com/aggrun/aggrun/pipeline/internal/core/windows/carry"
)

// This file notices counters that reset too often to be counters. Mostly the spec has put several of them in
// one series. Their increases are then far too large, and nothing else would show it.

// A counter is doubtful if all of these hold.
const (
	fewRepeats      = 10  // single series have reset so often; a device that restarts resets all of its own once
	manyWindows     = 0.4 // so many windows of its series have a reset
	recordsPerReset = 20  // at most; a counter of the day's total that is read hourly has more
)

// resets counts the resets of each counter, in all series and windows.
type resets struct {
	counts map[carry.Name]*resetCount
	doubt  string // about the first doubtful counter
}

type resetCount struct {
	name               string
	resets, records    int64
	withReset, windows int64 // of each series
	repeats            int64 // the most resets of a series, summed over windows
	end, most          int64 // the last window, and its part of repeats
}

func (r *resets) of(name carry.Name) *resetCount {
	if r.counts == nil {
		r.counts = map[carry.Name]*resetCount{}
	}
	if r.counts[name] == nil {
		r.counts[name] = &resetCount{name: name.Text}
	}
	return r.counts[name]
}

// add takes the resets and the records of one series in the window that ends at end.
func (r *resets) add(c *resetCount, end, n, records int64) {
	if c.records, c.windows = c.records+records, c.windows+1; n == 0 {
		return
	}
	if end != c.end {
		c.end, c.most = end, 0
	}
	c.resets, c.withReset = c.resets+n, c.withReset+1
	c.repeats, c.most = c.repeats+max(n-c.most, 0), max(c.most, n)
	if r.doubt == "" && c.repeats >= fewRepeats && float64(c.withReset) >= manyWindows*float64(c.windows) && c.resets*recordsPerReset >= c.records {
		r.doubt = fmt.Sprintf("%s drops in %d of %d records, and increase and rate count each drop as a reset. "+
			"If the records have several counters, add the field that tells them apart to series; for a gauge, use delta", c.name, c.resets, c.records)
	}
}

// TooManyResets describes a counter that resets too often, and says what to write instead. It is "" if there is none.
func (cs *Store) TooManyResets() string { return cs.emitter.follower.resets.doubt }
