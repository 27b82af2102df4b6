package decision

// This file keeps a computed result from making the stored ones worse. What it protects is kept in both topics.
//
// A log does not always reveal that records are gone: a topic can be purged, and a truncated one can begin with a batch
// of old records. The counts of the stored results are a second line of defence. A shard is the set of partitions that
// are aggregated together.

// protectionOf returns the reason why a computed result must not be written, or None.
func protectionOf(run *Run, w *Window, r *Result) Reason {
	if w.HasLeftoverInputs {
		return LeftoverInputs
	}
	switch run.Mode {
	case Revising:
		return protectionFromRevision(run, w)
	case Overwrite:
		return protectionFromOverwrite(run, w, r)
	}

	// The other modes replace nothing. If the sink has A and B as the two largest of an hour, and late records have put
	// C before B, then adding C would give the hour three winners.
	if isNewWinner(w, r) {
		return NewWinner
	}
	if run.Mode == OnlyMissing && hasConflict(run, w) {
		return Conflict
	}
	return None
}

// isNewWinner reports whether top has selected a result that is not among those that the sink has for its window.
func isNewWinner(w *Window, r *Result) bool { return w.Ranked > 0 && !r.InSink.Exists }

// hasConflict reports whether the results of a window may only look missing because the spec has changed, so that
// writing them would count their records twice.
func hasConflict(run *Run, w *Window) bool {
	switch {
	case w.Overlap.HasOtherSize:
		// If window has changed from 1h to 10m, the records from 12:00 to 12:10 are in the result from 12:00 to 13:00.
		return true
	case run.GroupsByTable:
		// If an edit has moved a meter from site A to the new site C, its records are in the result of A. Counts cannot
		// rule that out, because late records or another meter can have taken their place.
		return w.Overlap.HasResults
	default:
		// If group_by has changed from id to site, the records are all in the results by id. One unchanged group shows
		// that the others are gone for another reason, such as a deleted topic.
		return w.Overlap.HasUnyieldedGroup && !w.computed.hasUnchanged
	}
}

// protectionFromRevision returns the reason why a revision run leaves a whole window alone, or None. Late records only
// add rows, so a group that shrinks or vanishes shows that something else has changed.
func protectionFromRevision(run *Run, w *Window) Reason {
	if w.Revision.PrecedesEdit {
		// If an export has pruned the prices of last week, the revised bill would have no price for any record. This
		// comes first, because missing rows also move records, and a backfill would then make the window worse.
		if w.Revision.LosesLookups {
			return AddsMisses
		}
		// If a backdated row moves a customer from the plan A to the plan B, the usage would be billed under both,
		// because a revision withdraws nothing. Every release that has lookups names the shard in its results, so a
		// vanished group counts even if each partition is a shard.
		if run.TablesPlaceRecords && (w.computed.hasFewer || w.missesGroups()) {
			return MovesRecords
		}
	}

	if w.HasReplacedInputs {
		// The where filter may leave out the new inputs, so a lower count proves nothing. But if they move the 240 of site
		// T to site S, revising S to 480 would leave T standing, and the updates topic would add up to 720.
		if w.missesGroups() {
			return NeedsWithdrawal
		}
		return None
	}

	// If each partition is a shard, a stored result that names no shard may be of a group of any other.
	hasLostGroup := !run.ByPartition && w.missesGroups()
	if w.computed.hasFewer || hasLostGroup {
		return FewerRecords
	}
	return None
}

// protectionFromOverwrite returns the reason why --overwrite keeps what is stored of a result, or None. It may lower
// counts on purpose, for example with a new where, so a lower count alone is no reason.
func protectionFromOverwrite(run *Run, w *Window, r *Result) Reason {
	// A window is kept as a whole, because keeping only some groups would count a meter twice that has moved between them.
	totalFalls := w.computed.total < max(w.computed.totalBefore, w.StoredTotal)
	isWorseWindow := totalFalls && w.GuardsTotal(run)

	if !isWorseWindow && !isHarmful(run, w, r) {
		if keepsRanks(run, w) {
			return KeptRanks
		}
		return None
	}
	switch {
	case sameSpecCountedMore(run, w, r):
		return CountedMore // This comes first, because --complete-from overrules the other reasons, and not this one.
	case isWorseWindow:
		return LowerTotal
	case isNewWinner(w, r):
		return NewWinner
	default:
		return FewerRecords
	}
}

// distrustsLowerTotal reports whether a loss of records is the likely reason if a window has a lower total than before.
// With having or top, a total can also fall because other groups are selected. A second stage can lose records rightly,
// if the first one has replaced some results and the where filter drops the new ones.
func distrustsLowerTotal(run *Run, w *Window) bool {
	hasOtherReason := run.Filters || w.HasReplacedInputs
	return w.MayHaveShrunk && !w.IsVouchedFor && !hasOtherReason
}

// isHarmful reports whether --overwrite keeps what is stored of a single result, whatever becomes of the others.
//
// For example, a busy log seems to be complete from 10:00. A backfill with a new where finds 45 records in the hour from
// 10:00, and 50 in the hour from 11:00, while the sink has 60 for each. The first hour keeps its result, and the second
// is replaced. In that first hour, a new winner of top may also be ahead only because the old one has lost records.
func isHarmful(run *Run, w *Window, r *Result) bool {
	if run.ShardsByKey && r.InSink.IsOfFormerShard {
		// If a result of the whole topic has the sum 11, and the shards now yield 1 and 10, then writing either replaces
		// the 11. So their lower counts are expected, but neither is written unless both can be.
		mayBePart := r.Computed.Count < r.Former.Count || r.Former.HasMoved
		return r.Former.Stands && mayBePart && (r.Former.MayLackShard || sameSpecCountedMore(run, w, r))
	}
	if sameSpecCountedMore(run, w, r) {
		return true
	}
	return w.IsFirst && (r.hasFewerRecords() || isNewWinner(w, r))
}

// sameSpecCountedMore reports whether a result would lower the count in the sink, although an earlier backfill or
// revision shows that the spec is not the reason. Either topic may be the only one that has that version.
func sameSpecCountedMore(run *Run, w *Window, r *Result) bool {
	if r.Former.HasMoved {
		return false // The two counts may be of different parts of the window.
	}
	lowersCount := r.Computed.Count < r.InSink.Count
	return lowersCount && (r.InSink.surpasses(run, w, &r.Computed) || r.InUpdates.surpasses(run, w, &r.Computed))
}

// keepsRanks reports whether all stored results of a ranking stay, because one of them does. If B keeps its result with
// the rank 1, A must not be replaced by one that has the rank 1 too.
func keepsRanks(run *Run, w *Window) bool {
	// In the first window, a result that was not yielded stays too, since retention may have removed all its records.
	keepsUnyielded := w.IsFirst && w.Ranked > w.computed.results
	return run.WritesRanks && (w.computed.hasHarmful || keepsUnyielded)
}

// excuseOfComputed returns Decision.Excuse for a computed result, given the result of protectionOf.
func excuseOfComputed(run *Run, w *Window, r *Result, protection Reason) Reason {
	switch {
	case protection == LeftoverInputs:
		return LeftoverInputs
	case r.InUpdates.surpasses(run, w, &r.Computed):
		return CountedMore
	case protection != None:
		return protection
	case mayLackSamples(run, w, r):
		return LostSamples
	default:
		return None
	}
}
