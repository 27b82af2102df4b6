package serieschecks

import (
	"fmt"

	"github.com/aggrun/aggrun/functions"
)

// shortRuns notices a job that reports the same total a few times in each run, as an OpenTelemetry SDK does if it is
// flushed and then shut down. The rule takes it for a collector that restarts, and ignores its new start times.
type shortRuns struct {
	steps   int  // since the last new start time
	changed bool // in one of these steps
	ignored int  // new start times that followed a short run without a change, and did not count
	example step
}

func (r *shortRuns) see(_ *track, s step) {
	if !s.newStart {
		r.steps++
		r.changed = r.changed || s.change() != 0
		return
	}
	if s.kind == functions.StepPlain && s.from.Value > 0 && r.steps <= fewSamples && !r.changed {
		r.ignored++
		r.example = s
	}
	r.steps = 0
	r.changed = false
}

func (r *shortRuns) judge(t *track) *diagnosis {
	if r.ignored < 2 {
		return nil
	}
	return &diagnosis{
		symptom: fmt.Sprintf("got a new start time %d times without dropping, for example when it went %s. That was "+
			"treated as the restart of a collector, so only the difference was counted", r.ignored, r.example),
		cure:  "If a collector has restarted, the total is right. If this is a job that counts from 0 in each run, write",
		edits: t.withMaxRate(anyDrop),
	}
}
