package months

import (
	"fmt"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file keeps warnings from becoming a way out. Each code needs a fault of its kind in the same shard, and a window
// that starts after the last such fault has to be free of it. So a schedule without faults has no warning at all.
//
// A fault is a rejected record, or a start that follows a change or a loss. Say that max_groups is raised on 10 April,
// and the new version starts on the 11th. Then April and the day of the 11th may carry windows-old-limits, but the 12th
// must not, and no window may carry windows-mixed. A few warnings reach further on purpose, and each reach is counted.

const (
	reachOfEstimate  = "reach: start-estimated after the last lost record, until the moment of the start"
	reachOfLookBack  = "reach: start-estimated for the window that looks back to lost records at a new start"
	reachOfMaxGap    = "reach: windows-uncertain for max_gap after a change of max_gap or an added counter"
	reachOfBaselines = "reach: windows-uncertain for max_gap after series have started over"
	reachOfNoSeries  = "reach: windows-uncertain for max_gap after any change, if some counter has no stored series yet"
	reachOfWithin    = "reach: repeats-missed for unique.within after a start"
	reachOfWindows   = "reach: a warning until the end of the window that the spec had before a change of windows"

	// clocksDiffer is how far a start takes a correct clock to be ahead of its own.
	clocksDiffer = 5 * second
)

// fault says which windows may carry one warning: those that start by the event time through.
type fault struct {
	at      int64  // the event time of the last fault
	through int64  // at least at
	reach   string // why through is later than at
}

// faults has the last fault for each single warning.
type faults map[stream.Warnings]fault

// note notes a fault at an event time.
func (all faults) note(w stream.Warnings, at int64) { all.noteWithReach(w, at, at, "") }

// noteWithReach notes a fault whose warning may last until a later event time.
func (all faults) noteWithReach(w stream.Warnings, at, through int64, reach string) {
	f := all[w]
	f.at = max(f.at, at)
	if through > f.through {
		f.through = through
		f.reach = reach
	}
	all[w] = f
}

// noteFault notes a fault for all window sizes.
func (s *shard) noteFault(w stream.Warnings, at int64) {
	for _, all := range s.faults {
		all.note(w, at)
	}
}

// carried returns the event that counts the windows with a warning.
func carried(w stream.Warnings) string {
	if w == stream.BegunByOlderRelease {
		return "a window that an older release has begun"
	}
	return "a window with " + w.String()
}

// checkCauses checks that each warning of a window has a cause.
func (s *shard) checkCauses(size int, w written, warnings stream.Warnings) error {
	for warning := range warnings.Each() {
		f, hasCause := s.faults[size][warning]
		switch {
		case !hasCause:
			return fmt.Errorf("it carries %v, and nothing of that kind has happened", warning)
		case w.start > f.through:
			return fmt.Errorf("it carries %v, whose last cause was at %s and reaches to %s", warning, moment(f.at), moment(f.through))
		case w.start > f.at:
			s.seen[f.reach]++
		}
		s.seen[carried(warning)]++
	}
	return nil
}

// latestEventTime returns the latest event time that a record can have by now without being rejected.
func (o *operator) latestEventTime() int64 { return o.now + clocksDiffer + o.wanted.maxFuture }

// changes reports whether the version that is starting differs in some setting from one that may have made a commit.
func (o *operator) changes(setting func(version) any) bool {
	return slices.ContainsFunc(o.replaced, func(old version) bool { return setting(old) != setting(o.wanted.version) })
}

// addsOutput reports whether the version that is starting has an output of some kind that an earlier one lacked.
func (o *operator) addsOutput(isOfKind func(output) bool) bool {
	for _, out := range o.wanted.outputs {
		isSame := func(other output) bool { return other.meaning == out.meaning && other.ofField == out.ofField }
		lacks := func(old version) bool { return !slices.ContainsFunc(old.outputs(), isSame) }
		if isOfKind(out) && slices.ContainsFunc(o.replaced, lacks) {
			return true
		}
	}
	return false
}

// noteFaultsOfStart notes the warnings that the changes and mishaps since the worker's last rest can explain.
func (o *operator) noteFaultsOfStart(s *shard, positions []checkpoint.Position) {
	o.extendFaultsToOldWindows(s)
	now := o.latestEventTime()
	lastLost, hasLost := s.lastLostTime()
	hasOtherTopics := o.changes(func(v version) any { return v.second })
	mayResumeFromSink := hasOtherTopics && o.wanted.byPartition // A shard that returns may have lost its offsets.
	hasCommits := slices.ContainsFunc(positions, func(pos checkpoint.Position) bool { return pos.Committed })
	startsAfterResults := o.flags.start != nil && !hasCommits && len(o.ends()) > 0
	for warning, isExplained := range map[stream.Warnings]bool{
		stream.WindowsMixed:        hasLost && o.has(otherFields|otherRows) && o.flags.keep,
		stream.WindowsOldLimits:    hasLost && o.has(otherLimits),
		stream.WindowsOldTable:     hasLost && o.has(otherTable),
		stream.ValuesMissing:       hasLost && o.addsResultField(),
		stream.WindowsPartial:      hasOtherTopics || o.has(mishap),
		stream.WindowsUncertain:    o.mayChangeTimes() || o.has(mishap) || mayResumeFromSink || startsAfterResults,
		stream.BegunByOlderRelease: o.hasCommitOfOlderRelease(),
	} {
		if isExplained {
			s.noteFault(warning, now)
		}
	}

	for size, all := range s.faults {
		if hasLost && o.changesAnything() || o.has(mishap) || o.startsOnYoungTopic() {
			all.noteWithReach(stream.StartEstimated, lastLost, now, reachOfEstimate)
			if o.beginsLeadIn(positions, size) {
				_, end := o.wanted.window(size, now)
				lastLookingBack := min(max(end, now+hour), now+o.wanted.maxGap)
				all.noteWithReach(stream.StartEstimated, lastLost, lastLookingBack, reachOfLookBack)
			}
		}
		// aggrun cannot know that a mirror has all the rows of its original.
		mayLackRows := hasLost || o.has(mishap) && o.mirrored != 0
		if mayLackRows && o.wanted.within != 0 {
			all.noteWithReach(stream.RepeatsMissed, now, now+o.wanted.within, reachOfWithin)
		}
		if reach := o.whySeriesAreUncertain(positions, s.written[size]); reach != "" {
			// If the present window is skipped, the series lack their samples until it ends.
			lastMissed := now
			for i := range positions {
				if sizes := positions[i].Sizes(); size < len(sizes) {
					lastMissed = max(lastMissed, sizes[size].Checkpoint.CommittedThrough)
				}
			}
			all.noteWithReach(stream.WindowsUncertain, now, lastMissed+o.wanted.maxGap, reach)
			if reach == reachOfMaxGap && hasLost { // The open window may continue under the former max_gap.
				_, end := o.wanted.window(size, now)
				all.noteWithReach(stream.WindowsUncertain, now, end, reach)
			}
		}
	}
}

// beginsLeadIn reports whether one window size of a new shard reads records from before its first window, for its counters.
func (o *operator) beginsLeadIn(positions []checkpoint.Position, size int) bool {
	return !o.wanted.revisable && slices.ContainsFunc(positions, func(pos checkpoint.Position) bool {
		sizes := pos.Sizes()
		return !pos.Committed && size < len(sizes) && sizes[size].Checkpoint.Skipped > sizes[size].Checkpoint.CommittedThrough
	})
}

// startsOnYoungTopic reports whether the worker starts with --start, and some topic has no record that is as old as the
// first result. Such a topic looks exactly like a mirror that lacks its first records.
func (o *operator) startsOnYoungTopic() bool {
	first, hasResults := o.judge.firstResult()
	if o.flags.start == nil || !hasResults {
		return false
	}
	isAsOld := func(r *record) bool { return max(r.stamp, r.measured) < first.End }
	reachesBack := map[string]bool{} // by topic
	for id, l := range o.logs {
		reachesBack[id.Topic] = reachesBack[id.Topic] || slices.ContainsFunc(l.left(), isAsOld)
	}
	return slices.Contains(slices.Collect(maps.Values(reachesBack)), false)
}

// has reports whether any of some causes has occurred since the worker's last rest.
func (o *operator) has(some causes) bool { return o.causes&some != 0 }

func (o *operator) changesAnything() bool { return o.changes(func(v version) any { return v }) }

// addsResultField reports whether results get a new field. Operations are computed of derived fields too, although the
// judge does not read these values.
func (o *operator) addsResultField() bool {
	derivesOtherFields := o.changes(func(v version) any { return v.derivedFields() })
	return o.addsOutput(func(output) bool { return true }) || o.wanted.fields > 0 && derivesOtherFields
}

// mayChangeTimes reports whether time or max_future has changed. The hashes in a commit cannot rule that out if the
// sources change together with the groups or windows.
func (o *operator) mayChangeTimes() bool {
	hasOtherSources := o.changes(func(v version) any { return [2]bool{v.second, v.swapped} })
	return o.changes(func(v version) any { return [2]any{v.timed, v.maxFuture} }) || hasOtherSources && o.has(otherFrame)
}

// whySeriesAreUncertain returns the reach of a start after which the next sample of a series may lack the one before,
// or "" if all series continue. inSink has the windows that the shard has written in one size.
func (o *operator) whySeriesAreUncertain(positions []checkpoint.Position, inSink []written) string {
	// The hashes in a commit cannot tell a change of max_gap from one of empty together with another limit.
	seemsOtherGap := o.changes(func(v version) any { return v.empty }) && o.has(otherLimits)
	hasOtherGap := o.changes(func(v version) any { return v.maxGap })
	addsCounter := o.addsOutput(func(out output) bool { return out.function == "increase" })
	switch {
	case o.wanted.revisable: // It has no counters.
		return ""
	case hasOtherGap || seemsOtherGap || addsCounter:
		return reachOfMaxGap
	case o.has(otherRows | otherFrame | newRollup | mishap), o.wanted.byPartition && o.changes(func(v version) any { return v.second }):
		return reachOfBaselines
	case o.changesAnything() && (slices.ContainsFunc(positions, hasNoSeries) || o.hasCounterSince(inSink)):
		return reachOfNoSeries // The start cannot tell which counters the old version had.
	}
	return ""
}

// hasCounterSince reports whether the version that is starting has a counter that the last of some windows was written
// without. Series are stored when a window is written, so that counter has none yet.
func (o *operator) hasCounterSince(inSink []written) bool {
	if len(inSink) == 0 {
		return false
	}
	writer := inSink[len(inSink)-1].by
	isNew := func(out output) bool { return out.function == "increase" && !writer.computes(out.meaning) }
	return slices.ContainsFunc(o.wanted.outputs, isNew)
}

// hasNoSeries reports whether some window size of a position has counters, but no stored sample of any.
func hasNoSeries(pos checkpoint.Position) bool {
	return slices.ContainsFunc(pos.Sizes(), func(size *checkpoint.Position) bool {
		return size.Carry != nil && len(size.Carry.Table.Series()) == 0
	})
}

// extendFaultsToOldWindows is for a start with other windows. A checkpoint knows only which of the old windows had a
// warning, so each new window that overlaps one of these gets it.
func (o *operator) extendFaultsToOldWindows(s *shard) {
	for _, old := range o.replaced {
		if old.zone == o.wanted.zone && old.halves == o.wanted.halves {
			continue
		}
		for size, all := range s.faults {
			for warning, f := range all {
				_, end := old.window(size, f.through)
				all.noteWithReach(warning, f.at, end-1, reachOfWindows)
			}
		}
	}
}

// lastLostTime returns the latest event time of the records that the logs of the shard have lost.
func (s *shard) lastLostTime() (latest int64, hasLost bool) {
	for _, r := range slices.Backward(s.records) {
		if r.gone && s.has(r.partition) {
			return r.at, true
		}
	}
	isGone := func(r *record) bool { return r.gone && s.has(r.partition) }
	return 0, slices.ContainsFunc(s.rowless, isGone)
}

// noteFaultOfRecord is called for each record that a worker fetches, and notes the warnings that it can explain.
func (p *process) noteFaultOfRecord(r *record) {
	note := func(w stream.Warnings, at int64) { p.judge.shardOf(r.partition).noteFault(w, at) }
	latest := r.arrived + max(p.features.skew, 0)
	switch {
	case r.isBad() && r.stamp > p.now:
		note(stream.BadRecords, max(latest, p.now)) // With such a timestamp, only the clock says when it has arrived.
	case r.isBad():
		note(stream.BadRecords, latest)
	case r.meter >= meters && p.maxGroups == meters:
		note(stream.TooManyGroups, latest)
	case r.isLate() && p.within != 0:
		note(stream.DuplicatesUnchecked, latest)
	}
}
