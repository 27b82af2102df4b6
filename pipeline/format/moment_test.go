package format

import (
	"math"
	"math/big"
	"math/rand/v2"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

func TestNanoseconds(t *testing.T) {
	for _, c := range []struct {
		v    float64
		unit string
		want int64
	}{
		{1700000000.3, "s", 1_700_000_000_300_000_000},
		{-1700000000.3, "s", -1_700_000_000_300_000_000},
		{0.0000015, "s", 2000},
		{1700000000300.25, "ms", 1_700_000_000_300_250_000},
		{1700000000300000.25, "us", 1_700_000_000_300_000_250},
		{-0.0005, "us", -1},
		{1700000000300000256, "ns", 1_700_000_000_300_000_256},
		{0.4, "ns", 0},
	} {
		if got, err := nanoseconds(c.v, Ticks[c.unit]); err != nil || got != c.want {
			t.Errorf("%v %s is %d, %v, want %d", c.v, c.unit, got, err, c.want)
		}
	}
	for _, v := range []float64{math.Inf(1), math.Inf(-1), 1e300, -1e300, 0x1p63} {
		if got, err := nanoseconds(v, 1); err != errRange {
			t.Errorf("%v is %d, %v", v, got, err)
		}
	}
}

// TestNanosecondsRandom compares with exact arithmetic.
func TestNanosecondsRandom(t *testing.T) {
	g := rand.New(rand.NewPCG(9, 10))
	for range testsize.Rounds(10_000, 100_000) {
		unit := []string{"s", "ms", "us", "ns"}[g.IntN(4)]
		tick := Ticks[unit]
		v := g.NormFloat64() * math.Pow(10, float64(g.IntN(25)-5))
		got, err := nanoseconds(v, tick)
		exact := new(big.Rat).SetFloat64(v)
		exact.Mul(exact, big.NewRat(tick, 1))
		beyond := new(big.Rat).Abs(exact).Cmp(big.NewRat(Furthest, 1)) > 0
		resolution := int64(1)
		if unit == "s" {
			resolution = 1000
		}
		if (err != nil) != beyond || err == nil && !near(got, exact, resolution) {
			t.Fatalf("%v %s is %d, %v", v, unit, got, err)
		}
	}
}

// near reports whether ns is want, rounded to a multiple of resolution. It allows
// for the product that is rounded, which is itself a float64.
func near(ns int64, want *big.Rat, resolution int64) bool {
	off, _ := new(big.Rat).Sub(want, big.NewRat(ns, 1)).Float64()
	size, _ := want.Float64()
	return ns%resolution == 0 && math.Abs(off) <= float64(resolution)/2*(1+1e-9)+math.Abs(size)*0x1p-53*float64(resolution-1)/float64(resolution)
}
