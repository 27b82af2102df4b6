package serieschecks

import (
	"fmt"
	"math"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/internal/report/finding"
)

// jump notices a step that counts far more than the counter ever grows, and that its window does not take back. The
// meter was replaced, the window ended inside a glitch, or the counter was not steady before the glitch.
//
// A kettle on a plug that otherwise idles is sudden too. So a rise that continues is ordinary, and a rise without any
// drop must be huge.
type jump struct {
	ordinary step // the fastest rise that is not suspect
	rises    int
	previous step // the last change
	early    step // a return from a restart to about the old value, before any other rise

	suspect step    // it counts 0 if there is none
	net     float64 // what the suspect and the later steps of its window have counted
	written bool    // that window has ended
	dropped bool    // the counter has dropped in the suspect step, just before it, or since
}

const (
	fewRises  = 10
	manyRises = 50

	// A step is suspect if it is this many times faster than the fastest ordinary one.
	fasterOnReturn  = 3
	fasterNearDrop  = 20
	fasterOtherwise = 500

	smallRise = 0.02 // as a share of the counter's value
)

func (j *jump) see(t *track, s step) {
	if s.opens {
		j.written = true
		if s.number > j.suspect.number+fewSamples {
			j.dismiss()
		}
	}
	if s.change() == 0 {
		return
	}
	before := j.previous
	j.previous = s
	if j.suspect.counted != 0 && j.follow(s) {
		return
	}

	// In 5, 6, 0, 7 the counter is too low to be steady, so the 0 has counted as a restart.
	across := step{from: before.from, to: s.to}
	returns := j.rises >= manyRises && before.kind == functions.StepRestart &&
		!across.drops() && across.change() <= j.ordinary.speed()*across.seconds()
	sudden := s.speed() > fasterNearDrop*j.ordinary.speed() || returns && s.speed() > fasterOnReturn*j.ordinary.speed()
	endsSpike := s.kind == functions.StepCorrection && before.to.Time >= t.start && before.undoes(s)
	switch {
	case endsSpike:
	case j.rises == 0 && before.kind == functions.StepRestart && s.rises() && math.Abs(across.change()) < smallRise*s.to.Value:
		j.early = s
	case j.rises == 0 || !sudden:
		j.noteOrdinary(s)
	case j.suspect.counted == 0 && s.kind != functions.StepTakenBack && s.kind != functions.StepStarted && !t.flickers(s):
		j.suspect = s
		j.net = s.counted
		j.written = false
		j.dropped = s.drops() || returns
	}
}

// follow takes a change after the suspect, and reports whether it has cleared the suspicion.
func (j *jump) follow(s step) bool {
	large := math.Abs(s.change()) > math.Abs(j.suspect.counted)/fasterNearDrop
	// A restart some time after a burst does not make the burst a glitch.
	j.dropped = j.dropped || large && s.drops() && s.to.Value > j.suspect.from.Value/2
	if !j.written {
		j.net += s.counted
	}
	undone := large && !j.written && j.net/j.suspect.counted < 0.5
	continues := large && !j.dropped && !s.drops()
	if undone || continues {
		j.dismiss()
	}
	return undone || continues
}

func (j *jump) dismiss() {
	if !j.dropped {
		j.noteOrdinary(j.suspect)
	}
	j.suspect = step{}
}

func (j *jump) noteOrdinary(s step) {
	if !s.rises() {
		return
	}
	j.rises++
	if s.speed() > j.ordinary.speed() {
		j.ordinary = s
	}
}

func (j *jump) judge(t *track) *diagnosis {
	if j.rises >= fewRises && j.early.speed() > fasterOtherwise*j.ordinary.speed() {
		// The windows may know from the samples before this worker's start that the counter was steady.
		return &diagnosis{
			symptom: fmt.Sprintf("dropped and then jumped back %s. Unless it had grown steadily before, that was counted "+
				"as growth. Its fastest ordinary step was %s", j.early, j.ordinary),
			cure: "If this was a glitch, " + t.askMaxRate(),
		}
	}
	s := j.suspect
	huge := s.speed() > fasterOtherwise*j.ordinary.speed() && s.counted > smallRise*s.to.Value
	if s.counted == 0 || j.rises < fewRises || !t.hasOutlasted(s) || !j.dropped && !huge {
		return nil
	}
	if s.kind == functions.StepCorrection && (t.hasFound(finding.CounterCorrected) || t.hasFound(finding.CounterSetBack)) {
		return nil
	}
	return &diagnosis{
		symptom: fmt.Sprintf("jumped %s, which was counted as %s. Its fastest ordinary step was %s",
			s, number(s.counted), j.ordinary),
		cure: "If this was a glitch or the meter was replaced, " + t.askMaxRate(),
	}
}
