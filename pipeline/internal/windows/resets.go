package windows

import (
	"fmt"

	"github.com/aggrun/aggrun/pipeline/internal/carry"
)

// This file notices counters that reset too often to be counters. Mostly the spec has put several of them in
// one series. Their increases are then far too large, and nothing else would show it.

// A counter is doubtful from this many resets on, if at least one of recordsPerReset records has one.
const (
	fewResets       = 10
	recordsPerReset = 10
)

// resets counts the resets of each counter, in all series and windows.
type resets struct {
	counts map[carry.Name]*resetCount
	doubt  string // about the first doubtful counter
}

type resetCount struct {
	name            string
	resets, records int64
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

// add takes the resets of a group, whose records are counted already.
func (r *resets) add(c *resetCount, n int64) {
	if c.resets += n; r.doubt == "" && c.resets >= fewResets && c.resets*recordsPerReset >= c.records {
		r.doubt = fmt.Sprintf("%s drops in %d of %d records, and increase and rate count each drop as a reset. "+
			"If the records have several counters, add the field that tells them apart to series; for a gauge, use delta", c.name, c.resets, c.records)
	}
}

// TooManyResets describes a counter that resets too often, and says what to write instead. It is "" if there is none.
func (cs *Store) TooManyResets() string { return cs.emitter.follower.resets.doubt }
