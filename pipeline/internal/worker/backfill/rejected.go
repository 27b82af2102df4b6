package backfill

import (
	"maps"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/warned"
)

// This file keeps --withdraw from removing a result whose records the backfill has rejected.
//
// Say that within: p is added to a spec, and that the records of six hours have no object at p. The backfill yields
// nothing for these hours, but their records are still there, and their existing results are right. So a result stays if
// its window has a record that is bad, too far ahead of the clock, or refused for its group.
//
// One old bad record must not keep the leftovers of its window for ever, though. Two things show that the rejected
// records are not those of the result:
//
//   - The result already carried the warning, so records were rejected when it was computed too.
//   - The total count of its window does not fall, so its records are in the new results.
//
// Both have to hold. If --complete-from vouches for the window, one is enough, because a narrower where lowers the total,
// and a bad record that came late has left no warning. The warnings that a second stage inherits play no part here.

// warnOfRejected gives a partition the warning for some of its own rejected records, and notes them for its shard.
func (j *Job) warnOfRejected(p *scannedPartition, r warned.Range) {
	j.warn(p, r)
	if j.concernsWindows(p, r) {
		p.windows.rejected.Add(r, 0)
	}
}

// keepsAfterBadRecords reports whether a bad record also keeps the results of later windows. A missing sample changes the
// later values of its series, and having or top may then leave these out.
func (j *Job) keepsAfterBadRecords() bool {
	plan := planner.Open(j.Plan)
	return plan.FollowsAcross && plan.LeavesOutResults()
}

// rejectionsIn returns the warnings for the records that the run has rejected in the window of an existing result, or
// that may have been earlier samples of its series.
func (s *settlement) rejectionsIn(r *stream.Result) stream.Warnings {
	gap := int64(s.job.Plan.Spec.Window.Session) // A session feels a record that is this far away.
	var found stream.Warnings
	for _, windows := range s.job.rangesOf(r) {
		found |= windows.rejected.Over(warned.Earlier(r.Start, gap), r.Closes())
		if s.job.keepsAfterBadRecords() {
			found |= windows.rejected.Over(warned.Earlier(r.Start, s.job.rules.Carry.Reach), r.Start) & stream.BadRecords
		}
	}

	// Only the engine finds the refused groups, and only results say where. So a window without any may have had some.
	hasResults := s.outcomes.current.overlap(r, periodOf(r))
	if s.hasRefusedGroups && (!hasResults || s.outcomes.crowded.overlap(r, periodOf(r))) {
		found |= stream.TooManyGroups
	}
	return found
}

// mayBeOfRejected reports whether the records of an existing result may be among those that the run has rejected. carried
// has the warnings of that result.
func (s *settlement) mayBeOfRejected(r *stream.Result, carried stream.Warnings) bool {
	j := s.job
	rejections := s.rejectionsIn(r)
	if rejections == 0 {
		return false
	}
	wasWarned := rejections&^carried == 0
	window := j.totalsKeyOf(stream.IDOf(r), r.Shard)
	keepsTotal := j.comparesTotals() && s.outcomes.totals[window] >= s.earlierTotals[window]
	if from := j.Known.CompleteFrom; from != nil && r.Start >= *from {
		return !wasWarned && !keepsTotal
	}
	return !wasWarned || !keepsTotal
}

// hasRejections reports whether the run has rejected any record near its windows.
func (s *settlement) hasRejections() bool {
	for _, p := range s.job.partitions {
		if len(p.windows.rejected) > 0 {
			return true
		}
	}
	return s.hasRefusedGroups
}

// readEarlierTotals fills in s.earlierTotals for the windows with rejected records. It leaves out what earlier backfills
// of this spec have written in place of the old results, so that repeating a backfill does not change the answer.
func (s *settlement) readEarlierTotals() error {
	j := s.job
	counts := map[resultID]int64{} // the highest count among the versions of each result
	return s.read(maps.Clone(s.offsetsRead), &s.withdrawn, func(record *kgo.Record, r *stream.Result) {
		id := j.idInSink(record)
		existing := j.provenanceOfRecord(record)
		isLeft := s.inSink.has(id)
		isEarlier := isLeft || existing.SpecVersion != j.specVersion
		if isEarlier && existing.Count > counts[id] && s.rejectionsIn(r) != 0 {
			s.earlierTotals[j.totalsKeyOf(stream.IDOf(r), r.Shard)] += existing.Count - counts[id]
			counts[id] = existing.Count
		}
	})
}

// warnOfRejectedLeftovers says that n results were kept because of rejected records.
func (j *Job) warnOfRejectedLeftovers(n int) {
	if n == 0 {
		return
	}
	orLater := ""
	if j.keepsAfterBadRecords() {
		orLater = " or within max_gap after a bad one"
	}
	j.warnOfCount(int64(n), "result", "The sink has %s that this spec does not yield, in windows with rejected records"+orLater+". "+
		"Such results are kept and may be right, because their own records may be among those that could not be read, "+
		"or that max_groups or max_future has refused. Correct the spec so that it accepts these records, leave them "+
		"out with where, or list those that cannot be read in source.dismiss. "+
		"If the same records were rejected before, run the backfill again with --complete-from.")
}
