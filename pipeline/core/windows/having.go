package windows

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
)

// This file applies having and top to the results of one window. All partitions that write to a sink form one shard,
// because top is refused under shard: partition. So the results of a window are all that its sink gets for that window.
//
// Each result gets a score, which is the value of top.by, or 0 without top. The score is NaN if having is not true, or
// if top.by has no value. The results that have a score are then ranked (see ranking.go). With having: count > 1, n: 2
// and by: speed:
//
//	group   A     B     C     D     E
//	count   5     1     3     2     4
//	speed   9     12    7     7     4
//	score   9     NaN   7     7     4
//	kept    yes   no    yes   yes   no
//
// A result is scored in scratch memory, and computed again if it is written. So a window with a million groups needs
// only a few more numbers for each of them, and the results that are kept can still be sent gradually and in pages.

// chooser holds what is needed to choose among results. A plan without having and top has none.
type chooser struct {
	having, topBy *resultEvaluator // nil if the spec does not have it
	ranker        *ranker          // nil without top

	// appliesHaving and appliesTop are set for each window by beginWindow.
	appliesHaving, appliesTop bool
	// scores has the scores of the window's results so far, and ranks has what setRanks has made of them.
	scores []float64
	ranks  []rank
	// leftOut counts the results that the commit that is being built leaves out.
	leftOut int
	// warned has the window's results that have a warning of their own. leftOutUnexpected says that setRanks has left out one
	// with a row that has failed source.expect, and leftOutWarnings has all that it has left out of the commit.
	warned            []warnedScore
	leftOutUnexpected bool
	leftOutWarnings   []warned.Range

	// Scratch memory for the groups of the window, and for the result that is being scored.
	groups []groupNumber
	values []float64
	fields [][]float64
	group  []stream.GroupValue
}

// warnedScore has the warnings and the window of the result at an index in chooser.scores.
type warnedScore struct {
	warned.Range
	index int
}

func newChooser(plan *planner.Plan) *chooser {
	if !plan.LeavesOutResults() {
		return nil
	}
	c := &chooser{}
	if plan.Having != nil {
		c.having = newResultEvaluator(plan, plan.Having)
	}
	if plan.TopBy != nil {
		c.topBy = newResultEvaluator(plan, plan.TopBy)
		c.ranker = newRanker(plan)
	}
	return c
}

// LeftOut returns what having and top have left out since ResetResults.
func (s *Store) LeftOut() stream.LeftOut {
	c := s.emitter.chooser
	if c == nil {
		return stream.LeftOut{}
	}
	return stream.LeftOut{Results: c.leftOut, Unusable: c.unusableNames()}
}

// LeftOutWarnings returns the warnings of the results that LeftOut counts, each with the times of its window.
func (s *Store) LeftOutWarnings() []warned.Range {
	if c := s.emitter.chooser; c != nil {
		return c.leftOutWarnings
	}
	return nil
}

// Considered returns how many results have been listed or left out since ResetResults. Both count against the size of
// a commit, which also limits the time that it takes to build one.
func (s *Store) Considered() int {
	n := len(s.emitter.results) + s.emitter.leadInResults
	if c := s.emitter.chooser; c != nil {
		n += c.leftOut
	}
	return n
}

// ChooseResults removes the results that having and top leave out, among those from the index first on. With top, these
// must be the results of one window, and must not have their values yet.
func (s *Store) ChooseResults(e Emission, first int) {
	em := &s.emitter
	c := em.chooser
	if c == nil || first == len(em.results) {
		return
	}
	if c.topBy != nil {
		shareSeriesWarnings(em.results[first:])
	}
	c.beginWindow(e, em.origins[first].blanks)
	for i := first; i < len(em.results); i++ {
		c.scores = append(c.scores, em.score(em.results[i], &em.origins[i]))
	}

	c.setRanks(func(dst []stream.GroupValue, i int) []stream.GroupValue {
		return append(dst, em.results[first+i].Group...)
	})
	em.assignRanks(first, c.ranks)
	em.keepResults(first, func(origin *resultOrigin) bool { return origin.rank != notWritten })
	em.markForLeftOut(first)
}

// keepResults removes the results from the index first on whose origins keep rejects, and counts them as left out.
func (em *emitter) keepResults(first int, keep func(*resultOrigin) bool) {
	kept := first
	for i := first; i < len(em.results); i++ {
		if keep(&em.origins[i]) {
			em.results[kept] = em.results[i]
			em.origins[kept] = em.origins[i]
			kept++
		}
	}
	em.chooser.leftOut += len(em.results) - kept
	em.results = em.results[:kept]
	em.origins = em.origins[:kept]
	em.computedCount = min(em.computedCount, kept) // Either all of these results had their values, or none.
}

// chooseGroups does what ChooseResults does, but before the results of the window from start to end are listed. shares
// must be sorted by group, and is overwritten. chooseGroups returns the shares of the groups that are kept, and a rank
// for each of these groups. The ranks are valid until the next window is chosen from.
func (s *Store) chooseGroups(e Emission, start, end int64, shares []share) ([]share, []rank) {
	em := &s.emitter
	c := em.chooser
	c.beginWindow(e, em.inheritance.blanks)
	c.groups = c.groups[:0]
	for rest := shares; len(rest) > 0; {
		n := countFirstGroup(rest)
		c.groups = append(c.groups, rest[0].state.group)
		c.scores = append(c.scores, em.scoreGroup(e, start, end, rest[:n]))
		rest = rest[n:]
	}

	c.setRanks(func(dst []stream.GroupValue, i int) []stream.GroupValue {
		return appendValues(dst, em.tables.groups.id(c.groups[i]))
	})
	kept := shares[:0]
	keptRanks := c.ranks[:0]
	for _, r := range c.ranks {
		n := countFirstGroup(shares)
		if r != notWritten {
			kept = append(kept, shares[:n]...)
			keptRanks = append(keptRanks, r)
		} else {
			c.leftOut++
		}
		shares = shares[n:]
	}
	return kept, keptRanks
}

// beginWindow prepares for the results of a window. blanks says which of their values are missing only because an
// earlier version of the spec has begun the window, and is usually nil.
//
// An expression that reads such a value is not applied, because it would drop results that may qualify. If that is
// having, top is not applied either, since results that having should have removed could displace the right ones.
func (c *chooser) beginWindow(e Emission, blanks *planner.Blanks) {
	c.scores = c.scores[:0]
	c.warned = c.warned[:0]
	c.appliesHaving = false
	c.appliesTop = false
	if c.having != nil {
		c.having.bind(e)
		if c.having.readsBlank(e, blanks) {
			return
		}
		c.appliesHaving = true
	}
	if c.topBy != nil {
		c.topBy.bind(e)
		c.appliesTop = !c.topBy.readsBlank(e, blanks)
	}
}

// scoreGroup returns the score of the result that the shares of one group would give.
func (em *emitter) scoreGroup(e Emission, start, end int64, shares []share) float64 {
	c := em.chooser
	c.group = appendValues(c.group[:0], em.tables.groups.id(shares[0].state.group))

	last := len(em.results)
	em.addResult(&stream.Result{Start: start, End: end, Group: c.group}, e.Fields, shares, nil)
	score := em.score(em.results[last], &em.origins[last])
	em.shares = em.shares[:em.origins[last].from]
	em.results = em.results[:last]
	em.origins = em.origins[:last]
	return score
}

// score computes the values of a copy of a result, and returns its score, which the caller has to append to the scores.
func (em *emitter) score(r stream.Result, origin *resultOrigin) float64 {
	c := em.chooser
	valuesOfCommit := em.values
	fieldsOfCommit := em.fields
	em.values = c.values[:0]
	em.fields = c.fields[:0]
	em.compute(&r, origin)
	c.values = em.values
	c.fields = em.fields
	em.values = valuesOfCommit
	em.fields = fieldsOfCommit
	if r.Warnings != 0 { // A session of one record ends where it starts.
		c.warned = append(c.warned, warnedScore{warned.Range{Warning: r.Warnings, From: r.Start, To: max(r.End, r.Start+1)}, len(c.scores)})
	}

	switch {
	case c.appliesHaving && c.having.evaluate(&r) != 1:
		return nan
	case c.appliesTop:
		return c.topBy.evaluate(&r)
	}
	return 0
}

// setRanks gives each result of the window an entry in c.ranks, once all of them have their scores.
func (c *chooser) setRanks(groupOf groupReader) {
	c.ranks = slices.Grow(c.ranks[:0], len(c.scores))[:len(c.scores)]
	if c.appliesTop {
		c.ranker.rankAll(c.ranks, c.scores, groupOf)
	} else {
		for i, score := range c.scores {
			c.ranks[i] = unranked
			if missing(score) {
				c.ranks[i] = notWritten
			}
		}
	}
	c.leftOutUnexpected = false
	for _, w := range c.warned {
		if c.ranks[w.index] == notWritten {
			c.leftOutUnexpected = c.leftOutUnexpected || w.Warning.Has(stream.RowsUnexpected)
			c.leftOutWarnings = warned.Append(c.leftOutWarnings, w.Range)
		}
	}
}
