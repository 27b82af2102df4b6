package windows

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// ranksOf ranks results that have two integers as their group, for each value of the first.
func ranksOf(n int, breaksTies bool, groups [][2]int64, scores []float64) []rank {
	rk := &ranker{n: n, breaksTies: breaksTies, per: []planner.ResultRead{{Index: 0}}, evidence: make([]nameEvidence, 1)}
	ranks := make([]rank, len(scores))
	rk.rankAll(ranks, scores, func(dst []stream.GroupValue, i int) []stream.GroupValue {
		return append(dst, stream.AppendKeyInteger(nil, groups[i][0]), stream.AppendKeyInteger(nil, groups[i][1]))
	})
	return ranks
}

func TestRanksCountTheResultsAhead(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		n := 1 + random.IntN(6)
		breaksTies := seed%2 == 0
		var groups [][2]int64
		var scores []float64
		for _, id := range random.Perm(random.IntN(80)) {
			groups = append(groups, [2]int64{random.Int64N(3), int64(id - 20)})
			scores = append(scores, []float64{nan, -1, 0, 1, float64(random.IntN(9))}[random.IntN(5)])
		}

		var want []rank
		for i, g := range groups {
			position := rank(1)
			for k, other := range groups {
				winsTie := breaksTies && scores[k] == scores[i] && other[1] < g[1]
				if other[0] == g[0] && (scores[k] > scores[i] || winsTie) {
					position++
				}
			}
			if int(position) > n || missing(scores[i]) {
				position = notWritten
			}
			want = append(want, position)
		}
		if got := ranksOf(n, breaksTies, groups, scores); !slices.Equal(got, want) {
			t.Fatalf("seed %d: got %v, want %v", seed, got, want)
		}
	}
}

func TestRankingsWithTheSameHashStayApart(t *testing.T) {
	rk := &ranker{per: []planner.ResultRead{{Index: 0}}, evidence: make([]nameEvidence, 1)}
	rk.groupOf = func(dst []stream.GroupValue, i int) []stream.GroupValue {
		return append(dst, stream.AppendKeyInteger(nil, int64(i)))
	}
	byHash := map[uint32]int64{}
	for b := int64(0); ; b++ { // Two of about 80,000 values have the same hash.
		hash := rk.hashOfPer(int(b))
		a, collides := byHash[hash]
		if !collides {
			byHash[hash] = b
			continue
		}
		got := ranksOf(1, true, [][2]int64{{a, 1}, {b, 1}, {a, 2}, {b, 2}}, []float64{1, 2, 3, 1})
		if want := []rank{notWritten, 1, 1, notWritten}; !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
		return
	}
}
