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

// TestSessions plays schedules of session windows.
func TestSessions(t *testing.T) {
	report := newReport(t)
	seeds.Run(t, seeds.Kind{
		Count: testsize.Rounds(40, 300),
		Stored: []uint64{
			7287,                                   // a topic that was recreated after a resume from the sink ended the catching up
			607, 835, 1361, 1385, 4191, 7438, 8787, // faults of the judge and the draw
			1535, 1996, 2158, // a late record that was counted as skipped gave its open session no warning
			2026122701268, // the judge overlooked that other aggregates read the log again, if grace changed too
		},
		Events: seeds.From(300, slices.Concat(sessionEvents, warningEvents(usualWarnings|stream.LateRecords))...),
		Play: func(run *seeds.Schedule) error {
			return report.verdict(run, worldOf(run, drawSessions))
		},
	})
}

// settleSessionJudge is called for each drawn schedule, once its specs are complete.
//
// A spec with other aggregates reads the log again from further back, where records that were late may count now. No
// dead letter tells of that, so the judge needs the readings if the logs alone do not say which records are late.
func (s *script) settleSessionJudge() {
	readsAgain := s.next != nil && !sameContent(s.spec, *s.next)
	if s.judging.by == judgeOfSessions && readsAgain && !s.judging.exact {
		s.notesReadings = true
		s.judging.exact = true
	}
}

// drawSessions makes a schedule like draw. It sets judging.exact if the logs alone tell which records are late, because no
// record is ahead of a worker's clock, and grace stays the same.
func drawSessions(seed uint64) *script { return drawShapedSessions(seed, func(*script) {}) }

// drawShapedSessions is drawSessions with a function that may change the producers before they write the logs.
func drawShapedSessions(seed uint64, shape func(*script)) *script {
	d := newDice(seed, 1)
	s := &script{
		t0: 1_700_000_000*sec + d.between(0, 3600*sec), polls: pick(d, 3, 8, 30, 200),
		doze: pick(d, 200*ms, 600*ms), tidy: d.chance(85), untilEnd: d.chance(12),
	}
	s.closeOpen = s.untilEnd && d.chance(50)
	s.drawSpec(d)
	s.drawLanguage(newDice(seed, 5))
	gap := pick[time.Duration](d, 300, 700, 1000, 2000, 5000) * time.Millisecond
	p := &s.spec
	p.Window = spec.Window{Size: gap, Grace: pick(d, 0, gap/4, gap, 3*gap)} // producers aim at the edges of panes
	p.Late, p.OnError, p.MaxFuture = spec.LateDeadLetter, spec.OnErrorDeadLetter, 30*time.Second
	exact := d.chance(65)
	s.judging = judging{by: judgeOfSessions, exact: exact}
	rollout := !s.untilEnd && d.chance(30)
	if rollout {
		s.next = p // for drawSources
	}
	if !exact || rollout {
		p.Start = spec.Start{Kind: spec.StartEarliest}
	}
	shape(s)
	s.drawSources(d)
	s.drawLives(d)
	p.Window = spec.Window{Session: gap, Max: gap*pick[time.Duration](d, 1, 2, 3, 5, 100) + pick(d, 0, 0, gap/3), Grace: p.Window.Grace}
	s.adaptToSessions(d, exact)
	switch {
	case rollout:
		s.drawSessionRollout(d, exact)
	case exact && !s.untilEnd && p.Shard != spec.ShardPartition && d.chance(25):
		s.loss = s.t0 + d.between(5*sec, 30*sec)
	}
	s.drawFaults(d)
	for range d.IntN(4) {
		at := s.t0 + d.between(3*sec, 35*sec)
		s.blackOut(d, fault{at: at, until: at})
	}
	s.settleQuiet()
	s.drawAlignment(newDice(seed, 6))
	if d.chance(20) {
		s.offsets = 1 + d.IntN(2000)
	}
	s.mixSessions(newDice(seed, 7), exact)
	return s
}

// adaptToSessions puts many event times exactly a gap apart. Unless exact is set, some are ahead of the clock.
func (s *script) adaptToSessions(d dice, exact bool) {
	grain, ahead := pick(d, 1, ms, 100*ms), pick(d, 0, 5)
	for _, src := range s.sources {
		s.retime(src, func(e *entry) int64 {
			t := s.when(src.id.Topic, e)
			switch {
			case exact:
				t = min(t, e.at)
			case d.chance(ahead):
				t = e.at + d.between(0, 10*sec)
			}
			return t - t%grain
		})
	}
	for i := range s.lives {
		if l := &s.lives[i]; exact {
			l.skew = max(l.skew, 0)
		}
	}
}

// retime gives the records of a partition other event times.
func (s *script) retime(src *source, when func(*entry) int64) {
	for i := range src.entries {
		if e := &src.entries[i]; e.what == record {
			e.time = when(e)
			e.stamp = e.time
		}
	}
}

// drawSessionRollout changes grace, or else the operations of a schedule without late records. changeSessions has
// other changes.
func (s *script) drawSessionRollout(d dice, exact bool) {
	if exact {
		s.spec.Idle, s.spec.MaxGroups = 0, 10_000
		for _, src := range s.sources {
			newest := int64(0)
			if src.born != 0 {
				src.trims = nil // it is there from the start now, and has no records yet that could be removed
			}
			src.born = 0
			s.retime(src, func(e *entry) int64 {
				newest = max(newest, e.time)
				return max(e.time, newest-int64(s.spec.Window.Grace))
			})
		}
	}
	next := s.spec
	if exact {
		next.Operations = slices.Concat(next.Operations[:1], next.Operations[2:])
	} else {
		next.Window.Grace = pick(d, next.Window.Grace/3, 2*next.Window.Grace) + time.Millisecond
	}
	s.next = &next
	s.drawTurns(d)
}
