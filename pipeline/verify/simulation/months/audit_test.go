package months

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/pipeline/verify/allowance"
)

// This file has the checks that no single result can fail: no window is missing, and months add up to their days.

const monthCompared = "a month that was compared with its days"

// audit checks that each record whose window has ended by a time is in a written window, or in one that was named as
// skipped. It runs after each turn, so a window that is missing cannot hide behind one that is skipped later.
func (s *shard) audit(through int64) error {
	for size := range s.current().sizes() {
		due, _ := s.current().window(size, through)
		due = max(due, s.audited[size])
		if err := s.auditWindows(size, s.between(s.audited[size], due)); err != nil {
			return err
		}
		s.audited[size] = due
		if err := s.auditPartials(size); err != nil {
			return err
		}
	}
	return nil
}

// auditWindows checks that the windows of some records are written.
func (s *shard) auditWindows(size int, records []*record) error {
	excusedThrough := int64(0) // the end of the last window for which an allowance was counted
	for _, r := range records {
		if !s.lacksWindow(size, r) {
			continue
		}
		hasLeft := r.partition.Topic == secondTopic && s.timeWhenRead(r) < s.named[size].left
		if !r.unread[size] && !hasLeft && !s.movedBack(size, r) {
			return fmt.Errorf("%s: no window has the record of %s in %v, and none was named as skipped",
				sinks[size], moment(r.at), r.partition)
		}
		if r.at >= excusedThrough {
			_, excusedThrough = s.current().window(size, r.at)
			s.allow(allowance.NoResult)
		}
	}
	return nil
}

// lacksWindow reports whether each version would count a record, and its window is neither written nor skipped.
func (s *shard) lacksWindow(size int, r *record) bool {
	isOwedInTime := r.owed == r.measured
	if !isOwedInTime || r.at < s.named[size].skipped || s.leftBeforeRollup(size, r) {
		return false
	}
	for _, w := range slices.Backward(s.written[size]) {
		if w.holds(r.eventTime(w.by.timed)) {
			return false
		}
	}
	leavesOut := func(d *deployment) bool { return !d.passes(r) || d.drops(r) }
	return !slices.ContainsFunc(s.since(r.arrived), leavesOut)
}

// movedBack reports whether a record was in a later window before a change of time. The change may have moved it into a
// window that was final already, and that has no result because it had no records then.
func (j *judge) movedBack(size int, r *record) bool {
	versions := j.since(r.arrived)
	for i, next := range versions[1:] {
		_, end := next.window(size, r.eventTime(next.timed))
		if r.eventTime(versions[i].timed) >= end {
			return true
		}
	}
	return false
}

// addUp compares each month with the sum of its days, if all were written by the same rules.
func (s *shard) addUp() error {
	for _, month := range s.written[months] {
		s.setTimed(month.by.timed)
		sum, isComparable := s.sumOfDays(month)
		if !isComparable {
			continue
		}
		s.count(monthCompared)
		if sum != month.totals {
			return fmt.Errorf("the month from %s has %v, and its days have %v", moment(month.start), month.totals, sum)
		}
	}
	return nil
}

// sumOfDays adds up the days of a month. isComparable says that these have all its records, and leave no doubt.
func (s *shard) sumOfDays(month written) (sum [3]float64, isComparable bool) {
	covered := month.start // the end of the last day so far
	for _, d := range s.written[days] {
		if d.start < month.start || d.end > month.end {
			continue
		}
		followsOn := covered <= d.start && len(s.between(covered, d.start)) == 0
		if !d.plain || !followsOn || !d.by.sameRules(month.by.version) {
			return sum, false
		}
		covered = d.end
		for i := range sum {
			sum[i] += d.totals[i]
		}
	}
	return sum, month.plain && len(s.between(covered, month.end)) == 0
}

func (v version) sameRules(o version) bool {
	sameKind := v.timed == o.timed && v.revisable == o.revisable
	sameRows := v.without == o.without && v.second == o.second && v.within == o.within
	return sameKind && sameRows && v.maxGap == o.maxGap && v.zone == o.zone
}
