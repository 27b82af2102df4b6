package simulation

import (
	"reflect"
	"slices"
	"time"

	"github.com/aggrun/aggrun/spec"
)

// This file draws the schedules of sessions for TestMixes. It adds what TestSessions keeps apart. The judge can follow
// that because these schedules note when each record was read (readings.go).

const sessionStraggler = ofSessions + "a straggler at the cut"

func drawMixedSessions(seed uint64, d dice, q *queries) *script {
	s := drawShapedSessions(seed, func(s *script) { s.drawMixes(seed, sessionFeedMixes) })
	s.drawMixes(seed, specMixes)
	s.notesReadings = true
	s.judging.exact = true
	if d.chance(15) {
		s.untilEnd = true
		s.closeOpen = d.chance(50)
	}
	if clocks := newDice(seed, 84); clocks.chance(30) {
		s.adaptToSessions(clocks, false)
	}
	s.drawSessionSettings(d)
	if s.next == nil && d.chance(50) {
		s.changeSessions(d)
	}
	if s.next != nil {
		s.changeRouting(d)
		if d.chance(40) {
			grace := s.spec.Window.Grace
			s.next.Window.Grace = pick(d, grace/3, 2*grace) + time.Millisecond
		}
	}
	if s.untilEnd {
		s.runToEnd()
	}
	s.drawMishaps(d)
	if cutting := newDice(seed, 83); cutting.chance(30) {
		s.cutSessionLogs(cutting)
	}
	s.learnNothing()
	s.settleFuture()
	q.drawEarly(s)
	if d.chance(40) {
		s.drawUnique(d)
	}
	s.drawMixes(seed, finalMixes)
	q.drawLate(s)
	return s
}

// drawSessionSettings draws the settings under which some records leave no dead letter.
func (s *script) drawSessionSettings(d dice) {
	if d.chance(25) {
		s.eachSpec(func(p *spec.Pipeline) { p.Late = spec.LateDrop })
	}
	if d.chance(25) {
		s.eachSpec(func(p *spec.Pipeline) { p.OnError = spec.OnErrorSkip })
	}
	if s.spec.Start.Kind == spec.StartEarliest {
		other := &script{t0: s.t0}
		other.drawSpec(d)
		s.eachSpec(func(p *spec.Pipeline) { p.Start = other.spec.Start })
	}
}

// cutSessionLogs lets retention remove records before the start, with outliers at the cut, and while the pipeline runs.
func (s *script) cutSessionLogs(d dice) {
	for _, src := range s.sources {
		if len(src.trims) == 0 && d.chance(15) {
			s.retain(d, src)
		}
	}
	s.drawOutliers(d)
	s.truncates = s.t0 + d.between(sec, 15*sec)
	s.clippers = d
}

// hasStraggler reports whether an outlier was planted that is dated long before its neighbours.
func (w *world) hasStraggler() bool {
	return slices.ContainsFunc(w.script.sources, func(src *source) bool {
		return slices.ContainsFunc(src.entries, func(e entry) bool { return e.time <= e.at-stragglerAge })
	})
}

// settleFuture puts the records that are beyond max_future a whole day ahead, so that they are refused whenever they
// are read. The records of fast clocks are well within max_future, and stay as they are.
func (s *script) settleFuture() {
	for _, src := range s.sources {
		s.retime(src, func(e *entry) int64 {
			if e.time > e.at+int64(s.spec.MaxFuture)-slack {
				return e.time + 24*3600*sec
			}
			return e.time
		})
	}
}

// sessionIngredients returns what the schedules of sessions are made of.
func sessionIngredients() []ingredient {
	all := []ingredient{
		{"fast clocks", func(w *world) bool { return w.referee.(*sessionJudge).sawFastClock }},
		{"late: drop", func(w *world) bool { return w.script.spec.Late == spec.LateDrop }},
		{"on_error: skip", func(w *world) bool { return w.script.spec.OnError == spec.OnErrorSkip }},
		changeOf("grace", func(p *spec.Pipeline) any { return p.Window.Grace }),
		changeOf("unique", func(p *spec.Pipeline) any { return p.Sources[0].Unique }),
		changeOf("late or on_error", func(p *spec.Pipeline) any { return []any{p.Late, p.OnError} }),
		changeOf("gap, where or groups", func(p *spec.Pipeline) any { return []any{p.Window.Session, p.Sources[0].Where, p.GroupBy} }),
	}
	for _, shared := range ingredients {
		if slices.Contains([]string{"a later start", "--until-end", "lost offsets", "a learned schema", "retention during the run"}, shared.name) {
			all = append(all, shared)
		}
	}
	return all
}

// changeOf returns the ingredient that a spec has taken over sessions from one that differs in some part.
func changeOf(name string, part func(*spec.Pipeline) any) ingredient {
	return ingredient{"a change of " + name, func(w *world) bool {
		return w.referee.(*sessionJudge).sawTakeover && !reflect.DeepEqual(part(&w.script.spec), part(w.script.next))
	}}
}

// sameContent reports whether two specs put the records that were read before into the same windows, and compute
// the same aggregates.
func sameContent(a, b spec.Pipeline) bool {
	b.Window.Grace = a.Window.Grace
	b.MinSample = a.MinSample
	return sameButForRollups(a, b)
}
