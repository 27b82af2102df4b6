package engine

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stages"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/spec"
)

// This file handles the windows of a second stage for which its first stage has skipped results. The marks of a partition
// bring the history of that stage (stages.History).
//
// For example, both stages are deployed together, with hours and days, on a log that retention has cut at 11:20:
//
//  1. The second stage gets its partitions, and sees that the first has no commits. It holds its own first commit back.
//     A partition is not read before that commit, so it has no windows yet.
//  2. The first stage commits, and says that it skips the hours up to 12:00.
//  3. The second stage skips the day, as one pipeline of days would have done, and commits that.
//
// Once it has a commit, it skips nothing more, and gives windows-partial to the windows that lack results. The same goes for
// the windows that --complete-from keeps from being skipped. That flag speaks of the records that retention has removed, and
// cannot make up for results that the first stage is known to have left out.
//
// A shard is the set of partitions whose records are aggregated together, and its windows are final up to
// committed-through. Times are event times in ns, and None is less than any other.

// noteMissingResults applies the histories of the first stages. It is called before windows are closed. The shard must have
// all its partitions.
func (size *Size) noteMissingResults(s *shard) {
	s.awaitsFirstStage = false
	if !s.followsStage() {
		return
	}
	if s.isAtFirstStart() {
		s.awaitsFirstStage = s.mustAwaitFirstStage()
		if s.awaitsFirstStage {
			return
		}
		size.skipBeforeFirstStages(s)
	}
	neededFrom := s.warnedNeededFrom(s.committedThrough)
	for _, p := range s.partitions {
		history := p.marks.History()
		if history == nil {
			continue
		}
		for _, missing := range history.Missing() {
			if missing.To > neededFrom {
				s.warn(p, missing)
				s.passOnGap(missing)
			}
		}
	}
}

// isAtFirstStart reports whether the shard is new, and has not committed where it begins.
func (s *shard) isAtFirstStart() bool {
	return !slices.ContainsFunc(s.partitions, func(p *partition) bool {
		return !p.input.isFirstStart || p.lastCommit.offset != stream.None
	})
}

// mustAwaitFirstStage reports whether a first stage has yet to say where it begins, and the shard can wait for that. It can
// if it would close no window anyway: that stage has records, or the shard has no other input. A bounded run never waits,
// because it gets no further marks.
func (s *shard) mustAwaitFirstStage() bool {
	allAreStarting := true
	for _, p := range s.partitions {
		history := p.marks.History()
		isStarting := history != nil && history.Starting && !p.bounded()
		if isStarting && !p.marks.ExpectsNothing() {
			return true
		}
		allAreStarting = allAreStarting && isStarting
	}
	return allAreStarting
}

// skipBeforeFirstStages skips the windows that began before the first complete window of any first stage.
func (size *Size) skipBeforeFirstStages(s *shard) {
	for _, p := range s.partitions {
		history := p.marks.History()
		if history == nil {
			continue
		}
		begins, through := stages.SkipAtFirstStart(s.plan.Windows, history.Begins, p.input.completeFrom)
		if through > s.writesAfter() {
			s.skipThrough(through)
			size.news.Skips = append(size.news.Skips, StageSkip{Topic: p.ID.Topic, Begins: begins, Sink: s.sink, Through: through})
		}
		s.cutLeadIn(p, history.Begins)
	}
}

// skipThrough makes the windows up to a time final without writing them. The shard must not have read any record.
// If it has counters or gauges, these windows stay open as their lead-in.
func (s *shard) skipThrough(through int64) {
	if s.plan.FollowsAcross {
		s.leadInThrough = through
		s.shareLeadIn()
	} else {
		s.committedThrough = through
		for _, p := range s.partitions {
			p.skipped.through = through
		}
	}
	s.resetClosedThrough()
	for _, p := range s.partitions {
		p.idle.silence.from = through
	}
	s.history.Begins = through
	s.history.encode()
}

// passOnGap notes in the shard's own history that its open windows in a range may have no result. They would then carry
// their warning to nobody, so a third stage has to learn of the gap from the commits.
func (s *shard) passOnGap(missing warned.Range) {
	if s.plan.Spec.Window.Kind() != spec.KindClock {
		return
	}
	s.history.AddGap(stages.WindowsOver(s.plan.Windows, missing, s.committedThrough))
	s.history.encode()
}

// warnOfStraddlers is called when windows close up to a time. Those that share a part of their time with a window of a first
// stage whose results are still to come carry windows-uncertain.
func (s *shard) warnOfStraddlers(closedThrough int64) {
	if s.plan.Spec.Window.Kind() != spec.KindClock {
		return
	}
	for _, p := range s.partitions {
		if history := p.marks.History(); history != nil {
			s.warn(p, history.StraddlerToCome(s.plan, s.plan.Pane(closedThrough)))
		}
	}
}

// warnOfUnfollowedShards is called when windows close up to a time. They carry stage-not-followed if a first stage has
// shards that were not waited for, and they have no result at all if only these shards had records.
func (s *shard) warnOfUnfollowedShards(closedThrough int64) {
	i := slices.IndexFunc(s.partitions, func(p *partition) bool { return p.marks.MissesShards() })
	if i < 0 {
		return
	}
	closed := warned.Before(stream.StageNotFollowed, closedThrough)
	if s.plan.Spec.Window.Kind() == spec.KindClock { // The window that holds closedThrough is still open.
		closed.To = s.plan.StartOf(s.plan.Pane(closedThrough)) + 1
	}
	s.warn(s.partitions[i], closed)
	s.passOnGap(closed)
}
