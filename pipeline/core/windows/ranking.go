package windows

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file ranks the results of one window for top. A result's score is the value of top.by (see having.go), and a
// ranking is the results that have the same values in the groups of top.per. With n: 2 and per: region, that gives:
//
//	region        north   north   north   north   south   south
//	product       A       B       C       D       A       B
//	score         7       9       7       4       NaN     1
//	ties: keep    2       1       2       -       -       1
//	ties: break   2       1       -       -       -       1
//
// The ranks follow from the scores and the groups alone, and never from the order in which the results are given.

// rank is the position of a result in its ranking, from 1, or one of the constants below.
type rank int32

const (
	// unranked is a result that is written without a position, because top does not apply to its window.
	unranked rank = 0
	// notWritten is a result that having or top leaves out.
	notWritten rank = -1
)

// value returns the rank as a result has it. NaN means no value.
func (r rank) value() float64 {
	if r == unranked {
		return nan
	}
	return float64(r)
}

// groupReader appends the group values of the window's i-th result to dst.
type groupReader func(dst []stream.GroupValue, i int) []stream.GroupValue

// ranker ranks the results of one window after another.
type ranker struct {
	n          int // top.n
	breaksTies bool
	per        []planner.ResultRead
	evidence   []nameEvidence // for each of per (see unusable.go)

	// scores and groupOf describe the results of the window that is being ranked.
	scores  []float64
	groupOf groupReader

	// Scratch memory. A candidate is a result with a score. Its pair has a hash of its values of per, and its index.
	candidates  []pair
	left, right []stream.GroupValue
}

func newRanker(plan *planner.Plan) *ranker {
	return &ranker{
		n:          plan.Spec.Top.N,
		breaksTies: plan.BreaksTies(),
		per:        plan.TopPer,
		evidence:   make([]nameEvidence, len(plan.TopPer)),
	}
}

// rankAll sets ranks[i] for each result of a window. A result whose score is NaN takes no place in its ranking.
func (rk *ranker) rankAll(ranks []rank, scores []float64, groupOf groupReader) {
	rk.scores = scores
	rk.groupOf = groupOf
	rk.candidates = rk.candidates[:0]
	for i, score := range scores {
		ranks[i] = notWritten
		hash := rk.hashOfPer(i)
		if !missing(score) {
			rk.candidates = append(rk.candidates, pairOf(hash, uint32(i)))
		}
	}

	// Sorting by hash brings each ranking together, without a table that has an entry for each of them.
	slices.Sort(rk.candidates)
	for rest := rk.candidates; len(rest) > 0; {
		size := rk.gatherFirstRanking(rest)
		rk.rankOne(ranks, rest[:size])
		rest = rest[size:]
	}
	rk.groupOf = nil // It refers to the memory of the window, which may be released.
}

// hashOfPer returns a hash of the values that a result has for per. It also notes which entries the result has.
func (rk *ranker) hashOfPer(i int) uint32 {
	if len(rk.per) == 0 {
		return 0
	}
	rk.left = rk.groupOf(rk.left[:0], i)
	var hash uint64
	for p := range rk.per {
		read := &rk.per[p]
		value := rk.left[read.Index].Entry(read.Entry)
		rk.evidence[p].noteValue(read, value, true)
		hash = mixText(hash, []byte(value))
	}
	return uint32(hash ^ hash>>32)
}

// gatherFirstRanking moves the ranking of the first candidate to the front, and returns its size. The candidates must
// be sorted by hash. Several rankings can have the same hash, so the values themselves are compared too.
func (rk *ranker) gatherFirstRanking(candidates []pair) int {
	if len(rk.per) == 0 {
		return len(candidates)
	}
	hash := candidates[0].high()
	rk.left = rk.groupOf(rk.left[:0], int(candidates[0].low()))
	size := 1
	for i := 1; i < len(candidates) && candidates[i].high() == hash; i++ {
		rk.right = rk.groupOf(rk.right[:0], int(candidates[i].low()))
		if rk.haveSamePer(rk.left, rk.right) {
			candidates[size], candidates[i] = candidates[i], candidates[size]
			size++
		}
	}
	return size
}

func (rk *ranker) haveSamePer(a, b []stream.GroupValue) bool {
	for p := range rk.per {
		read := &rk.per[p]
		if !bytes.Equal(a[read.Index].Entry(read.Entry), b[read.Index].Entry(read.Entry)) {
			return false
		}
	}
	return true
}

// rankOne sets the ranks of those candidates of one ranking that are written. There must be a candidate.
func (rk *ranker) rankOne(ranks []rank, candidates []pair) {
	winners := rk.sortWinners(candidates)
	var position rank
	for i, c := range candidates[:winners] {
		sharesPosition := i > 0 && rk.compare(candidates[i-1], c) == 0
		if !sharesPosition {
			position = rank(i + 1)
		}
		ranks[c.low()] = position
	}
	if rk.breaksTies {
		return
	}
	last := candidates[winners-1]
	for _, c := range candidates[winners:] {
		if rk.compare(last, c) == 0 {
			ranks[c.low()] = position
		}
	}
}

// sortWinners moves the best n candidates to the front, in their order, and returns how many there are.
//
// It collects up to 2n of them, and then drops the worse half. Each such sort follows at least n further candidates, so
// the time for each candidate is O(log n).
func (rk *ranker) sortWinners(candidates []pair) int {
	collected := 0
	hasDropped := false // From then on, a candidate has to beat the n-th.
	for i, c := range candidates {
		if hasDropped && rk.compare(c, candidates[rk.n-1]) >= 0 {
			continue
		}
		candidates[collected], candidates[i] = c, candidates[collected]
		collected++
		if collected-rk.n == rk.n {
			slices.SortFunc(candidates[:collected], rk.compare)
			collected = rk.n
			hasDropped = true
		}
	}
	slices.SortFunc(candidates[:collected], rk.compare)
	return min(collected, rk.n)
}

// compare returns a negative number if the candidate a ranks before b, and 0 if they share a position.
func (rk *ranker) compare(a, b pair) int {
	byScore := cmp.Compare(rk.scores[b.low()], rk.scores[a.low()])
	if byScore != 0 || !rk.breaksTies {
		return byScore
	}
	rk.left = rk.groupOf(rk.left[:0], int(a.low()))
	rk.right = rk.groupOf(rk.right[:0], int(b.low()))
	return slices.CompareFunc(rk.left, rk.right, stream.GroupValue.Compare)
}

// assignRanks gives the listed results from the index first on the ranks at the front of a list, and returns the rest of
// the list. The list is empty if the plan has neither having nor top.
func (em *emitter) assignRanks(first int, ranks []rank) []rank {
	n := min(len(em.origins)-first, len(ranks))
	for i, r := range ranks[:n] {
		em.origins[first+i].rank = r
	}
	return ranks[n:]
}
