package months

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/allowance"
)

// This file says what can excuse a result that is not exact: a warning that the result carries, or an allowance.
//
// A warning excuses only the kind of mistake that its code names. Otherwise one bad record in a month would switch off
// all checks of that month. An allowance is granted only if the result fails without it, so the tally shows how often
// a wrong number has really passed.

// These are the warnings that can explain one kind of mistake.
const (
	// recordsLost explains records that the logs no longer had.
	recordsLost = stream.StartEstimated | stream.WindowsPartial
	// oldState explains what an earlier version has left in a window. A start gives only the strongest of these codes.
	oldState = stream.WindowsOldLimits | stream.WindowsOldTable | stream.WindowsMixed
)

// excuses are those of one window. Their methods are called only for a record that needs an excuse.
type excuses struct {
	warnings stream.Warnings
	grants   func(*allowance.Allowance) bool // nil grants none

	usedWarning bool                   // a warning has changed what is expected
	asked       []*allowance.Allowance // those that would change what is expected
}

// warnsOf reports whether the window carries one of some warnings. Nobody knows what has happened to a window under a
// release that kept no warnings, so the warning for that stands in for all others.
func (x *excuses) warnsOf(some stream.Warnings) bool {
	if !x.warnings.Has(some | stream.BegunByOlderRelease) {
		return false
	}
	x.usedWarning = true
	return true
}

// allows reports whether an allowance is granted.
func (x *excuses) allows(a *allowance.Allowance) bool {
	if !slices.Contains(x.asked, a) {
		x.asked = append(x.asked, a)
	}
	return x.grants != nil && x.grants(a)
}

// warnsAheadOf is like warnsOf, for the warnings that a start also gives to windows which have not begun.
func (e *expectation) warnsAheadOf(some stream.Warnings) bool {
	return e.warnsOf(some) || e.warningsDropped && e.allows(allowance.OlderRelease)
}

// attempt compares the results of a window with what is expected under some excuses.
type attempt func(excuses) (*expectation, error)

// excuse judges results with their warnings, and with as few allowances as they need. isExact says that they need
// neither.
func (j *judge) excuse(warnings stream.Warnings, try attempt) (e *expectation, isExact bool, err error) {
	e, err = try(excuses{warnings: warnings})
	if err == nil && !e.usedWarning {
		return e, true, nil
	}
	if err == nil {
		_, differs := try(excuses{})
		return e, differs == nil, nil
	}

	grantsAll := func(*allowance.Allowance) bool { return true }
	e, err = try(excuses{warnings: warnings, grants: grantsAll})
	if err != nil {
		return nil, false, err
	}
	needed := e.asked
	for _, spared := range e.asked {
		grants := func(a *allowance.Allowance) bool { return a != spared && slices.Contains(needed, a) }
		if _, err := try(excuses{warnings: warnings, grants: grants}); err == nil {
			needed = slices.DeleteFunc(slices.Clone(needed), func(a *allowance.Allowance) bool { return a == spared })
		}
	}
	for _, a := range needed {
		j.allow(a)
	}
	return e, false, nil
}

// allow counts that an allowance was needed.
func (j *judge) allow(a *allowance.Allowance) {
	j.note("needs an allowance: %s", a.Name)
	j.figures.allowances.Use(a)
}
