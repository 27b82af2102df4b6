package detect

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// Each case says how many records the two partitions of a topic receive in each second of two hours.
func TestStoppedPartitions(t *testing.T) {
	type rate func(second int) int64
	when := func(active func(int) bool) rate {
		return func(second int) int64 {
			if active(second) {
				return 10
			}
			return 0
		}
	}
	steady := when(func(int) bool { return true })
	stops := when(func(s int) bool { return s <= 600 })
	stopsSoonAfter := when(func(s int) bool { return s <= 602 })
	pauses := when(func(s int) bool { return s <= 600 || s >= 690 })
	cycles := when(func(s int) bool { return s%900 <= 300 })
	bursts := when(func(s int) bool { return s%900 < 60 })
	rng := rand.New(rand.NewPCG(1, 2))
	for name, c := range map[string]struct {
		rates   [2]rate
		changes []int    // the seconds at which the problem appears and clears
		logged  bool     // the whole topic is said to have stopped
		stalls  [][2]int // the seconds from and until which the worker is stuck in a commit
		waits   bool     // the spec has the default idle
	}{
		"one stops":        {rates: [2]rate{steady, stops}, changes: []int{660}},
		"one stops twice":  {rates: [2]rate{steady, when(func(s int) bool { return s%3600 <= 600 })}, changes: []int{660, 3600, 4260}},
		"both stop":        {rates: [2]rate{stops, stops}, logged: true},
		"only one returns": {rates: [2]rate{when(func(s int) bool { return s <= 600 || s >= 900 }), stops}, changes: []int{960}, logged: true},
		"a stray record":   {rates: [2]rate{steady, when(func(s int) bool { return s <= 600 || s == 900 })}, changes: []int{660, 900, 960}},
		"a duty cycle":     {rates: [2]rate{steady, cycles}, changes: []int{360, 900, 1260, 1800}},
		"usually quiet":    {rates: [2]rate{steady, when(func(s int) bool { return s%200 == 0 })}},
		"short bursts":     {rates: [2]rate{steady, bursts}},
		"random arrivals":  {rates: [2]rate{steady, when(func(int) bool { return rng.IntN(20) == 0 })}},
		"sticky producer":  {rates: [2]rate{when(func(s int) bool { return s%600 < 300 }), when(func(s int) bool { return s%600 >= 300 })}},

		"the default idle covers a pause":            {rates: [2]rate{steady, pauses}, waits: true},
		"the default idle covers a pause of both":    {rates: [2]rate{pauses, pauses}, waits: true},
		"one stops for longer than the default idle": {rates: [2]rate{steady, stops}, waits: true, changes: []int{720}},

		"a stall is no silence":       {rates: [2]rate{steady, steady}, stalls: [][2]int{{300, 390}}},
		"a stall is no usual pause":   {rates: [2]rate{steady, stops}, stalls: [][2]int{{300, 350}}, changes: []int{660}},
		"a stall is no repair":        {rates: [2]rate{steady, stops}, stalls: [][2]int{{700, 900}}, changes: []int{660}},
		"one stops during a stall":    {rates: [2]rate{steady, stops}, stalls: [][2]int{{590, 900}}, changes: []int{961}},
		"both stop during a stall":    {rates: [2]rate{stopsSoonAfter, stops}, stalls: [][2]int{{601, 900}}, logged: true},
		"one stops before two stalls": {rates: [2]rate{steady, stops}, stalls: [][2]int{{610, 700}, {710, 900}}, changes: []int{932}},
		"a stall between bursts":      {rates: [2]rate{steady, bursts}, stalls: [][2]int{{300, 320}}},
		"stalls in a duty cycle":      {rates: [2]rate{steady, cycles}, stalls: [][2]int{{500, 520}, {1400, 1420}}, changes: []int{360, 900, 1260, 1800}},
	} {
		s := engine.Status{Shards: []engine.ShardStatus{{Sink: "out", Partitions: []engine.PartitionStatus{
			{Partition: stream.Partition{Topic: "t"}}, {Partition: stream.Partition{Topic: "t", ID: 1}},
		}}}}
		var pipeline spec.Pipeline
		if c.waits {
			pipeline = spec.Pipeline{Idle: spec.DefaultIdle, IdleUnset: true}
			s.Shards[0].Idle = int64(spec.DefaultIdle)
		}
		var all Silences
		var changes []int
		logged := false
		isStalled := func(second int) bool {
			return slices.ContainsFunc(c.stalls, func(stall [2]int) bool { return stall[0] <= second && second < stall[1] })
		}
		var produced [2]int64
		for second := range 7200 {
			s.Now = int64(second) * 1e9
			for i, rate := range c.rates {
				produced[i] += rate(second)
			}
			if isStalled(second) {
				continue
			}
			s.Shards[0].Partitions[0].Applied = produced[0]
			if !isStalled(second - 1) { // The first fetch after a stall brings only one of the partitions.
				s.Shards[0].Partitions[1].Applied = produced[1]
			}
			all.follow(&s)
			stopped, switchedOff := all.judge(&s, &pipeline)
			logged = logged || len(switchedOff) > 0
			if wasActive := len(changes)%2 == 1; wasActive != (len(stopped) > 0) {
				changes = append(changes, second)
			}
		}
		if !slices.Equal(changes, c.changes) || logged != c.logged {
			t.Errorf("%s: the problem changes at %v and logged is %v, want %v and %v", name, changes, logged, c.changes, c.logged)
		}
	}
}
