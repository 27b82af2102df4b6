package engine

import (
	"math/rand/v2"
	"strconv"
	"testing"
)

// The sender that is named has the most rows by an exact count, and one that has most of all rows is always named.
func TestMainSender(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		var all, commit Losses
		exact := map[string]int64{}
		others := 1 + rng.IntN(40)
		share := rng.Float64()
		for range 1 + rng.IntN(200) {
			name := strconv.Itoa(rng.IntN(others))
			if rng.Float64() < share {
				name = "0"
			}
			exact[name]++
			commit[Late].Records++
			commit[Late].Rows++
			commit[Late].senders.add(name, 1)
			if rng.IntN(30) == 0 {
				all.Add(&commit)
				commit = Losses{}
			}
		}
		all.Add(&commit)

		got, hasAll := all[Late].MainSender()
		for name, rows := range exact {
			isBeaten := got != "" && name != got && rows >= exact[got]
			isMissed := 3*rows > 2*all[Late].Rows && name != got
			if isBeaten || isMissed || hasAll != (len(exact) == 1) {
				t.Fatalf("got %q and %v for %v", got, hasAll, exact)
			}
		}
	}
}
