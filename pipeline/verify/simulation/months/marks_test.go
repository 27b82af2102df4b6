package months

import (
	"errors"
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file judges the warnings that a single result gets from its counters.

// ofSeries has these warnings.
const ofSeries = stream.IncreaseNegative | stream.SampleOutdated

// flicker is how far a counter of whole numbers can fall without a warning.
const flicker = 2

// expectedMarks is what decides on these warnings for one group.
type expectedMarks struct {
	grown [meters][8]bounds // by meter and output
	// isOutdated says that a step into the window certainly passes over a bad record, and mayBeOutdated that it can.
	isOutdated, mayBeOutdated bool
}

// noteStep is called for each reading, with what it adds to the i-th output.
func (e *expectation) noteStep(m *expectedMarks, i int, r *record, grown bounds) {
	m.grown[r.meter][i].least += grown.least
	m.grown[r.meter][i].most += grown.most

	s := e.shardOf(r.partition)
	lastBad, hasBad := s.faults[e.size][stream.BadRecords]
	before := e.readingBefore(r)
	if !hasBad || before == nil {
		return
	}
	if grown.least != grown.most { // It is not known from which reading the counter continues.
		m.mayBeOutdated = true
		return
	}
	if before.at >= e.start || r.at-before.at > e.by.maxGap {
		return
	}
	m.mayBeOutdated = m.mayBeOutdated || before.at < lastBad.through
	m.isOutdated = m.isOutdated || slices.ContainsFunc(s.rowless, func(bad *record) bool {
		at := bad.eventTime(e.by.timed)
		isDated := bad.rowless == badDated || bad.isBad() && !e.by.timed
		return isDated && before.at < at && at < e.start && bad.warned[e.size] && s.has(bad.partition)
	})
}

func (e *expectation) checkMarks(m *expectedMarks, warnings stream.Warnings) error {
	var falls, mayFall bool
	for _, outputs := range m.grown {
		for _, grown := range outputs {
			falls = falls || grown.most < -flicker
			mayFall = mayFall || grown.least < -flicker
		}
	}
	isNegative := warnings.Has(stream.IncreaseNegative)
	// A counter that has no value has seen only some of the readings.
	if isNegative != falls && isNegative != mayFall && !e.warnsOf(stream.ValuesMissing) {
		return fmt.Errorf("counter-corrected is %v", isNegative)
	}
	if warnings.Has(stream.SampleOutdated) && !m.mayBeOutdated {
		return errors.New("no counter continues from a reading before a bad record")
	}
	if m.isOutdated && !warnings.Shown().Has(stream.BadRecords) && !e.warningsDropped {
		return errors.New("no warning says that a counter continues from a reading before a bad record")
	}
	return nil
}
