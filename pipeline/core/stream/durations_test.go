package stream

import (
	"math"
	"testing"
)

func TestDurationsStayAtTheLimit(t *testing.T) {
	const most = math.MaxInt64
	for i, c := range [][2]int64{
		{Plus(-5, 2, 4), 1}, {Plus(most-2, 1), most - 1}, {Plus(1, most/2, most/2, 1), most}, {Plus(None, most), -1},
		{Minus(5, 7), -2}, {Minus(-2, most), None}, {Minus(None, 1), None},
		{Times(4, 3), 12}, {Times(4, most/4), most - 3}, {Times(4, most/4+1), most},
	} {
		if c[0] != c[1] {
			t.Errorf("case %d: got %d, want %d", i, c[0], c[1])
		}
	}
}
