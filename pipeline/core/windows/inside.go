package windows

import (
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/carry"
)

// This file computes the functions of series, such as increase, for sessions and spans. A series is the samples of one
// counter or gauge. A session is a window that ends where its group pauses, and a span is one that another topic
// declares.
//
// Windows by the clock hand the last sample of each series to the next window, in the series state, or carry. Sessions
// and spans do not follow each other, so each sees only the samples inside it. They use the same code (see follower),
// with a carry that is empty and that nothing enters. plan.FollowsInside is true if the plan has such windows and such
// functions.

// BeginInside prepares the functions of series for the sessions or spans of one shard, which is the partitions that are
// aggregated together. It has to be called before their results are listed.
func (s *Store) BeginInside(e Emission) {
	if s.plan.FollowsInside {
		e.Carry = carry.New()
		// beginShard lists the aggregates and the fields of this shard that have functions of series, and adds their
		// columns to the new carry. It adds no samples.
		s.emitter.follower.beginShard(e)
	}
}

// listInsideWindow adds a result for each group of the session or span from start to end. shares has the group states
// of that window, sorted by the keys of their series. The id of a group is a prefix of the keys of all its series.
func (s *Store) listInsideWindow(e Emission, start, end int64, shares []share) {
	f := &s.emitter.follower
	f.beginWindow(start, end, 0) // 0: no samples were dropped under the larger max_gap of an earlier spec
	f.nextStart = stream.None    // only samples before this time enter the carry, so none does
	for len(shares) > 0 {
		id := s.groupPrefix(s.tables.seriesKey(shares[0]))
		n := countLeading(shares, func(sh share) bool { return strings.HasPrefix(s.tables.seriesKey(sh), id) })
		s.listSeriesResult(e, start, end, groupID(id), shares[:n], nil) // nil: no series is known from earlier
		shares = shares[n:]
	}
}

// emptySeriesValues returns the values that the functions of series have in a span without records, in the order of
// follower.outputs. It returns nil if the plan has no such functions.
func (em *emitter) emptySeriesValues() []float64 {
	if !em.plan.FollowsInside {
		return nil
	}
	values := em.allocValues(len(em.follower.outputs))
	em.follower.followGroup(values, nil, nil)
	return values
}
