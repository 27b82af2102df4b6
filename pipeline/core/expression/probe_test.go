package expression

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

// A probe takes any expression. A call that it blames has no value in that row when it is evaluated alone.
func TestProbeOfRandomExpressions(t *testing.T) {
	blamed := 0
	for seed := range testsize.Seeds(1000, 25_000) {
		g := &generator{Rand: rand.New(rand.NewPCG(uint64(seed), 2)), fields: recordFields, left: 60, gaps: []int{0, 50}}
		c := compile(t, g, g.expression(g.kind(Number, Boolean, Text), 4))
		if c == nil {
			continue
		}
		d := g.rows(12)
		in := &Input{Rows: d.rows, Numbers: d.numbers, Texts: d.texts}
		probe := c.chosen.NewProbe()
		probe.Load(in)
		needs := slices.Repeat([]Need{Unused, Tolerated, Needed}, 4)
		probe.EachRead(Rounded, needs, func(r Read, of []Need) {
			if of[0] != Unused || slices.Max(of) > Needed {
				t.Fatalf("seed %d: %s has the needs %v in %s", seed, r.Name, of, c.source)
			}
		})
		for _, lost := range probe.Losses(Unread, needs) {
			blamed++
			call, err := zoned.Parse(lost.Call.String())
			if err != nil {
				t.Fatal(err)
			}
			checked, err := checkFor(g, call, Number)
			if err != nil {
				t.Fatal(err)
			}
			alone := checked.Compile(func(r Read) int { return fieldNamed(g, r.Name) }, Options{})
			if v := alone.NewEvaluator().Numbers(in)[lost.Row]; !math.IsNaN(v) {
				t.Fatalf("seed %d: %s is %g, but is blamed for %q", seed, call, v, lost.Value)
			}
		}
	}
	if blamed == 0 {
		t.Error("no expression had a loss")
	}
}
