package simulation

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file keeps warnings from becoming a way out. Each warning of a window needs a cause of its own kind: a rejected
// record near the window, or a start after a loss or a change. So a schedule without such a fault has no warning.
//
// A window that begins after the fault has to be clean, too. The exceptions are the reaches below, which are counted. For
// example, take windows of 1 s and a max_gap of 3 s:
//
//	fault                                 windows that may carry a warning      of these, by a reach
//	a bad record of 4.2 s                 the one from 4 s                      none
//	a counter is added at 10.5 s          those that begin up to 18.5 s         those from 11 s on

// These are the reaches. Each says why a window can carry a warning although it begins after the fault.
const (
	reachOfStart        = "the loss was earlier, but only a later start has met it"
	reachOfClocks       = "clocks may differ by 5 s"
	reachOfAhead        = "a record that was ahead of the clock had begun a later window"
	reachOfMaxGap       = "a series may be silent for max_gap"
	reachOfLeadIn       = "a series looks back to records that are gone"
	reachOfSkipped      = "a series looks back to a record that was skipped"
	reachOfHeldRate     = "a series that is silent again keeps the rate of its step"
	reachOfFormerMaxGap = "the window follows one that has continued under the former max_gap"
	reachOfWithin       = "a duplicate may follow within unique.within"
	reachOfResize       = "the warning was given to a longer window of the other spec"
	reachOfJoined       = "a full checkpoint has joined the ranges on both sides"
)

// clocksDiffer is how far apart two clocks may be and still count as correct, according to the manual.
const clocksDiffer = 5 * sec

// cause explains some warnings for the windows that overlap a span of event time.
type cause struct {
	warnings stream.Warnings
	times    span
	reach    string // why a window can have the warning although it begins after the fault, or ""
}

// explains reports whether a cause accounts for a warning of the window with some event times.
func (c cause) explains(warning stream.Warnings, window span) bool {
	return c.warnings.Has(warning) && c.times.from < window.until && window.from < c.times.until
}

// noteRejection notes that a record with an event time in a span has been rejected for a reason which the logs alone do
// not show.
func (w *world) noteRejection(id stream.Partition, warning stream.Warnings, times span) {
	w.rejections[id] = append(w.rejections[id], cause{warnings: warning, times: times})
}

// noteSkippedSample notes that the series state lacks a record of a skipped window, with some event time. That concerns only
// the windows that look back to it, so a record from before a lead-in excuses no result.
func (j *judge) noteSkippedSample(b *partitionModel, at int64) {
	if j.s.followsSeries() {
		reached := span{at, min(max(j.s.pane(at)+j.size(), at+j.s.leastLookBack()), at+j.s.reachOfSample()) + 1}
		j.w.skippedSamples[b.id] = append(j.w.skippedSamples[b.id], cause{stream.WindowsUncertain, reached, reachOfSkipped})
	}
}

// leastLookBack returns how far a new shard looks back if its windows are short, and max_gap is long.
func (s *script) leastLookBack() int64 {
	if s.hasRate() { // It needs two samples.
		return 2 * 3600 * sec
	}
	return 3600 * sec
}

// reachOfSample returns for how long the results of a series depend on one of its samples.
func (s *script) reachOfSample() int64 {
	if s.hasRate() {
		return s.maxGap() + longestHold(int64(s.spec.Window.Size), s.maxGap())
	}
	return s.maxGap()
}

// checkCauses checks that each warning of a window has a cause.
func (j *judge) checkCauses(l *shardModel, w judgedWindow, warnings stream.Warnings) {
	times := w.times
	if w.isSession { // Their times are rounded to milliseconds.
		times = span{times.from - ms, times.until + ms}
	}
	for warning := range warnings.Each() {
		reach, explained := j.explain(l, warning, times)
		if !explained {
			j.violate("W2: %s: window %s carries %s without a cause", l.sink, j.w.clockTime(w.results[0].Start), warning)
		}
		if reach != "" {
			j.w.figures.reaches[warning.String()+": "+reach]++
		}
	}
}

// explain looks for a cause of a warning in the partitions of a shard. If possible, it finds one that needs no reach.
func (j *judge) explain(l *shardModel, warning stream.Warnings, window span) (reach string, explained bool) {
	var causes []cause
	for _, b := range l.books {
		own := j.causesIn(b, warning)
		causes = append(causes, own...)
		if j.w.hadFullCheckpoint[b.id] {
			causes = append(causes, cause{warning, hull(own, warning), reachOfJoined})
		}
	}
	for _, c := range causes {
		// The causes of one fault are listed with the shortest reach first.
		if c.explains(warning, window) && (!explained || c.reach == "") {
			reach = c.reach
			explained = true
		}
	}
	if explained {
		return reach, true
	}
	// The spec that has met the fault may have had other windows, and has given the warning to the whole of these.
	margin := j.w.longestWindowOfRollout()
	wider := span{window.from - margin, window.until + margin}
	return reachOfResize, slices.ContainsFunc(causes, func(c cause) bool { return c.explains(warning, wider) })
}

// hull returns the span from the first to the last of the causes of a warning.
func hull(causes []cause, warning stream.Warnings) span {
	all := span{never, none}
	for _, c := range causes {
		if c.warnings.Has(warning) {
			all.from = min(all.from, c.times.from)
			all.until = max(all.until, c.times.until)
		}
	}
	return all
}

// longestWindowOfRollout returns the length of the longest window of either spec, or 0 unless a rollout changes the
// windows or the rollups.
func (w *world) longestWindowOfRollout() int64 {
	before := w.scripts[0].spec
	after := w.scripts[1].spec
	after.Window.Grace = before.Window.Grace
	if before.Window == after.Window && slices.Equal(before.Rollups, after.Rollups) {
		return 0
	}
	longest := max(before.Window.Size, after.Window.Size, before.Window.Session, after.Window.Session)
	for _, rollup := range slices.Concat(before.Rollups, after.Rollups) {
		longest = max(longest, rollup.Size)
	}
	return int64(longest)
}

// causesIn returns causes in one partition, which include all those of a warning.
func (j *judge) causesIn(b *partitionModel, warning stream.Warnings) []cause {
	if !warning.Has(stream.FromRecords) {
		causes := slices.Clone(j.w.skippedSamples[b.id])
		for _, start := range j.w.starts[b.id] {
			causes = append(causes, j.causesOfStart(start)...)
		}
		return causes
	}
	causes := slices.Clone(j.w.rejections[b.id])
	for _, s := range slices.Compact(slices.Clone(j.w.scripts[:])) {
		read := b.entries[:min(b.done, int64(len(b.entries)))]
		causes = append(causes, j.causesOfRecords(s, b.id.Topic, read, warning)...)
		causes = append(causes, j.causesOfRecords(s, b.id.Topic, j.w.deletedLogs[b.id], warning)...)
	}
	return causes
}

// causesOfStart returns what a start can explain.
func (j *judge) causesOfStart(start noticedStart) []cause {
	causes := j.causesOfLoss(start)
	if start.passesOver && j.s.hasSessions() { // The first sessions may have begun earlier.
		causes = append(causes, start.upToIt(stream.WindowsPartial, start.moment())...)
	}
	if start.passesOver && j.s.spec.Start.Kind == spec.StartLatest {
		causes = append(causes, upTo(stream.WindowsPartial, start.newest, ""))
	}
	if start.afterOlderRelease {
		causes = append(causes, start.upToIt(stream.BegunByOlderRelease, start.moment())...)
	}
	if start.changesSpec {
		causes = append(causes, start.upToIt(j.w.warningsOfRollout(), start.moment())...)
	}
	for _, s := range j.w.scripts {
		causes = append(causes, s.causesOfLostState(start)...)
	}
	return causes
}

// upTo returns the cause of some warnings in all windows that begin at or before an event time.
func upTo(warnings stream.Warnings, last int64, reach string) cause {
	return cause{warnings, span{none, last + 1}, reach}
}

// moment returns when a start happened, by the right clock or by the worker's, whichever is later.
func (start noticedStart) moment() int64 { return max(start.at, start.clock) }

// lastBegun returns the latest time at which a window can begin that may have had a record at the start.
func (start noticedStart) lastBegun() int64 { return max(start.moment()+clocksDiffer, start.ahead) }

// upToIt returns the causes of some warnings in the windows that had begun by a start. fault is the time of the loss or
// the change that the start has met.
func (start noticedStart) upToIt(warnings stream.Warnings, fault int64) []cause {
	return []cause{
		upTo(warnings, fault, ""),
		upTo(warnings, start.moment(), reachOfStart),
		upTo(warnings, start.moment()+clocksDiffer, reachOfClocks),
		upTo(warnings, start.lastBegun(), reachOfAhead),
	}
}

// causesOfLoss returns what a start can explain that has to read a partition afresh after a loss.
func (j *judge) causesOfLoss(start noticedStart) []cause {
	if start.lostAt == none || !start.readsAfresh {
		return nil
	}
	warnings := stream.WindowsPartial
	if start.resumesFromSink {
		warnings |= stream.WindowsUncertain
	}
	if !j.isConvincing(start) {
		return start.upToIt(warnings|stream.StartEstimated, start.lostAt)
	}
	estimated := upTo(stream.StartEstimated, min(j.doubtedUntil(start), start.lastBegun()), reachOfStart)
	return append(start.upToIt(warnings, start.lostAt), estimated)
}

// causesOfLostState returns what a start can explain that may lose the last samples of a spec's series, or the rows that
// its deduplication remembers. Only later records show such a loss.
func (s *script) causesOfLostState(start noticedStart) []cause {
	var causes []cause
	hasLost := start.lostAt != none
	keepsSeries := len(s.columns()) > 0 && !s.hasSessions()
	if keepsSeries && (start.changesSpec || hasLost && start.readsAfresh) {
		lastLostSample := max(start.lastBegun(), start.finalThrough) // The samples of skipped windows are lost too.
		causes = append(causes, start.upToIt(stream.WindowsUncertain, start.moment())...)
		causes = append(causes, upTo(stream.WindowsUncertain, lastLostSample+s.maxGap(), reachOfMaxGap))
		if s.hasRate() {
			held := longestHold(int64(s.spec.Window.Size), s.maxGap())
			causes = append(causes, upTo(stream.WindowsUncertain, lastLostSample+s.maxGap()+held, reachOfHeldRate))
		}
	}
	if keepsSeries && s.followsSeries() && hasLost && start.readsAfresh {
		lastLookingBack := max(start.lastBegun(), start.finalThrough) + min(s.reachOfSample(), 2*3600*sec)
		causes = append(causes, upTo(stream.StartEstimated, lastLookingBack, reachOfLeadIn))
	}
	if keepsSeries && start.changesSpec && hasLost { // The open windows may continue under the former max_gap.
		causes = append(causes, upTo(stream.WindowsUncertain, start.lastBegun()+int64(s.spec.Window.Size), reachOfFormerMaxGap))
	}
	rule := s.spec.Sources[s.of(start.topic)].Unique
	if rule != nil && (hasLost || start.hasUnknownSchemas) {
		causes = append(causes, start.upToIt(stream.RepeatsMissed, start.moment())...)
		causes = append(causes, upTo(stream.RepeatsMissed, start.lastBegun()+int64(rule.Within), reachOfWithin))
	}
	return causes
}

// isConvincing reports whether a log had so many records at a start that these limit the reach of start-estimated.
func (j *judge) isConvincing(start noticedStart) bool {
	return start.firstRecordsUntil(j.s, !j.s.timed(start.topic)) != never
}

// doubtedUntil returns the event time after which start-estimated has to end if a log is convincing. That is after its
// first records, and after all that retention by time can have deleted.
func (j *judge) doubtedUntil(start noticedStart) int64 {
	until := none
	for _, s := range j.w.scripts {
		until = max(until, start.firstRecordsUntil(s, !s.timed(start.topic)))
		retention := s.retentionOfTopics()
		if retention == 0 {
			continue
		}
		expiredUntil := start.clock + clocksDiffer - retention
		if s.timed(start.topic) {
			expiredUntil += int64(s.spec.MaxFuture) // An event time may be so far after its timestamp.
		}
		until = max(until, expiredUntil)
	}
	return until
}

// warningsOfRollout returns the warnings that the change from one spec to the other can give. A change that recomputes
// the open windows from all their records gives none.
func (w *world) warningsOfRollout() stream.Warnings {
	before := w.scripts[0]
	after := w.scripts[1]
	var warnings stream.Warnings
	changesTime := !(&judge{s: after}).sameTimes(before)
	if changesTime || before.hasSessions() || before.spec.MaxFuture != after.spec.MaxFuture {
		warnings |= stream.WindowsUncertain
	}
	if !w.hasLostAnyRecords() {
		return warnings
	}
	warnings |= stream.ValuesMissing | stream.WindowsOldLimits
	if after.tables() != before.tables() {
		warnings |= stream.WindowsOldTable
	}
	return warnings
}

// hasLostAnyRecords reports whether any partition has lost records, its topic or its offsets.
func (w *world) hasLostAnyRecords() bool {
	return slices.ContainsFunc(w.script.sources, func(src *source) bool { return w.lastLoss(src) != none })
}
