package simulation

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file finds the records of a log that can be the cause of a warning (causes.go). Such a record explains the warning
// in the windows of its event time. If that time cannot be read or cannot be true, it also explains the warning between
// its neighbours. With a grace period of 1 s:
//
//	offset   event time   arrival   explains bad-records
//	40       10 s         10 s
//	41       unreadable   14 s      from 9 s to 14 s
//	42       30 s         30 s

// causesOfRecords returns the causes of a warning that are plain to see in a log, if it is read with a spec.
func (j *judge) causesOfRecords(s *script, topic string, log []entry, warning stream.Warnings) []cause {
	var causes []cause
	grace := int64(max(j.scripts[0].spec.Window.Grace, j.scripts[1].spec.Window.Grace))
	largest := none // the largest event time so far that max_future may have accepted
	run := undatedRun{from: none}
	var stragglers []int64 // the event times of the records so far that may have been more than unique.within behind
	for offset := range log {
		e := &log[offset]
		if !e.isData() {
			continue
		}
		eventTime := s.when(topic, e)
		warnings := s.mayCause(topic, e, largest)
		if e.dismissal.mustNotWarn {
			warnings &^= stream.BadRecords
		}
		if warnings.Has(stream.DuplicatesUnchecked) {
			stragglers = append(stragglers, eventTime)
		} else if eventTime < largest && s.mayRepeatDropped(topic, eventTime, stragglers) {
			warnings |= stream.DuplicatesUnchecked
		}
		isFutureMiss := warnings.Has(stream.LookupMisses) && s.mayBeFuture(topic, e) // It warns only the window of its date.
		if warnings.Has(warning) || isFutureMiss && warning == stream.FutureRecords {
			causes = append(causes, cause{warnings: warning, times: span{eventTime, eventTime + 1}})
		}
		if s.isUndated(topic, e) || s.mayBeFuture(topic, e) {
			run.add(warnings&(stream.BadRecords|stream.FutureRecords), e, eventTime)
		}
		if e.what != record || s.beyondMaxFuture(topic, e) {
			continue
		}
		// After a change or a loss, a worker may begin to read anywhere, and so have other neighbours.
		isNeighbour := eventTime >= largest && j.countedAt(e) == eventTime && !j.w.isDisturbed()
		if isNeighbour && !e.wasUnknown {
			causes = append(causes, run.causes(largest, eventTime, grace)...)
			run = undatedRun{from: eventTime}
		}
		largest = max(largest, eventTime)
	}
	return append(causes, run.causes(largest, never-grace-1, grace)...)
}

// isDisturbed reports whether a schedule can make a worker search a log that has been read before.
func (w *world) isDisturbed() bool {
	return w.script.next != nil || w.script.upgrade != nil || w.script.loss != 0
}

// undatedRun describes the rejected records between two neighbours whose event times cannot be read, or cannot be true.
type undatedRun struct {
	warnings stream.Warnings
	from     int64 // the least of their arrivals and of the earlier neighbour's event time, or none without a neighbour
	fault    int64 // the latest of their arrivals and event times
}

func (run *undatedRun) add(warnings stream.Warnings, e *entry, eventTime int64) {
	run.warnings |= warnings
	run.from = min(run.from, e.stamp, e.at-slack)
	run.fault = max(run.fault, e.at, e.stamp, eventTime)
}

// causes returns where the records may be placed. largest is the largest event time before the later neighbour, and next
// is that neighbour's own.
func (run *undatedRun) causes(largest, next, grace int64) []cause {
	if run.warnings == 0 {
		return nil
	}
	from := max(run.from, none+grace) - grace
	return []cause{
		{run.warnings, span{from, min(run.fault, next+grace) + 1}, ""},
		{run.warnings, span{from, largest + 1}, reachOfAhead},
	}
}

// mayCause returns the warnings that a record can cause. largest is the largest event time before it in its log.
func (s *script) mayCause(topic string, e *entry, largest int64) stream.Warnings {
	var warnings stream.Warnings
	if e.what == garbage || e.wasUnknown {
		warnings |= stream.BadRecords
	}
	if e.what == garbage {
		return warnings
	}
	passes := (&judge{s: s}).passes(topic, e)
	if s.missMatters(topic, e, passes) {
		warnings |= stream.LookupMisses
	}
	if passes && s.mayBeFuture(topic, e) {
		warnings |= stream.FutureRecords
	}
	rule := s.spec.Sources[s.of(topic)].Unique
	if passes && rule != nil && e.identity() != 0 && s.when(topic, e)+int64(rule.Within) < largest {
		warnings |= stream.DuplicatesUnchecked
	}
	return warnings
}

// mayRepeatDropped reports whether an event time is near that of a straggler which later ones have pushed out of memory.
func (s *script) mayRepeatDropped(topic string, eventTime int64, stragglers []int64) bool {
	rule := s.spec.Sources[s.of(topic)].Unique
	if rule == nil {
		return false
	}
	dropped := stragglers[:max(int64(len(stragglers))-s.repeating.reach, 0)]
	return len(dropped) > 0 && eventTime-int64(rule.Within) <= slices.Max(dropped)
}

// mayBeFuture reports whether a record was more than max_future ahead of some worker's clock when it arrived.
func (s *script) mayBeFuture(topic string, e *entry) bool {
	return s.due(topic, e) > max(e.at, s.t0)-slack
}
