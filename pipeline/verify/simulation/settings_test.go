package simulation

import (
	"time"

	"github.com/aggrun/aggrun/spec"
)

// This file lets a rollout change the settings that leave the sinks as they are: updates, late and on_error.
//
// If nothing else differs, both specs have the same fingerprint. No worker of the model stands by then, and a shard can
// move back and forth between the specs. That is harsher than production, where late and on_error make a new version.

// These events are counted when a shard is committed under other settings than before.
const (
	reviseOn         = "rollouts that turn revise on"
	reviseOff        = "rollouts that turn revise off"
	reviseChanged    = "rollouts that change revise"
	everyOn          = "rollouts that turn partial results on"
	everyOff         = "rollouts that turn partial results off"
	everyChanged     = "rollouts that change every"
	onlyUpdates      = "rollouts that change updates within one version"
	lateChanged      = "rollouts that change late"
	onErrorChanged   = "rollouts that change on_error"
	revisionsGivenUp = "revisions that wait when revise is turned off"
)

var settingEvents = []string{
	reviseOn, reviseOff, reviseChanged, everyOn, everyOff, everyChanged, onlyUpdates, lateChanged, onErrorChanged,
}

// changeSettings gives the two specs of a rollout other settings, beside their other differences or in place of them.
func (s *script) changeSettings(d dice) {
	if d.chance(30) {
		*s.next = s.spec
	}
	s.changeRouting(d)
	plans := s.plans()
	for i, p := range []*spec.Pipeline{&s.spec, s.next} {
		p.Updates = spec.Updates{Every: pick[time.Duration](d, 0, 0, 400, 1000) * time.Millisecond}
		if !plans[i].Carries { // The spec refuses revise with a carry.
			p.Updates.Revise = pick[time.Duration](d, 0, 0, 4, 10, 30, 3600) * time.Second
		}
		if p.Updates != (spec.Updates{}) {
			p.Updates.Topic = "{sink}" + updatesSuffix
		}
	}
}

// changeRouting may give the spec that is rolled out another late, and another on_error.
func (s *script) changeRouting(d dice) {
	if d.chance(30) {
		s.next.Late = opposite(s.spec.Late, spec.LateDrop, spec.LateDeadLetter)
	}
	if d.chance(30) {
		s.next.OnError = opposite(s.spec.OnError, spec.OnErrorSkip, spec.OnErrorDeadLetter)
	}
}

// opposite returns the one of a and b that value is not.
func opposite[T comparable](value, a, b T) T {
	if value == a {
		return b
	}
	return a
}

// noteSettings notes the spec that has committed a shard, and counts how it differs from that of the commit before.
func (u *updatesJudge) noteSettings(l *shardModel, now *spec.Pipeline) {
	before := u.specs[l]
	u.specs[l] = now
	if before == nil || before == now {
		return
	}
	u.noteDuration(before.Updates.Revise, now.Updates.Revise, reviseOn, reviseOff, reviseChanged)
	u.noteDuration(before.Updates.Every, now.Updates.Every, everyOn, everyOff, everyChanged)
	if before.Updates != now.Updates && u.w.plans[0].Fingerprint == u.w.plans[1].Fingerprint {
		u.note(onlyUpdates, 1)
	}
	if before.Late != now.Late {
		u.note(lateChanged, 1)
	}
	if before.OnError != now.OnError {
		u.note(onErrorChanged, 1)
	}
}

// noteDuration counts one of three events if a setting has changed, for which 0 means that it is off.
func (u *updatesJudge) noteDuration(before, now time.Duration, on, off, changed string) {
	switch {
	case before == now:
	case before == 0:
		u.note(on, 1)
	case now == 0:
		u.note(off, 1)
	default:
		u.note(changed, 1)
	}
}
