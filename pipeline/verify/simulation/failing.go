package simulation

import (
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file plays and judges on_error: fail. A worker has to stop at a record that it refuses, and at no other one. It
// is started again and again, until an operator goes back to the previous on_error. The schedule then runs to its end,
// so the judges also see whether the stops have lost or repeated anything.

// failing is the part of a schedule in which on_error is fail.
type failing struct {
	from     int64   // when the operator sets on_error: fail, in ns
	inSpec   [2]bool // whether that concerns the script's own spec, and the one that is rolled out
	patience int64   // how long after the first stop the operator goes back, in ns

	previous [2]spec.OnError // what the two specs had before
	stops    int             // how often a worker has stopped at a record
}

// beginFailing sets on_error: fail.
func (w *world) beginFailing() {
	f := w.script.failing
	var settings [2]spec.OnError
	for version, s := range w.scripts {
		f.previous[version] = s.spec.OnError
		settings[version] = s.spec.OnError
		if f.inSpec[version] {
			settings[version] = spec.OnErrorFail
		}
	}
	w.restartWith(settings)
}

// restartWith gives the two specs another on_error, and kills all processes so that they load it.
func (w *world) restartWith(settings [2]spec.OnError) {
	w.logf("on_error is now %v", settings)
	for version, s := range w.scripts {
		s.spec.OnError = settings[version]
	}
	if w.script.next != nil {
		w.script.next.OnError = settings[1]
	}
	w.plans = w.script.plans()
	w.plan = w.plans[0]
	for _, p := range w.processes {
		if p.alive {
			p.kill()
		}
	}
}

// failedAtRecord reports whether a worker has stopped because of on_error: fail.
func failedAtRecord(err error) bool {
	return err != nil && strings.Contains(err.Error(), "(on_error: fail)")
}

// checkFailure judges the error with which a worker has stopped at a record. The first one calls the operator.
func (s *session) checkFailure(err error) {
	w := s.w
	var id stream.Partition
	var offset int64
	words := strings.ReplaceAll(err.Error(), ",", "")
	_, scanErr := fmt.Sscanf(words, "topic %s partition %d offset %d:", &id.Topic, &id.ID, &offset)
	if scanErr != nil || s.script.spec.OnError != spec.OnErrorFail || !s.mayRefuse(id, offset, err.Error()) {
		w.judge.violate("%s stopped without a reason: %v", s, err)
		w.over = true
		return
	}
	f := w.script.failing
	f.stops++
	if f.stops == 1 {
		w.after(f.patience, func() { w.restartWith(f.previous) })
	}
}

// mayRefuse reports whether a worker can have a reason to refuse a record. It has none for a record that was committed
// before, even if that one is bad.
func (s *session) mayRefuse(id stream.Partition, offset int64, reason string) bool {
	r, wasRead := s.readings[id][offset]
	if !wasRead || offset < s.taken[id].Offset {
		return false
	}
	src := s.w.source(id)
	e := &src.entries[offset]
	sizes := s.w.referee.sizesOf(s)
	switch {
	case e.what == garbage || r.unknown:
		return !dismisses(&s.script.spec, id, offset)
	case !sizes[0].passes(id.Topic, e):
		return false
	case strings.Contains(reason, "max_future"):
		return s.script.due(id.Topic, e) > roundUpToMinute(r.clock)
	case strings.Contains(reason, "max_groups"):
		return slices.ContainsFunc(sizes, func(j *judge) bool { return j.otherGroups(src, offset) >= j.s.spec.MaxGroups })
	}
	return false
}

// otherGroups counts the groups and series that have come before a record in its pane, apart from its own. That is an
// upper bound on what max_groups has admitted, because no commit has told the judge yet which of these records count.
func (j *judge) otherGroups(src *source, offset int64) int {
	paneOf := func(e *entry) int64 {
		at := j.s.when(src.id.Topic, e)
		if w := j.s.spec.Window; w.Session > 0 {
			return at - at%int64(w.Max)%int64(w.Session)
		}
		return j.s.pane(at)
	}
	own := &src.entries[offset]
	groups := map[string]bool{}
	for o := range offset {
		if e := &src.entries[o]; e.what == record && j.passes(src.id.Topic, e) && paneOf(e) == paneOf(own) {
			groups[j.limited(src.id, e)] = true
		}
	}
	delete(groups, j.limited(src.id, own))
	return len(groups)
}

// checkNothingRefused checks that a commit under on_error: fail has dead letters only for late records. The judges
// demand one for each refused record unless on_error is skip, so together they let no commit pass such a record.
func (s *session) checkNothingRefused(c *engine.Commit) {
	if s.script.spec.OnError != spec.OnErrorFail {
		return
	}
	for _, d := range c.DeadLetters {
		if groundOf(d) != tooLate {
			s.w.judge.violate("%v offset %d is refused, and on_error: fail has not stopped the worker", d.Partition, d.Offset)
		}
	}
}
