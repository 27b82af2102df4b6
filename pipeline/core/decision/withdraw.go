package decision

// This file decides about a stored result that the run has not yielded. Such a result is a leftover only if its window
// was computed again from all its records. Otherwise it has an excuse, and stays. A shard is the set of partitions that
// are aggregated together.

// decideUnyielded is Decide for a result without a computed version. The updates topic follows the sink. A result
// that only the updates topic has, such as a group that a revision has added, gets the same answer for both.
func decideUnyielded(run *Run, w *Window, r *Result) Decision {
	if run.Mode == Revising {
		answer := keep(whyRevisionYieldsNothing(run, w))
		return Decision{Sink: answer, Updates: answer}
	}

	excuse := excuseOfUnyielded(run, w, r)
	d := Decision{Sink: keep(excuse), Updates: keep(excuse), Excuse: excuse}
	switch {
	case excuse != None:
		if needsWarning(run, r, excuse) {
			d.Sink.Action = Write
		}
	case r.InSink.IsOfFormerID: // A pipeline withdraws only its own results.
		d.Sink.Reason = OfFormerID
		d.Updates.Reason = OfFormerID
	default:
		d.Sink.Reason = Leftover
		d.Updates.Reason = Leftover
		if run.Withdraws {
			d.Sink.Action = Withdraw
		}
		if run.WithdrawsUpdates() {
			d.Updates.Action = Withdraw
		}
	}
	return d
}

// whyRevisionYieldsNothing explains a window that had results, and in which a revision run finds no group at all.
func whyRevisionYieldsNothing(run *Run, w *Window) Reason {
	switch {
	case w.HasLeftoverInputs:
		return LeftoverInputs
	case w.HasReplacedInputs:
		return NeedsWithdrawal
	case w.Revision.PrecedesEdit && run.TablesPlaceRecords:
		return MovesRecords
	default:
		return PerhapsRemoved
	}
}

// excuseOfUnyielded returns the reason why a stored result may be right although the run has not yielded it, or None.
//
// Its answer also comes back as a fact. The caller finds Former.MayLackShard by asking Decide about a stored result that
// names no shard, so a new excuse here can also keep a computed result from replacing that of a former shard (isHarmful).
func excuseOfUnyielded(run *Run, w *Window, r *Result) Reason {
	absence := &r.Absence
	switch {
	case mayBeNewerThanScan(run, w, r):
		return PerhapsNewer
	case absence.MayBeOfLostSpan:
		return PerhapsDeclared
	case absence.IsInKeptWindow || w.HasLeftoverInputs:
		return InKeptWindow
	case r.Former.MayLackShard:
		return PerhapsRemoved // The tombstone would withdraw the version of the former shard too.
	case absence.IsOutsideRange:
		return NotRecomputed
	case absence.IsAtStartOfLog || distrustsLowerTotal(run, w):
		return PerhapsRemoved
	case run.Filters && r.IsDoubtful:
		return PerhapsMisjudged
	case absence.IsInEstimatedWindow:
		return PerhapsRemoved
	case absence.IsAtEdgeOfRange:
		return AtEdgeOfRange
	case mayBeOfRejected(run, w, absence):
		return PerhapsRejected
	default:
		return None
	}
}

// mayBeNewerThanScan is about a group that a revision has added, and that the sink has never had. If it is of this spec, it
// may be newer than the scan of the source, unless something other than a lack of records can explain why the run has not
// yielded it.
func mayBeNewerThanScan(run *Run, w *Window, r *Result) bool {
	isAddedByRevision := !r.InSink.Exists && r.InUpdates.SpecVersion == run.SpecVersion
	canVanish := run.Filters || w.HasReplacedInputs
	return isAddedByRevision && !canVanish
}

// mayBeOfRejected reports whether the records of a stored result may be among those that the run has rejected.
//
// Say that within: p is added to a spec, and that the records of six hours have no object at p. The backfill yields
// nothing for these hours, but their stored results are right. One old bad record must not keep the leftovers of its
// window for ever, though. Two things show that the rejected records are not those of the result, and both have to hold.
// If --complete-from vouches for the window, one is enough, because a narrower where lowers the total, and a bad record
// that came late has left no warning.
func mayBeOfRejected(run *Run, w *Window, absence *Absence) bool {
	if absence.Rejections == 0 {
		return false
	}
	wasWarned := absence.Rejections&^absence.Carried == 0 // Records were rejected when the result was computed too.
	isInNewResults := absence.KeepsTotal && !run.Filters  // With having or top, totals cannot be compared.
	if w.IsVouchedFor {
		return !wasWarned && !isInNewResults
	}
	return !wasWarned || !isInNewResults
}

// needsWarning reports whether a result that --withdraw has to keep is written again with the warning for the rejected
// records.
//
// Say that A has won an hour, and that late records put B ahead. One of them is bad, so B is written with bad-records, and
// A stays. The hour then has two winners, and the outdated one must not be the one that looks exact. A pipeline with
// updates needs no such copy, because it can only have a having that no late record makes false.
func needsWarning(run *Run, r *Result, excuse Reason) bool {
	marksKeptResults := run.Withdraws && run.Filters && !run.HasUpdates
	lacksWarning := r.Absence.Rejections&^r.InSink.Warnings != 0
	return marksKeptResults && excuse == PerhapsRejected && lacksWarning && !r.InSink.IsOfFormerID
}
