package windows

import (
	"strings"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows/carry"
)

// This file computes the functions of series for sessions and spans. These do not follow each other, so each
// sees only its own samples: its carry is empty, and nothing enters it.

// BeginInside comes before the sessions or spans of a shard are listed.
func (cs *Store) BeginInside(e Emission) {
	if cs.plan.FollowsInside {
		e.Carry = carry.New()
		cs.emitter.follower.beginShard(e)
	}
}

// listInsideWindow adds the results of a window, by group. Its shares are in the order of their series.
func (cs *Store) listInsideWindow(e Emission, start, end int64, shares []share) {
	f := &cs.emitter.follower
	f.beginWindow(start, end, 0)
	f.nextStart = stream.None
	for len(shares) > 0 {
		id := cs.groupPrefix(seriesKey(shares[0]))
		n := countLeading(shares, func(s share) bool { return strings.HasPrefix(seriesKey(s), id) })
		cs.listSeriesResult(e, start, end, groupID(id), shares[:n], nil)
		shares = shares[n:]
	}
}

// emptySeriesValues returns the values of the functions of series in a span without records, or nil if there are none.
func (c *emitter) emptySeriesValues() (carried []float64) {
	if c.plan.FollowsInside {
		carried = c.allocValues(len(c.follower.outputs))
		c.follower.followGroup(carried, nil, nil)
	}
	return carried
}
