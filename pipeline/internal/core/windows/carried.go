package windows

import (
	"encoding/binary"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows/carry"
)

// This file lists the results of plans that have a carry. A group state is then one series, and the series
// of a group lie side by side, in the panes as in the carry. Each window reads the carry and moves it on to
// the start of the next one, so the functions of series are computed at once, and the others later.

// nextEndWithEmpty corrects the end of the next window with a result: it is the very next one, if windows
// without records have results and a group is still known.
func (cs *Store) nextEndWithEmpty(e Emission, from, end int64, found bool) (int64, bool) {
	if e.Carry == nil || !cs.plan.Spec.Window.Empty || from == stream.None || !cs.plan.Lasts(e.Carry.Latest(), cs.plan.Undecided(from)) {
		return end, found
	}
	return cs.plan.FirstEnd(cs.plan.Pane(from)), true
}

// listCarriedWindow adds the results of a window. Its shares are in the order of their series.
func (cs *Store) listCarriedWindow(e Emission, start, end int64, shares []share) {
	f, empty := &cs.emitter.follower, cs.plan.Spec.Window.Empty
	f.beginWindow(start, end, cs.emitter.inheritance.maxGap())
	if cs.plan.DifferenceGap > cs.plan.MaxGap && start > stream.None+cs.plan.MaxGap {
		e.Carry.LimitSilent(start-cs.plan.MaxGap-1, carry.MaxSilent)
	}
	f.findSince(shares)
	for known := e.Carry.Series(); len(shares) > 0 || empty && len(known) > 0; {
		var id string // of the next group
		if len(shares) > 0 && (!empty || len(known) == 0 || seriesKey(shares[0]) < known[0].Key) {
			id = cs.groupPrefix(seriesKey(shares[0]))
		} else {
			id = cs.groupPrefix(known[0].Key)
		}
		known = carry.From(known, id)
		n := countLeading(shares, func(s share) bool { return strings.HasPrefix(seriesKey(s), id) })
		k := countLeading(known, func(s *carry.Series) bool { return strings.HasPrefix(s.Key, id) })
		if n > 0 || slices.ContainsFunc(known[:k], func(s *carry.Series) bool { return cs.plan.Lasts(s.Newest(), start) }) {
			cs.listSeriesResult(e, start, end, groupID(id), shares[:n], known[:k])
		}
		shares, known = shares[n:], known[k:]
	}
	e.Carry.Sort()
}

// listSeriesResult adds the result of one group, which may have no shares.
func (cs *Store) listSeriesResult(e Emission, start, end int64, id groupID, shares []share, known []*carry.Series) {
	c := &cs.emitter
	r := stream.Result{Sink: e.Sink, Key: e.Key, Shard: e.Shard, Start: start, End: end}
	switch {
	case len(cs.plan.Groups) == 0:
	case len(shares) > 0 && len(cs.plan.Groups) == cs.plan.Keys:
		r.Group, r.Key = shares[0].state.group.name()
	default:
		r.Group, r.Key = (&group{id: id}).name()
	}
	carried := c.allocValues(len(c.follower.outputs))
	c.follower.followGroup(carried, shares, known)
	c.addResult(&r, e.Fields, shares, carried)
}

// seriesKey is the key of a share's series.
func seriesKey(s share) string {
	if s.state.group == nil {
		return ""
	}
	return string(s.state.group.id)
}

// groupPrefix is the start of a series' key that identifies its group.
func (cs *Store) groupPrefix(key string) string {
	end := 0
	for range cs.plan.Groups {
		end += lengthBytes + int(binary.BigEndian.Uint32([]byte(key[end:end+lengthBytes])))
	}
	return key[:end]
}

// countLeading is how many items from the first one on have a property.
func countLeading[T any](items []T, has func(T) bool) (n int) {
	for n < len(items) && has(items[n]) {
		n++
	}
	return n
}

// fillCarried puts the carried values of a result's fields among their other operations, and returns
// those of the calls. The order is that of follower.reads.
func (c *emitter) fillCarried(r *stream.Result, carried []float64) (ofCalls []float64) {
	ofCalls, carried = carried[:len(c.plan.Calls)], carried[len(c.plan.Calls):]
	for _, values := range r.Fields {
		for i := range values {
			if c.plan.Operations[i%len(c.plan.Operations)].OfTotal != nil {
				values[i], carried = carried[0], carried[1:]
			}
		}
	}
	return ofCalls
}
