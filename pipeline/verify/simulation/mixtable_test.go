package simulation

import (
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/spec"
)

// This file has the mixes, which are the smaller features and mishaps that TestMixes adds to a schedule independently of
// each other. drawMixed draws the large ones, such as rollups. To add a mix, give it a row with the next stream from 200
// on, and an event in mixevents_test.go that shows its effect.

// mix is something that a part of the schedules get.
type mix struct {
	stream  uint64 // of its dice
	percent int
	fits    func(*script) bool // if it is nil, every script does
	add     func(*script, dice)
}

// specMixes add the features that drawLanguage ties to a certain number of sources. They have to come before the draws
// that depend on the sinks, or on how the two specs differ.
var specMixes = []mix{
	{stream: 92, percent: 30, add: (*script).groupByDerived, fits: (*script).hasTwoSources},
	{stream: 93, percent: 15, add: (*script).captureSink, fits: (*script).hasOneSourceWithOwnSinks},
}

// sessionFeedMixes change the producers of a schedule of sessions, before they write the logs.
var sessionFeedMixes = []mix{
	{stream: 94, percent: 12, add: (*script).makeSparse},
	{stream: 95, percent: 20, add: (*script).addDevicesWithOutage},
}

// finalMixes come after all other draws, except for having and top.
var finalMixes = []mix{
	{stream: 85, percent: 30, add: (*script).expireInAnyCase, fits: (*script).hasClockWindowSnapshots},
	{stream: 82, percent: 40, add: (*script).learnLater, fits: (*script).searches},
	{stream: 86, percent: 20, add: (*script).approachMaxFuture},
	{stream: 87, percent: 10, add: (*script).learnLater, fits: (*script).neverSearches},
	{stream: 88, percent: 12, add: (*script).learnMany},
	{stream: 89, percent: 20, add: (*script).pauseEarly, fits: (*script).hasDevices},
	{stream: 90, percent: 50, add: (*script).recreateAny},
	{stream: 91, percent: 25, add: (*script).widenRollout, fits: (*script).hasRollout},
	{stream: 96, percent: 25, add: (*script).stampApart, fits: (*script).hasSessions},
	{stream: 97, percent: 15, add: (*script).addFastDevice, fits: (*script).hasRollout},
	{stream: 98, percent: 30, add: (*script).harmSnapshotsAlways, fits: (*script).hasSnapshots},
	{stream: 99, percent: 30, add: (*script).closeOpenWindows, fits: (*script).hasRolloutUntilEnd},
	{stream: 100, percent: 15, add: (*script).drawFailing},
	{stream: 101, percent: 30, add: (*script).expireAtAnyChange, fits: (*script).hasRolloutOnKeptRecords},
	{stream: 102, percent: 20, add: (*script).changeSessionRows, fits: (*script).hasRolloutOfSessions},
}

func (s *script) drawMixes(seed uint64, mixes []mix) {
	for _, m := range mixes {
		d := newDice(seed, m.stream)
		if d.chance(m.percent) && (m.fits == nil || m.fits(s)) {
			m.add(s, d)
		}
	}
}

func (s *script) hasTwoSources() bool { return len(s.spec.Sources) > 1 }
func (s *script) hasOneSourceWithOwnSinks() bool {
	return !s.hasTwoSources() && s.spec.Sink.Topic == ownSink
}
func (s *script) hasDevices() bool              { return s.devices != nil }
func (s *script) hasSnapshots() bool            { return s.snapshots != nil }
func (s *script) hasClockWindowSnapshots() bool { return s.hasSnapshots() && !s.hasSessions() }
func (s *script) neverSearches() bool           { return !s.searches() }
func (s *script) hasRollout() bool              { return s.next != nil }
func (s *script) hasRolloutUntilEnd() bool      { return s.hasRollout() && s.untilEnd }
func (s *script) hasRolloutOfSessions() bool    { return s.hasRollout() && s.hasSessions() }

// hasRolloutOnKeptRecords reports whether there is a rollout, and the sources keep the records that snapshots hold.
func (s *script) hasRolloutOnKeptRecords() bool {
	return s.hasRollout() && s.hasSnapshots() && !s.snapshots.expires
}

func (s *script) makeSparse(d dice)        { s.sparse = d.between(2*sec, 12*sec) }
func (s *script) recreateAny(dice)         { s.recreatesAny = true }
func (s *script) harmSnapshotsAlways(dice) { s.snapshots.alwaysHarms = true }
func (s *script) closeOpenWindows(dice)    { s.closeOpen = true }

// pauseEarly pauses the partitions that are ahead after a few groups. drawAlignment does that only if all clocks are right.
func (s *script) pauseEarly(d dice) { s.cells = 2 + d.IntN(12) }

// addDevicesWithOutage lets the records come from devices of which one has an outage, and another may have a wrong clock.
func (s *script) addDevicesWithOutage(d dice) {
	s.clocks = d
	s.devices = make([]device, 4)
	s.devices[0].skew = pick(d, 0, 0, -300*sec, -20*sec, 2*sec, 10*sec, 25*sec)
	from := s.t0 + d.between(-20*sec, 15*sec)
	s.devices[3].outage = span{from, from + d.between(5*sec, 25*sec)}
}

// expireInAnyCase lets the sources lose the records that snapshots hold, even if there is a mishap or a rollout.
//
// The exception is a rollout that changes what the open windows hold. Without their records, it either stops until an
// operator decides, or leaves those values null that the snapshots lack, such as new aggregates or the first values
// for a higher min_sample_size. Another mix draws that, and expiredchange.go judges it.
func (s *script) expireInAnyCase(d dice) {
	if s.next != nil && d.chance(50) {
		*s.next = s.spec
		s.next.Window.Grace += time.Second
	}
	next := s.rolledOut().spec
	if sameContent(s.spec, next) && s.spec.MinSample == next.MinSample {
		s.snapshots.expires = true
	}
}

// expireAtAnyChange lets the sources lose the records that snapshots hold, whatever the rollout changes.
func (s *script) expireAtAnyChange(dice) {
	s.snapshots.expires = true
	s.snapshots.expiresAtAnyChange = true
}

// widenRollout adds to a rollout what the other draws never give it: another max_future for sessions, other series and
// another max_gap for a carry, and a topic that the new spec does not see at first for sessions and for --until-end.
func (s *script) widenRollout(d dice) {
	if s.hasSessions() && d.chance(50) {
		s.next.MaxFuture = pick[time.Duration](d, 0, 5, 60) * time.Second
		s.approachMaxFuture(d)
	}
	expires := s.snapshots != nil && s.snapshots.expires // See expireInAnyCase.
	if s.next.MaxGap != 0 && !expires {
		s.next.MaxGap = pick(d, 700*time.Millisecond, 3*time.Second, 10*time.Second)
		s.next.Series = s.next.Series[d.IntN(len(s.next.Series)+1):]
	}
	if s.hasSessions() || s.untilEnd {
		s.drawUnmet(d)
		s.settleQuiet()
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
func (s *script) captureSink(dice) {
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
