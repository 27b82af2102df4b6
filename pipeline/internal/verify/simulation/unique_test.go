package simulation

import (
	"io"
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/verify/simulation/seeds"
	"github.com/aggrun/aggrun/spec"
)

// TestUnique plays schedules in which records are sent again: with plain windows, snapshots, carry, rollups or
// sessions.
func TestUnique(t *testing.T) {
	seeds.Run(t, seeds.Kind{
		Quick: 30, Long: 300,
		Failed: []uint64{
			5773, // a rollup that returned under shard: partition began after the last result of another partition
		},
		Events: seeds.From(300, repeatFound, repeatChained, repeatForgotten, repeatRefused, filterRebuilt, filterRestored),
		Play: func(run *seeds.Schedule) error {
			return uniqueWorld(run.Seed, run.Counts, run.Trace).verdict()
		},
	})
}

func uniqueWorld(seed uint64, seen map[string]int, trace io.Writer) *world {
	d := newDice(seed, 60)
	begin := func(s *script) *world {
		s.drawUnique(d, seen)
		return newWorld(s, seed, trace)
	}
	switch seed % 6 {
	case 0:
		return begin(drawCarry(seed))
	case 1:
		w := begin(drawRollups(seed))
		w.referee = newRollupJudge(w, map[string]int{})
		return w
	case 2:
		s, exact := drawSessions(seed)
		for s.searches() { // their judge needs to know of each record whether it is a duplicate
			s, exact = drawSessions(d.Uint64())
		}
		w := begin(s)
		w.referee = &sessionJudge{judge: w.judge, exact: exact, shards: map[*shardModel]*sessionShard{}, seen: map[string]int{}}
		return w
	case 3:
		s := draw(seed)
		s.drawSnapshots(newDice(seed, 40))
		return begin(s)
	}
	return begin(draw(seed))
}

func (s *script) searches() bool {
	return s.next != nil || s.loss != 0 || s.spec.Start.Kind != spec.StartEarliest
}

// drawUnique gives a schedule's sources a unique, and their records identities. A rollout may add, change or remove it.
func (s *script) drawUnique(d dice, seen map[string]int) {
	s.halt, s.anew = noHalt, 0
	s.repeating = &repeating{block: pick[int64](d, 1, 2, 4, 8), searched: s.searches(), seen: seen}
	rule := func() *spec.Unique {
		by := pick(d, []string{"n"}, []string{"n"}, []string{"n", spec.OwnTime})
		return &spec.Unique{By: by, Within: pick[time.Duration](d, 300, 1000, 3000, 10_000, 1_000_000) * time.Millisecond}
	}
	rules := [2]*spec.Unique{rule()}
	if rules[1] = rules[0]; s.next != nil && !s.changesOnlyRollups() && d.chance(60) {
		rules[d.IntN(2)] = pick(d, nil, rule())
	}
	for v, p := range []*spec.Pipeline{&s.spec, s.next} {
		if p == nil {
			break
		}
		p.Sources = slices.Clone(p.Sources)
		for i := range p.Sources {
			p.Sources[i].Unique = rules[v]
		}
		if s.repeating.searched {
			p.Late = spec.LateDrop
		}
	}
	for i := range s.learned {
		if s.repeating.searched { // no dead letter says what was refused
			s.learned[i] = never
		}
	}
	for _, src := range s.sources {
		s.repeat(d, src)
	}
}

// repeat makes some records of a log repeat earlier ones, with their event time or with their own.
func (s *script) repeat(d dice, src *source) {
	share, j := pick(d, 10, 30, 60), &judge{s: s}
	for o := range src.entries {
		e := &src.entries[o]
		if !d.chance(5) {
			e.n = float64(o + 1)
		}
		if first := &src.entries[max(o-1-d.IntN(pick(d, 2, 6, 30)), 0)]; d.chance(share) {
			if e.n = first.n; e.what == record && first.time <= e.time && d.chance(50) {
				s.setTime(src, e, first.time)
			}
		}
		// No dead letter says either whether these are ahead of the clock.
		near := max(e.time, e.stamp) > e.at+int64(min(s.spec.MaxFuture, s.rolledOut().spec.MaxFuture))-4*sec
		if e.what == record && near && (s.repeating.searched || !j.passes(src.id.Topic, e)) {
			s.setTime(src, e, e.time+24*3600*sec)
		}
	}
}

func (s *script) setTime(src *source, e *entry, t int64) {
	if e.time = t; !s.stamped(src.id.Topic) {
		e.stamp = t
	}
}
