package serieschecks

import (
	"fmt"

	"github.com/aggrun/aggrun/functions"
)

// This file has the signs of OTLP delta points that are dropped because they repeat the point before them.

// sentAgain remembers the points that were taken for retries, apart from those with nothing to count.
type sentAgain struct {
	points int
	value  float64 // of the first one
}

func (a *sentAgain) note(s step) {
	if s.kind != functions.StepSentAgain || s.to.Value == 0 {
		return
	}
	if a.points == 0 {
		a.value = s.to.Value
	}
	a.points++
}

const ifNoRetries = "add the attribute that distinguishes their senders to series, or use sum, which counts every point"

// retried notices a point that covers the same interval as the one before. That is nearly always a real retry.
type retried struct{ sentAgain }

func (r *retried) see(_ *track, s step) {
	if s.hasStart {
		r.note(s)
	}
}

func (r *retried) judge(*track) *diagnosis {
	if r.points == 0 {
		return nil
	}
	return &diagnosis{
		symptom: fmt.Sprintf("had a delta point of %s with the same start time, time and value as the one before, "+
			"so it was counted only once", number(r.value)),
		cure: "If an exporter has retried, the total is right. If such points are separate measurements, " + ifNoRetries,
	}
}

// doubtfulRetry notices a dropped point without a start time, which may well have been a measurement of its own.
type doubtfulRetry struct{ sentAgain }

func (r *doubtfulRetry) see(_ *track, s step) {
	if !s.hasStart {
		r.note(s)
	}
}

func (r *doubtfulRetry) judge(*track) *diagnosis {
	if r.points == 0 {
		return nil
	}
	return &diagnosis{
		symptom: fmt.Sprintf("had a delta point of %s with the same time and value as the one before, so it was dropped as "+
			"a retry. These points have no start time, so they may be separate measurements", number(r.value)),
		cure: "If they are, the total is too low. Have the producer set start times, " + ifNoRetries,
	}
}
