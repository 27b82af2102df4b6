package windows

import "github.com/aggrun/aggrun/pipeline/core/stream"

// This file lists the results of a very large window in pages, each of which uses the memory of the one before. All
// pages are written in the same commit, but as one list they would take more memory than the window itself.
//
// A window has a result for each group. The result is made of shares: the states that the group has in all panes
// (stretches of event time) of the window, and in all partitions.
//
// For example, suppose that MostResults is 1,000 and a window has 2,500 groups. Emit lists the first 1,000, and
// Unlisted is then 1,500. Once the client has sent those, NextPage lists another 1,000, and after that the last 500.
// MostResults is the number of results that a commit usually takes.

// unlistedGroups is the rest of a window whose results are listed in pages. It is zero if there is no such window.
type unlistedGroups struct {
	Emission
	// start and end are the bounds of the window, as event times in ns.
	start, end int64
	// groupCount is the number of groups that are not listed yet. Their shares are in shares, sorted by group, or else
	// still in the sorter.
	shares     []share
	groupCount int
	// ranks has an entry for each of these groups. It is empty if the plan has neither having nor top.
	ranks []rank
	// pastFirstPage is true once NextPage has been called. emitter.results is then no longer the list that Emit made.
	pastFirstPage bool
}

// ListInPages lets Emit stop within a window that has more than MostResults groups. The caller then has to get the
// other results from NextPage.
//
// It has no effect on a plan with exact quantiles, because computing these can take longer than a transaction may last.
// Nor has it on a plan with an updates topic, which lists each result twice.
func (s *Store) ListInPages() {
	s.inPages = s.plan.ExactQuantiles() == "" && !s.plan.Spec.Updates.Enabled()
}

// Unlisted returns how many results are left for NextPage. They have the window and the sink of the last listed one.
func (s *Store) Unlisted() int { return s.emitter.unlisted.groupCount }

// NextPage lists up to MostResults of the unlisted results. From then on, the argument of Compute counts from the first
// of these.
//
// The caller must be done with all earlier results. Those that Emit has listed stay in their list, but lose their
// values. Those of an earlier call of NextPage are overwritten.
func (s *Store) NextPage() []stream.Result {
	em := &s.emitter
	rest := &em.unlisted
	if !rest.pastFirstPage {
		// The commit still holds the list that Emit made, so the further pages get one of their own.
		rest.pastFirstPage = true
		em.results = make([]stream.Result, 0, min(rest.groupCount, s.MostResults()))
	}
	em.beginPage() // empties em.results, and reuses the memory of their values
	if len(rest.shares) == 0 {
		rest.shares = em.sorter.take(s.MostResults())
	}
	rest.shares = s.listGroups(rest.Emission, rest.start, rest.end, rest.shares, s.MostResults())
	rest.ranks = em.assignRanks(0, rest.ranks)
	rest.groupCount -= len(em.results)
	return em.results
}

// listFirstPage adds the results of the window from start to end. If pages are allowed, it adds at most MostResults,
// and leaves the others to NextPage. The sorter has the panes of the window.
func (s *Store) listFirstPage(e Emission, start, end int64) {
	em := &s.emitter
	st := &em.sorter
	st.sort(&s.tables.groups)
	limit := st.groupsLeft
	// If the schema of the sink depends on the values of results, all of them are needed before the first is written.
	if s.inPages && !s.schemaNeedsValues() {
		limit = s.MostResults()
	}

	var shares []share
	var ranks []rank
	if em.chooser == nil {
		shares = st.take(limit)
	} else { // having and top choose among all groups
		all := st.take(st.groupsLeft)
		shares, ranks = s.chooseGroups(e, start, end, all)
	}
	first := len(em.results)
	rest := s.listGroups(e, start, end, shares, limit)
	ranks = em.assignRanks(first, ranks)
	em.markForLeftOut(first) // The engine gives the further pages the warnings of the window.
	if len(rest) == 0 && st.groupsLeft == 0 {
		return
	}
	em.unlisted = unlistedGroups{Emission: e, start: start, end: end, shares: rest, groupCount: st.groupsLeft, ranks: ranks}
	for len(rest) > 0 {
		em.unlisted.groupCount++
		rest = rest[countFirstGroup(rest):]
	}
}

// listGroups adds a result for each of the first groups in shares, but for no more than limit. It returns the shares of
// the remaining groups. shares must be sorted by group.
func (s *Store) listGroups(e Emission, start, end int64, shares []share, limit int) []share {
	for ; len(shares) > 0 && limit > 0; limit-- {
		n := countFirstGroup(shares)
		s.listResult(e, start, end, shares[:n])
		shares = shares[n:]
	}
	return shares
}

// countFirstGroup returns how many shares in a row have the group of the first one. shares must not be empty.
func countFirstGroup(shares []share) int {
	n := 1
	for n < len(shares) && shares[n].state.group == shares[0].state.group {
		n++
	}
	return n
}
