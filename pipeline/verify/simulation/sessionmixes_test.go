package simulation

import (
	"slices"
	"time"

	"github.com/aggrun/aggrun/spec"
)

// This file adds the other features and the mishaps to schedules of sessions. It has dice of its own, so that a
// part of the seeds keeps a plain schedule.

// mixSessions is given the dice, and the value of judging.exact that drawSessions has drawn.
func (s *script) mixSessions(d dice, exact bool) {
	if d.chance(35) {
		for _, src := range s.sources {
			src.trims = nil
		}
		return
	}
	if d.chance(35) {
		s.followInside(d)
	}
	if exact {
		s.mixExactSessions(d)
	}
	if d.chance(15) {
		s.anew = s.t0 + d.between(5*sec, 25*sec)
	}
	if d.chance(8) {
		s.halt = pick(d, truncated, trimmed, foreign, schemaGone)
	}
	if s.loss == 0 && d.chance(2) {
		s.halt = expired
	}
	s.drawDenials(d)
	s.drawLag(d)
	s.settleQuiet()
}

// followInside adds functions of series, which use only the samples inside a session.
func (s *script) followInside(d dice) {
	series := some(d, d.IntN(3), []string{"g", "h", "$key", "$topic", "$partition"})
	series = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(series))), func(part string) bool {
		return slices.Contains(s.spec.GroupBy, part)
	})
	s.eachSpec(func(p *spec.Pipeline) {
		p.Series = series
		addFollowed(d, p)
		p.Window.Empty = false // the spec refuses it
	})
}

// mixExactSessions adds what the judge can follow only if the logs alone tell which records are late. Otherwise it
// needs a dead letter for each late record, and has none for those that are dropped, read again or never read.
func (s *script) mixExactSessions(d dice) {
	if d.chance(25) {
		s.eachSpec(func(p *spec.Pipeline) { p.Late = spec.LateDrop })
	}
	if d.chance(25) {
		s.eachSpec(func(p *spec.Pipeline) { p.OnError = spec.OnErrorSkip })
		s.learnNothing()
	}
	if s.next == nil && !s.untilEnd && d.chance(35) {
		s.changeSessions(d)
	}
	if s.spec.Shard != spec.ShardPartition && !s.untilEnd && d.chance(15) {
		s.loss = s.t0 + d.between(5*sec, 30*sec)
	}
}

// changeSessions rolls out a spec whose sessions may end elsewhere.
func (s *script) changeSessions(d dice) {
	next := s.spec
	next.Sources = slices.Clone(next.Sources)
	switch w := &next.Window; d.IntN(4) {
	case 0:
		w.Session = pick(d, w.Session/2, 2*w.Session)
		w.Max = max(w.Max, w.Session)
	case 1:
		w.Max += pick[time.Duration](d, 1, 3) * w.Session
	case 2:
		source := &next.Sources[d.IntN(len(next.Sources))]
		others := slices.DeleteFunc(slices.Clone(conditions), func(c condition) bool { return c.text == source.Where })
		source.Where = pick(d, others...).text
	default:
		next.MinSample++
		if !slices.Contains(next.GroupBy, "h") && !slices.Contains(next.Series, "h") {
			next.GroupBy = append(slices.Clone(next.GroupBy), "h")
		}
	}
	s.next = &next
	s.learnNothing()
	s.drawTurns(d)
}

func (s *script) eachSpec(change func(*spec.Pipeline)) {
	change(&s.spec)
	if s.next != nil {
		change(s.next)
	}
}

// learnNothing keeps the registry from learning any schema, so that it does not matter when a record is read.
func (s *script) learnNothing() {
	for i := range s.learned {
		s.learned[i] = never
	}
}
