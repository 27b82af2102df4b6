package functions

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

// ids append a row for an id, in the ways in which producers name things.
var ids = map[string]func(rows *Rows, id int64){
	"integers": func(rows *Rows, id int64) { rows.X = append(rows.X, float64(id)) },
	"large integers": func(rows *Rows, id int64) {
		rows.X, rows.XRests = append(rows.X, float64(1<<62+id)), append(rows.XRests, Rest(1<<62+id))
	},
	"strings": func(rows *Rows, id int64) {
		rows.X, rows.Strings = append(rows.X, math.NaN()), append(rows.Strings, fmt.Appendf(nil, "device-%d", id))
	},
}

func rowsOfIDs(kind string, first int64, n int) Rows {
	rows := Rows{Times: make([]int64, n)}
	for i := range int64(n) {
		ids[kind](&rows, first+i)
	}
	return rows
}

// The count is exact up to mostHashes. Beyond, the errors are those that the table states. Neither
// partitions nor values that come again change a result.
func TestApproximateCounts(t *testing.T) {
	for kind := range ids {
		r := rand.New(rand.NewPCG(41, 42))
		sum, squares, trials := 0.0, 0.0, 0.0
		for range testsize.Rounds(4, 40) {
			for _, n := range []int{1, mostHashes, mostHashes + 1, 3000, 20_000, 50_000, testsize.Rounds(80_000, 500_000)} {
				rows := rowsOfIDs(kind, r.Int64N(1e9), n)
				whole, parts := foldRows(r, Cardinality, rows, nil), foldRows(r, Cardinality, rows, randomEnds(r, n))
				parts.Merge(whole)
				got, _ := whole.(*cardinality).estimate()
				off := got/float64(n) - 1
				if snapshot(whole) != snapshot(parts) || math.Abs(off) > 0.033 || n <= mostHashes && off != 0 {
					t.Fatalf("%d %s: %v; the same in parts: %v", n, kind, got, snapshot(whole) == snapshot(parts))
				}
				if n > mostHashes {
					sum, squares, trials = sum+off, squares+off*off, trials+1
				}
			}
		}
		if bias, spread := sum/trials, math.Sqrt(squares/trials); math.Abs(bias) > 0.004 || spread > 0.009 {
			t.Errorf("%s: bias %.4f, standard error %.4f", kind, bias, spread)
		}
	}
}

// Workers of different releases take over from each other, so the hashes must not change.
func TestApproximateCountsAreFixed(t *testing.T) {
	for kind, want := range map[string]float64{"integers": 10071, "large integers": 9838, "strings": 10164} {
		rows, c := rowsOfIDs(kind, 0, 10_000), new(cardinality)
		c.AddRows(&rows)
		if got, _ := c.estimate(); got != want {
			t.Errorf("%s: %v, want %v", kind, got, want)
		}
	}
}
