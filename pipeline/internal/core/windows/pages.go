package windows

import "github.com/aggrun/aggrun/pipeline/internal/core/stream"

// This file lists the results of a large window in pages, each in the memory of the one before. All
// of them are in one commit, but as a list they would take more memory than the window itself.

// unlistedGroups are the groups that a window has beyond its first page.
type unlistedGroups struct {
	Emission
	start, end int64
	shares     []share // in the order of their groups
	results    int
	paged      bool // the first page is no longer the emitter's
}

// ListInPages lets Emit stop in a window that has more than MostResults groups. The caller has to get
// the others from NextPage. Plans with exact quantiles go on listing all: computing these can
// take longer than a transaction may. So do plans with updates, which list each result twice.
func (s *Store) ListInPages() {
	s.inPages = s.plan.ExactQuantiles() == "" && !s.plan.Spec.Updates.Enabled()
}

// Unlisted is how many results follow those that were listed. They have the window and the sink of
// the last one.
func (s *Store) Unlisted() int { return s.emitter.unlisted.results }

// NextPage lists more of the unlisted results, and Compute counts from the first of them. Earlier results
// must have been used by now: those that Emit listed lose their values, and those of the last page are gone.
func (s *Store) NextPage() []stream.Result {
	em := &s.emitter
	u := &em.unlisted
	if !u.paged {
		u.paged = true
		em.results = make([]stream.Result, 0, min(u.results, s.MostResults()))
	}
	em.beginPage()
	u.shares = s.listGroups(u.Emission, u.start, u.end, u.shares, s.MostResults())
	u.results -= len(em.results)
	return em.results
}

// listFirstPage adds the results of a window, or its first page. The shares are in the order of their groups.
func (s *Store) listFirstPage(e Emission, start, end int64, shares []share) {
	em := &s.emitter
	most := len(shares)
	if s.inPages && !s.schemaNeedsValues() { // else the schema of the sink depends on all of them
		most = s.MostResults()
	}
	shares = s.listGroups(e, start, end, shares, most)
	if len(shares) == 0 {
		return
	}
	em.unlisted = unlistedGroups{Emission: e, start: start, end: end, shares: shares}
	for ; len(shares) > 0; shares = shares[countFirstGroup(shares):] {
		em.unlisted.results++
	}
}

// listGroups adds the results of the first groups, and returns the shares of the others.
func (s *Store) listGroups(e Emission, start, end int64, shares []share, most int) []share {
	for ; len(shares) > 0 && most > 0; most-- {
		n := countFirstGroup(shares)
		s.listResult(e, start, end, shares[:n])
		shares = shares[n:]
	}
	return shares
}

// countFirstGroup is how many of the shares have the group of the first.
func countFirstGroup(shares []share) int {
	n := 1
	for n < len(shares) && shares[n].state.group.is(shares[0].state.group) {
		n++
	}
	return n
}
