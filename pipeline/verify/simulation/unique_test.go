package simulation

import (
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/seeds"
	"github.com/aggrun/aggrun/spec"
)

// TestUnique plays schedules in which records are sent again: with plain windows, snapshots, carry, rollups or
// sessions.
func TestUnique(t *testing.T) {
	report := newReport(t)
	seeds.Run(t, seeds.Kind{
		Count: testsize.Rounds(15, 300),
		Stored: []uint64{
			5773,      // a rollup that returned under shard: partition began after the last result of another partition
			104, 5259, // faults of the judges
			100, 101, // a duplicate came out of order, just after its original had been forgotten
			17511, // the judge did not let the replay of a cut log find a duplicate that had counted
		},
		Events: seeds.From(300, repeatFound, repeatChained, repeatForgotten, repeatRefused, repeatStraggler, repeatTooFar,
			repeatOverdue, filterRebuilt, filterRestored, filterCut, warningEvent("duplicates-unchecked"), warningEvent("repeats-missed")),
		Play: func(run *seeds.Schedule) error {
			return report.verdict(run, worldOf(run, drawRepeats))
		},
	})
}

func drawRepeats(seed uint64) *script {
	s := pickBySeed(seed, drawCarry, drawRollups, drawSessions, drawSnapshots, draw, draw)
	s.drawUnique(newDice(seed, 60))
	return s
}

// sometimesUnique adds unique to one in three schedules of any kind. It has to be called last, since it depends on
// the rollout, the mishaps and the updates of the schedule.
func (s *script) sometimesUnique(seed uint64) {
	if d := newDice(seed, 75); d.chance(33) {
		s.drawUnique(d)
	}
}

// searches reports whether a worker may have to find the start of its filter in the middle of a log.
func (s *script) searches() bool {
	return s.next != nil || s.loss != 0 || s.spec.Start.Kind != spec.StartEarliest
}

// drawUnique gives a schedule's sources a unique, and their records identities. A rollout may add, change or remove it.
func (s *script) drawUnique(d dice) {
	s.repeating = &repeating{block: pick[int64](d, 1, 2, 4, 8), searched: s.searches(), cuts: map[stream.Partition]cutFilter{}}
	rule := func() *spec.Unique {
		by := pick(d, []string{"n"}, []string{"n"}, []string{"n", spec.OwnTime})
		within := pick[time.Duration](d, 300, 1000, 3000, 10_000, 1_000_000) * time.Millisecond
		// The spec refuses a within that is shorter than updates.revise.
		return &spec.Unique{By: by, Within: max(within, s.spec.Updates.Revise, s.rolledOut().spec.Updates.Revise)}
	}
	rules := [2]*spec.Unique{rule()}
	// Without readings, the judge of sessions cannot tell which records are late when they are read again under
	// another grace.
	otherGrace := !s.notesReadings && s.hasSessions() && s.spec.Window.Grace != s.rolledOut().spec.Window.Grace
	if rules[1] = rules[0]; s.next != nil && !s.changesOnlyRollups() && !otherGrace && d.chance(60) {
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
	}
	// A filter that searches reads records that no commit covers. No dead letter then tells the judge whether the
	// registry knew their schema at that moment, so the answer must not depend on the moment.
	if s.repeating.searched {
		s.learnNothing()
	}
	for _, src := range s.sources {
		s.repeat(d, src)
	}
	if len(s.spec.Sources) > 1 && d.chance(40) {
		s.varyUnique(d.IntN(2), pick(d, nil, rule()))
	}
	s.repeating.reach = pick[int64](d, 1, 3, 10, 100_000)
}

// varyUnique gives one source a rule of its own, or none, in both specs.
func (s *script) varyUnique(source int, rule *spec.Unique) {
	s.spec.Sources[source].Unique = rule
	if s.next != nil {
		s.next.Sources[source].Unique = rule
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
