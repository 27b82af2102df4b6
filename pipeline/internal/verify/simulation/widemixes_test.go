package simulation

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/spec"
)

// This file draws the mixes that only TestMixes has, and that the seeds in latestFailures never get. Each mix has dice
// of its own, so it leaves the schedules without it as they are.

// wideDice is like latestDice, for the mixes that the seeds in latestFailures never have either.
func wideDice(seed, stream uint64, percent int) (d dice, drawn bool) {
	d, drawn = latestDice(seed, stream, percent)
	return d, drawn && !slices.Contains(latestFailures, seed)
}

// widenSpecs adds the features that drawLanguage ties to a certain number of sources. It has to be called before the
// draws that depend on the sinks, or on how the two specs differ.
func (s *script) widenSpecs(seed uint64) {
	if d, drawn := wideDice(seed, 92, 30); drawn && len(s.spec.Sources) > 1 {
		s.groupByDerived(d)
	}
	if _, drawn := wideDice(seed, 93, 15); drawn && len(s.spec.Sources) == 1 && s.spec.Sink.Topic == ownSink {
		s.captureSink()
	}
}

// groupByDerived groups two sources by a field that one or both of them derive. A rollout may add or remove the group.
func (s *script) groupByDerived(d dice) {
	field := pick(d, derivations...)
	deriving := pick(d, []int{0, 1}, []int{0, 1}, []int{0}, []int{1})
	group := func(p *spec.Pipeline) {
		p.GroupBy = append(slices.Clone(p.GroupBy), field.name)
		p.Sources = slices.Clone(p.Sources)
		for _, i := range deriving {
			var all []spec.Named
			for _, f := range derivations {
				if f.name == field.name || derives(&p.Sources[i], f.name) {
					all = append(all, spec.Named{Name: f.name, Text: f.text})
				}
			}
			p.Sources[i].Derive = all
		}
	}
	if s.next != nil && d.chance(40) {
		group(pick(d, &s.spec, s.next))
	} else {
		s.eachSpec(group)
	}
}

// captureSink names the sinks of a single source by what its regex captures.
func (s *script) captureSink() {
	s.eachSpec(func(p *spec.Pipeline) {
		p.Sink.Topic = capturedSink
		p.Sources = slices.Clone(p.Sources)
		p.Sources[0].Topics = nil
		p.Sources[0].Regex = "t([0-9])"
		if p.Shard == spec.ShardPartition && !slices.Contains(p.GroupBy, "$topic") {
			p.GroupBy = append(slices.Clone(p.GroupBy), "$topic")
			p.Series = slices.DeleteFunc(slices.Clone(p.Series), func(part string) bool { return part == "$topic" })
		}
	})
	for i := range s.denials {
		s.denials[i].sink = strings.TrimPrefix(s.denials[i].sink, "t")
	}
}

// shapeSessionFeeds makes the records of sessions rare, or lets them come from devices of which one has an outage and
// another one may have a wrong clock.
func (s *script) shapeSessionFeeds(seed uint64) {
	if d, drawn := wideDice(seed, 94, 12); drawn {
		s.sparse = d.between(2*sec, 12*sec)
	}
	if d, drawn := wideDice(seed, 95, 20); drawn {
		s.clocks = d
		s.devices = make([]device, 4)
		s.devices[0].skew = pick(d, 0, 0, -300*sec, -20*sec, 2*sec, 10*sec, 25*sec)
		from := s.t0 + d.between(-20*sec, 15*sec)
		s.devices[3].outage = span{from, from + d.between(5*sec, 25*sec)}
	}
}

// drawWideMixes adds the remaining mixes. It has to be called after all other draws.
func (s *script) drawWideMixes(seed uint64) {
	hasSessions := s.spec.Window.Session > 0
	if d, drawn := wideDice(seed, 96, 25); drawn && hasSessions {
		s.stampApart(d)
	}
	if d, drawn := wideDice(seed, 97, 15); drawn && s.next != nil {
		s.addFastDevice(d)
	}
	if _, drawn := wideDice(seed, 98, 30); drawn && s.snapshots != nil {
		s.snapshots.alwaysHarms = true
	}
	if _, drawn := wideDice(seed, 99, 30); drawn && s.untilEnd && s.next != nil {
		s.closeOpen = true
	}
	if d, drawn := wideDice(seed, 100, 15); drawn {
		s.drawFailing(d)
	}
	if _, drawn := wideDice(seed, 101, 30); drawn && s.next != nil && s.snapshots != nil && !s.snapshots.expires {
		s.snapshots.expires = true
		s.snapshots.expiresAtAnyChange = true
	}
	if d, drawn := wideDice(seed, 102, 20); drawn && hasSessions && s.next != nil {
		s.changeSessionRows(d)
	}
}

// stampApart gives a source of sessions a time field, and all records with such a field timestamps of their own.
func (s *script) stampApart(d dice) {
	timed := d.IntN(len(s.spec.Sources))
	s.eachSpec(func(p *spec.Pipeline) {
		p.Sources = slices.Clone(p.Sources)
		p.Sources[timed].Time = &spec.TimeField{Field: "at", Unit: spec.Nanoseconds}
	})
	for _, src := range s.sources {
		for o := range src.entries {
			if e := &src.entries[o]; e.what == record && s.timed(src.id.Topic) {
				s.drawStamp(d, e)
			}
		}
	}
}

// changeSessionRows lets a rollout of sessions change max_groups, or remove or add a time field.
func (s *script) changeSessionRows(d dice) {
	changed := pick(d, &s.spec, s.next)
	if len(changed.GroupBy) > 0 && d.chance(40) {
		changed.MaxGroups = 1 + d.IntN(4)
		return
	}
	s.nearFuture = true // A record that is beyond max_future by one of its times may count by the other.
	s.stampApart(d)
	for i := range changed.Sources {
		changed.Sources[i].Time = nil
	}
}

// addFastDevice lets a quarter of the records come from a device whose clock is always fast by the same time. That may
// be within the max_future of only one spec, so the readings have to decide which records are refused.
func (s *script) addFastDevice(d dice) {
	s.notesReadings = true
	s.nearFuture = true
	maxFuture := int64(pick(d, &s.spec, s.next).MaxFuture)
	s.fastBy = max(12*sec, pick(d, 12*sec, 25*sec, maxFuture-5*sec, maxFuture+20*sec))
	for _, src := range s.sources {
		for o := range src.entries {
			if e := &src.entries[o]; e.what == record && d.chance(25) {
				s.setTime(src, e, e.time+s.fastBy)
			}
		}
	}
}

// drawFailing sets on_error: fail, from the start or from a later time on. In a rollout, only one spec may have it.
func (s *script) drawFailing(d dice) {
	s.notesReadings = true
	delay := pick(d, 0, d.between(0, 25*sec))
	if s.untilEnd {
		delay /= 10 // These runs are short.
	}
	s.failing = &failing{from: s.t0 + delay, inSpec: [2]bool{true, true}, patience: d.between(ms, 10*sec)}
	if s.next != nil && d.chance(50) {
		s.failing.inSpec[d.IntN(2)] = false
	}
	s.quiet = max(s.quiet, s.failing.from)
}

// wideMixes returns the events of this file.
func wideMixes() []ingredient {
	hasSessions := func(w *world) bool { return w.script.spec.Window.Session > 0 }
	changedSessions := func(w *world) bool { return hasSessions(w) && w.referee.(*sessionJudge).sawTakeover }
	all := []ingredient{
		{"a derived group with two sources", func(w *world) bool {
			return len(w.script.spec.Sources) > 1 && w.reached[groupedByDerived] > 0
		}},
		{"a captured sink with shard: partition", func(w *world) bool {
			return w.script.spec.Sink.Topic == capturedSink && w.script.spec.Shard == spec.ShardPartition
		}},
		{"a stop for a damaged snapshot of expired records", func(w *world) bool { return w.beyondRepair }},
		{"a stop for a change of expired records", func(w *world) bool {
			return w.script.snapshots != nil && w.script.snapshots.stoppedByChange
		}},
		{"any rollout with expiry behind snapshots", func(w *world) bool {
			return w.script.snapshots != nil && w.script.snapshots.expiresAtAnyChange && w.reached[rolledOut] > 0
		}},
		{"a fast device during a rollout", func(w *world) bool { return w.script.fastBy > 0 && w.reached[rolledOut] > 0 }},
		{"a rollout under --close-open", func(w *world) bool { return w.script.closeOpen && w.reached[rolledOut] > 0 }},
		{ofSessions + "a fast device during a rollout", func(w *world) bool { return changedSessions(w) && w.script.fastBy > 0 }},
		{ofSessions + "sparse feeds", func(w *world) bool { return hasSessions(w) && w.script.sparse > 0 }},
		{ofSessions + "an outage of a device", func(w *world) bool { return hasSessions(w) && w.script.devices != nil }},
		{ofSessions + "timestamps that differ from the time field", func(w *world) bool {
			differs := func(e entry) bool { return e.what == record && e.stamp != e.time }
			return hasSessions(w) && !w.script.nearFuture && slices.ContainsFunc(w.script.sources[0].entries, differs)
		}},
		{ofSessions + "a change of time", func(w *world) bool {
			return changedSessions(w) && w.scripts[0].timed("t0") != w.scripts[1].timed("t0")
		}},
		{ofSessions + "a change of max_groups", func(w *world) bool {
			return changedSessions(w) && w.script.spec.MaxGroups != w.script.next.MaxGroups
		}},
	}
	for _, partner := range append(slices.Clone(ingredients), ingredient{"sessions", hasSessions}) {
		both := func(w *world) bool { return w.script.failing != nil && w.script.failing.stops > 0 && partner.in(w) }
		all = append(all, ingredient{"a stop under on_error: fail with " + partner.name, both})
	}
	return all
}
