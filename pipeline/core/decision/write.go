package decision

import "github.com/aggrun/aggrun/pipeline/core/stream"

// This file says which topics need a computed result, once it is known that the result does no harm (protect.go). A
// version that is current stays, so that an interrupted backfill can be repeated without writing anything twice.

// answerForSink says whether a computed result is written to the sink.
func answerForSink(run *Run, w *Window, r *Result) Answer {
	if run.Mode == Revising {
		return keep(TopicUnused)
	}
	if !r.InSink.Exists {
		switch {
		case mayLackSamples(run, w, r):
			return keep(LostSamples)
		case r.IsDoubtful:
			return write(Guessed)
		default:
			return write(Missing)
		}
	}

	isCovered := r.InSink.covers(run, w, &r.Computed)
	switch {
	case run.Mode == Elsewhere && !isCovered:
		return keep(Outdated)
	case run.Mode != Overwrite:
		return keep(Present)
	case isCovered && !r.InSink.isReplacedAnyway(run):
		return r.InSink.keepAsCurrent(run, &r.Computed)
	case mayLackSamples(run, w, r):
		return keep(LostSamples)
	case r.InSink.IsIdentical && writesOnlyChanges(run, w):
		return keep(Identical)
	}

	// A revision can have more records than the version in the sink. Replaced inputs explain a lower count.
	hasFewer := r.Computed.Count < r.InSink.Count || r.hasFewerRecords()
	if hasFewer && !w.HasReplacedInputs {
		return write(DiffersWithFewer)
	}
	return write(Differs)
}

// writesOnlyChanges reports whether --overwrite leaves the identical results of a window alone.
//
// It does not if an outdated result may stay in the window. Say that a meter has moved from no site to site A, and that the
// result without a site is not withdrawn yet. A later stage can tell that this result must not count only because all others
// of its window have been written again. The same goes for an outdated result of an overlapping window or of another shard,
// which StoredResults does not count.
func writesOnlyChanges(run *Run, w *Window) bool {
	if w.StoredResults == 0 || w.MayOverlapOthers {
		return false
	}
	yieldsAll := w.computed.foundInSink >= w.StoredResults
	return run.Mode == Overwrite && yieldsAll && !w.computed.hasHarmful && !w.computed.needsWhole
}

// needsWholeWindow reports whether a computed result is a further reason to write all others of its window. Its stored
// version may stay although it is outdated, or may be of a former shard and hide a leftover from the count. Or a backfill
// of this spec has written it with its whole window, so a later stage takes any older result beside it for a leftover.
func needsWholeWindow(run *Run, w *Window, r *Result) bool {
	staysAsRewrite := r.InSink.RewroteWindow && r.InSink.SpecVersion == run.SpecVersion
	return mayLackSamples(run, w, r) || r.InSink.IsOfFormerShard || staysAsRewrite
}

// answerForUpdates says whether a computed result is written to the updates topic, given the answer for the sink.
func answerForUpdates(run *Run, w *Window, r *Result, sink Answer) Answer {
	if !run.HasUpdates {
		return keep(TopicUnused)
	}

	// A version of the same spec with more records also stays, because its run has scanned the source later than this one.
	last := &r.InUpdates
	isUnchanged := last.HasSameDigest && !ChangesWarnings(last.Warnings, r.Computed.Warnings)
	isCurrent := isUnchanged || last.covers(run, w, &r.Computed)
	switch {
	case isCurrent && !last.isReplacedAnyway(run):
		return last.keepAsCurrent(run, &r.Computed)
	case run.Mode == OnlyMissing && sink.Action != Write:
		return keep(sink.Reason) // The request is only about the results that the sink lacks.
	case mayLackSamples(run, w, r):
		return keep(LostSamples)
	case !last.Exists:
		return write(Missing)
	default:
		return write(Differs)
	}
}

// mayLackSamples reports whether a result is not written because earlier samples of one of its counters may be gone.
//
// A version in the sink was computed with these samples, so it is the better one, and so is an existing ranking. A missing
// result is usually written, since it only lacks some growth. Under baseline: zero it is not, because a first sample
// counts from 0 there, and the result would have the growth of the counter's whole life.
func mayLackSamples(run *Run, w *Window, r *Result) bool {
	return r.IsDoubtful && (r.InSink.Exists || w.Ranked > 0 || run.CountsFromZero)
}

// covers reports whether a stored version has everything that the computed one has, as far as its headers show. It can
// have more records if this run has scanned the source earlier, or was cut short by --max-lateness.
func (s *Stored) covers(run *Run, w *Window, computed *Computed) bool {
	// With counters, a version with more records usually has other values, and so other Changes. It is still the better
	// one, unless inputs were replaced, since only that can rightly lower a count under the same spec.
	if s.countedMore(run, computed) && !w.HasReplacedInputs {
		return true
	}
	ifWritten := Stored{SpecVersion: run.SpecVersion, Count: computed.Count, Changes: computed.Changes}
	return Includes(*s, ifWritten) && !ChangesWarnings(s.Warnings, computed.Warnings)
}

// Includes reports whether a version has the same spec and changes as another one, and at least as many records. As long
// as logs only grow, it then has all records of the other.
func Includes(version, other Stored) bool {
	return version.SpecVersion == other.SpecVersion && version.Changes == other.Changes && version.Count >= other.Count
}

// countedMore reports whether a stored version is of the spec of the run, and has more records than the computed one.
func (s *Stored) countedMore(run *Run, computed *Computed) bool {
	return s.SpecVersion == run.SpecVersion && s.Count > computed.Count
}

// surpasses reports whether a stored version covers the computed one, and has more records.
func (s *Stored) surpasses(run *Run, w *Window, computed *Computed) bool {
	return s.Count > computed.Count && s.covers(run, w, computed)
}

// isReplacedAnyway reports whether a stored version is written again even if its headers say that it is current.
// --overwrite gives a result of a former shard a version of its present shard.
func (s *Stored) isReplacedAnyway(run *Run) bool {
	return s.HasOtherValues || run.Mode == Overwrite && s.IsOfFormerShard
}

// keepAsCurrent returns the answer for a stored version whose headers say that it is current. Other values would not
// prove it wrong if the same spec has counted more records for it, or if the source has lost records since.
func (s *Stored) keepAsCurrent(run *Run, computed *Computed) Answer {
	if s.countedMore(run, computed) || ShowsNewLoss(s.Warnings, computed.Warnings) {
		return keep(KnowsBetter)
	}
	return keep(SeemsCurrent)
}

// OfLostRecords are the warnings that a result gets because the source no longer has its earlier records.
const OfLostRecords = stream.StartEstimated | stream.RepeatsMissed

// ShowsNewLoss reports whether a computed result has a warning about lost records that the existing one does not have.
func ShowsNewLoss(existing, computed stream.Warnings) bool {
	return computed&^existing&OfLostRecords != 0
}

// ChangesWarnings reports whether a result has to be written again for its warnings, if all else is the same. A log that
// has lost records since does not make the existing result less certain, so the warnings about that are never added in
// this way.
func ChangesWarnings(existing, computed stream.Warnings) bool {
	cleared := existing &^ computed
	added := computed &^ existing &^ OfLostRecords
	return cleared != 0 || added != 0
}
