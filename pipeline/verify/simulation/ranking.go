package simulation

import (
	"cmp"
	"encoding/binary"
	"math"
	"math/big"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file judges the positions that top gives to results. It goes by their definition, and counts for each group how
// many others are ahead of it.

const (
	severalRankings = "a window with winners in several rankings"
	nullRanking     = "a ranking of the groups that have null in top.per"
	sharedRank      = "two results that share a rank"
	brokenTie       = "a result that top leaves out by its group alone"
	tieAgainstOrder = "a tie that is won by the group that is written later"
)

// positions returns the position of each group that top keeps, by its id.
func (s *script) positions(groups []followedGroup) map[string]int {
	top := s.spec.Top
	var values []float64
	var rankings []string
	for _, g := range groups {
		values = append(values, s.overResults[top.By].of(g))
		rankings = append(rankings, s.rankingOf(g.id))
	}
	kept := map[string]int{}
	winners := map[string]int{} // by ranking
	for i, g := range groups {
		larger := 0
		ahead := 0
		for k, other := range groups {
			isTie := k != i && values[k] == values[i]
			switch {
			case rankings[k] != rankings[i]:
			case values[k] > values[i]:
				larger++
				ahead++
			case isTie && top.Ties != spec.TiesBreak:
				s.noteIf(sharedRank, top.Rank != "")
			case isTie && slices.CompareFunc(split(other.id), split(g.id), compareValues) < 0:
				ahead++
				s.noteIf(tieAgainstOrder, other.id > g.id)
			}
		}
		s.noteIf(topMissing, math.IsNaN(values[i]))
		s.noteIf(leftOutByTop, ahead >= top.N)
		s.noteIf(brokenTie, ahead >= top.N && larger < top.N)
		if ahead < top.N && !math.IsNaN(values[i]) {
			kept[g.id] = ahead + 1
			winners[rankings[i]]++
			s.noteIf(tieAtLastPlace, winners[rankings[i]] == top.N+1)
			s.noteIf(nullRanking, len(top.Per) == 1 && rankings[i] == "[null]")
		}
	}
	s.noteIf(severalRankings, len(winners) > 1)
	return kept
}

// rankingOf returns the values that a group has for top.per, in JSON.
func (s *script) rankingOf(group string) string {
	var values []stream.GroupValue
	for _, name := range s.spec.Top.Per {
		values = append(values, stream.GroupValue(split(group)[slices.Index(s.spec.GroupBy, name)]))
	}
	return inJSON(joined(values))
}

// compareValues orders two values of a group as the manual says: booleans, numbers, strings, and then null.
func compareValues(a, b string) int {
	class := func(v string) int {
		if v == "" {
			return 3
		}
		return map[byte]int{'b': 0, 'i': 1, 'd': 1, 't': 2}[v[0]]
	}
	if class(a) == 1 && class(b) == 1 {
		return exactNumber(a).Cmp(exactNumber(b))
	}
	return cmp.Or(cmp.Compare(class(a), class(b)), strings.Compare(a, b))
}

func exactNumber(v string) *big.Float {
	bits := binary.BigEndian.Uint64([]byte(v[1:]))
	if v[0] == 'i' {
		return new(big.Float).SetInt64(int64(bits))
	}
	return big.NewFloat(math.Float64frombits(bits))
}

// checkRank judges the rank of the first result, if it has one. It returns that result without its rank, as a list that
// is empty if results is. leftOut must have been called for the window.
func (j *judge) checkRank(results []stream.Result) []stream.Result {
	if top := j.s.spec.Top; top == nil || top.Rank == "" || len(results) == 0 {
		return results
	}
	r := results[0]
	last := len(r.Aggregates) - 1
	if want := j.w.positions[joined(r.Group)]; r.Aggregates[last] != float64(want) {
		j.violate("V2: %s: window %s, group %s has the rank %v, should be %d", r.Sink, j.w.clockTime(r.Start), r.Key, r.Aggregates[last], want)
	}
	r.Aggregates = r.Aggregates[:last]
	return []stream.Result{r}
}
