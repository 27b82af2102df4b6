package outlook

import (
	"math/rand/v2"
	"testing"
	"time"
)

// Shards write their windows in any order. Each entry has to count exactly the results in its range.
func TestWrittenIsBoundedAndForgetsNothing(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		var list Written
		results := map[string]map[int64]int64{"a": {}, "b": {}}
		total := random.Int64N(60)
		for range total {
			cause := []string{"a", "b"}[random.IntN(2)]
			at := random.Int64N(30)
			results[cause][at]++
			list.Add(Entry{Cause: cause, From: time.Unix(at, 0), To: time.Unix(at+1, 0), Results: 1})
		}
		for _, e := range list {
			var want int64
			for at := e.From.Unix(); at < e.To.Unix(); at++ {
				want += results[e.Cause][at]
				if results[e.Cause][at] == 0 && !e.Sparse {
					t.Errorf("seed %d: %v includes the clean window %d", seed, e, at)
				}
			}
			if e.Results != want {
				t.Errorf("seed %d: %v has %d results, want %d", seed, e, e.Results, want)
			}
			total -= e.Results
		}
		if total != 0 || len(list) > 2*mostStretches {
			t.Errorf("seed %d: %d entries lack %d results", seed, len(list), total)
		}
	}
}
