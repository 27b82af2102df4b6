package windows

import (
	"encoding/binary"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/carry"
)

// This file lists the results of plans that have a series state, or carry: the last sample of each series, which one
// window hands to the next. A series is the samples of one counter or gauge. A plan has a carry if it uses functions of
// series, such as increase, or window.empty, which gives results to groups that have no records in a window.
//
// Each group state then holds one series in one pane (a stretch of event time) of one partition. The states that make
// up a window are its shares. The key of a series has the values of group_by, followed by those of the spec's series.
// So the id of a group is a prefix of the keys of all its series, and these are neighbours in the sorted shares and in
// the carry. With group_by: [site] and series: [meter], the two lists are walked side by side:
//
//	group    A            B      C
//	shares   A/1   A/2           C/1
//	carry    A/1          B/1    C/1   C/2
//
// A and C get a result. B gets one only with window.empty, and only if its last sample is less than max_gap old at the
// start of the window.
//
// Each window reads the carry and moves it on to the start of the next one. So the functions of series are computed at
// once, when a result is listed. All other values are computed later, by Store.Compute. Times are event times in ns.
//
// plan.Lasts(sampleTime, start) reports whether a sample is less than max_gap old at the start of a window. A group is
// known for as long as that holds for one of its samples. Emission.Carry is nil if the plan has no carry.

// nextEndWithEmpty returns the end of the first window after from that has a result, and whether there is one. end and
// found say the same of the first window that has records. from is a window end, or None before the first window.
//
// The two differ only with window.empty. As long as any group is still known, the very next window has a result.
func (s *Store) nextEndWithEmpty(e Emission, from, end int64, found bool) (int64, bool) {
	if e.Carry == nil || !s.plan.Spec.Window.Empty || from == stream.None {
		return end, found
	}
	nextStart := s.plan.EarliestOpenStart(from)
	anyGroupKnown := s.plan.Lasts(e.Carry.Latest(), nextStart)
	if !anyGroupKnown {
		return end, found
	}
	return s.plan.FirstEnd(s.plan.Pane(from)), true // the end of the very next window
}

// listCarriedWindow adds the results of the window [start, end) by group, and moves e.Carry on to the next window.
// shares must be sorted by the keys of their series.
func (s *Store) listCarriedWindow(e Emission, start, end int64, shares []share) {
	f := &s.emitter.follower
	// The last argument is 0, unless an earlier version of the spec has fed panes of the window under a larger max_gap.
	f.beginWindow(start, end, s.emitter.inheritance.maxGap())
	if bad, found := e.Warned.LastBad(start); found {
		f.lastBadTime = bad.To - 1
	}

	// A series is remembered for DifferenceGap, which for differences can be much longer than max_gap. The number of
	// those that have been silent for longer than max_gap is limited. The second condition keeps the subtraction from
	// overflowing, since None is the lowest int64.
	remembersSilentSeries := s.plan.DifferenceGap > s.plan.MaxGap
	if remembersSilentSeries && start > stream.None+s.plan.MaxGap {
		silentThrough := start - s.plan.MaxGap - 1
		e.Carry.LimitSilent(silentThrough, carry.MaxSilent)
	}
	f.findSince(shares) // from when on a counter that the carry lacks is really new, and may count from 0
	f.findMoved(shares)

	// Each round takes one group from the front of shares and of known.
	writesEmpty := s.plan.Spec.Window.Empty
	known := e.Carry.Series()
	for len(shares) > 0 || writesEmpty && len(known) > 0 {
		// The next group is the first one that has records, unless window.empty gives a result to an earlier one.
		mayComeFromCarry := writesEmpty && len(known) > 0
		var id string
		if len(shares) > 0 && (!mayComeFromCarry || s.tables.seriesKey(shares[0]) < known[0].Key) {
			id = s.groupPrefix(s.tables.seriesKey(shares[0]))
		} else {
			id = s.groupPrefix(known[0].Key)
		}
		known = carry.From(known, id) // without window.empty, this skips the groups that have no records

		shareCount := countLeading(shares, func(sh share) bool { return strings.HasPrefix(s.tables.seriesKey(sh), id) })
		knownCount := countLeading(known, func(series *carry.Series) bool { return strings.HasPrefix(series.Key, id) })

		// A group without records has a result as long as one of its series has a sample that is recent enough.
		isRecent := func(series *carry.Series) bool { return s.plan.Lasts(series.Newest(), start) }
		if shareCount > 0 || slices.ContainsFunc(known[:knownCount], isRecent) {
			s.listSeriesResult(e, start, end, groupID(id), shares[:shareCount], known[:knownCount])
		}
		shares = shares[shareCount:]
		known = known[knownCount:]
	}
	e.Carry.Sort() // the series that were added in this window join the list
}

// listSeriesResult adds the result of the group with an id, and computes its functions of series. shares has the
// group's states in the window, and known has its series in the carry. Both are sorted by key, and either may be empty.
func (s *Store) listSeriesResult(e Emission, start, end int64, id groupID, shares []share, known []*carry.Series) {
	em := &s.emitter
	r := stream.Result{Sink: e.Sink, Key: e.Key, Shard: e.Shard, Start: start, End: end}
	switch {
	case len(s.plan.Groups) == 0:
		// Without group_by, all results of the shard have the same key.
	case len(shares) > 0 && len(s.plan.Groups) == s.plan.Keys:
		// plan.Keys counts the names in group_by and series, so the key of a series has only the values of group_by.
		// The state's group is then that of the result, and caches its name.
		r.Group, r.Key = s.tables.groups.detailsOf(shares[0].state.group).name()
	default:
		r.Group, r.Key = id.name()
	}
	// The follower adds up the group's series, and moves them on in the carry. Compute hands out these values later.
	carried := em.allocValues(len(em.follower.outputs))
	em.follower.followGroup(carried, shares, known)
	r.Warnings = em.follower.warnings
	r.Rounded = em.follower.rounded
	em.addResult(&r, e.Fields, shares, carried)
}

// seriesKey returns the key of a share's series. It is "" if the spec has neither group_by nor series.
func (t *stateTables) seriesKey(sh share) string { return t.groups.idString(sh.state.group) }

// groupPrefix returns the start of a series' key that has the values of group_by, which is the id of its group. In a
// key, each value comes after its length.
func (s *Store) groupPrefix(key string) string {
	end := 0
	for range s.plan.Groups {
		end += lengthBytes + int(binary.BigEndian.Uint32([]byte(key[end:end+lengthBytes])))
	}
	return key[:end]
}

// countLeading returns how many items in a row match, from the first one on.
func countLeading[T any](items []T, matches func(T) bool) int {
	n := 0
	for n < len(items) && matches(items[n]) {
		n++
	}
	return n
}

// fillCarried hands out the values of the functions of series, which were computed when a result was listed.
//
// carried is in the order of follower.outputs. It begins with a value for each call in the plan's aggregates, and these
// are returned. The others belong to operations of fields, and are put into their places in r.Fields. That has a list
// for each source, with all operations of one field after the other.
func (em *emitter) fillCarried(r *stream.Result, carried []float64) []float64 {
	ofCalls := carried[:len(em.plan.Calls)]
	ofFields := carried[len(em.plan.Calls):]
	for _, values := range r.Fields {
		for i := range values {
			isFunctionOfSeries := em.plan.Operations[i%len(em.plan.Operations)].OfTotal != nil
			if isFunctionOfSeries {
				values[i] = ofFields[0]
				ofFields = ofFields[1:]
			}
		}
	}
	return ofCalls
}
