package decision

import (
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// These tests are the rules of docs/guides/backfill.md and docs/guides/updates.md.
// The computed result has 10 records unless a case says otherwise. facts_test.go defines the words.

func TestOnlyRequestedResultsAreWritten(t *testing.T) {
	for _, mode := range []fact{elsewhere, onlyMissing, overwrite, revising} {
		r := given(t, mode, withUpdates)
		r.inOrder(cause{LeadIn, leadIn}, cause{OutsideRequest, outsideRequest}, cause{LeftoverInputs, leftoverInputs})
		r.excuse("A result that was not asked for needs no excuse.", None, leadIn, leftoverInputs)
	}
}

func TestBackfillIntoAnotherSink(t *testing.T) {
	r := given(t, elsewhere)
	r.sink("A missing result is written.", write(Missing))
	r.updates("No updates topic is written.", keep(TopicUnused))
	r.sink("A repeated backfill writes nothing.", keep(Present), inSink(thisSpec, 10))
	r.sink("A result with more records stays.", keep(Present), inSink(thisSpec, 11))
	r.sink("A result that lacks late records stays, and is reported.", keep(Outdated), inSink(thisSpec, 9))
	r.sink("So does one whose warnings have changed.", keep(Outdated), inSink(thisSpec, 10, warned(stream.BadRecords)))
	r.sink("No winner is added to a ranking.", keep(NewWinner), ranked(2))
	r.sink("Other window sizes do not matter.", write(Missing), otherSize)
}

func TestFillingGaps(t *testing.T) {
	r := given(t, onlyMissing, withUpdates)
	r.both("A missing result is written to both topics.", write(Missing))
	r.both("An existing result stays, even an outdated one.", keep(Present), inSink(worker, 9))
	r.sink("It also stays if it has more records.", keep(Present), inSink(thisSpec, 11), firstWindow, mayHaveShrunk)
	r.updates("The updates topic gets a missing result that differs there.", write(Differs), inUpdates(worker, 9))
	r.updates("It does not get one that it has.", keep(SeemsCurrent), inUpdates(worker, 10, sameDigest))
	r.sink("The sink gets that one all the same.", write(Missing), inUpdates(worker, 10, sameDigest))
	r.updates("A version of a former shard is not written again.", keep(SeemsCurrent), inUpdates(worker, 10, sameDigest, formerShard))
	r.sink("Each group is checked separately.", write(Missing), hasResults, neighbour(inSink(worker, 9)))

	r.both("A window of another size has the same records.", keep(Conflict), otherSize)
	r.both("An unchanged group does not excuse that.", keep(Conflict), otherSize, neighbour(inSink(worker, 10)))
	r.both("A group that the spec no longer yields may have the same records.", keep(Conflict), unyieldedGroup)
	r.both("A group with another count does not excuse that.", keep(Conflict), unyieldedGroup, neighbour(inSink(worker, 9)))
	r.both("Nor does a group without records.", keep(Conflict), unyieldedGroup, neighbour(count(0), inSink(worker, 0)))
	r.both("An unchanged group does.", write(Missing), unyieldedGroup, neighbour(inSink(worker, 10)))
	r.both("If groups come from a table, any result may have the records.", keep(Conflict), groupsByTable, hasResults, neighbour(inSink(worker, 10)))
	r.both("A window without results is still filled then.", write(Missing), groupsByTable)

	r = given(t, onlyMissing)
	r.sink("Under top, a window without results is filled.", write(Missing), ranked(0))
	r.sink("A winner that the sink has is present.", keep(Present), ranked(2), inSink(worker, 10))
	r.inOrder(
		cause{LeftoverInputs, leftoverInputs},
		cause{NewWinner, ranked(2)},
		cause{Conflict, otherSize},
	)
	r.sink("A conflict comes before lost samples.", keep(Conflict), otherSize, doubtful, baselineZero)
}

func TestOverwriting(t *testing.T) {
	r := given(t, overwrite)
	r.sink("A missing result is written.", write(Missing))
	r.updates("An updates topic is written only if the spec has one.", keep(TopicUnused))
	r.sink("The result of a worker is replaced, unless its record is the same.", write(Differs), inSink(worker, 10))
	r.sink("So is that of another spec.", write(Differs), inSink(otherSpec, 10))
	r.sink("Other groups and window sizes do not matter.", write(Missing), unyieldedGroup, otherSize)
	r.sink("A new winner is added to a ranking.", write(Missing), ranked(2))

	r.sink("A repeated backfill writes nothing.", keep(SeemsCurrent), inSink(thisSpec, 10))
	r.sink("It does write what late records have changed.", write(Differs), inSink(thisSpec, 9))
	r.sink("It writes a result whose rank or earlier samples have changed.", write(Differs), inSink(thisSpec, 10), otherChanges)
	r.sink("It replaces the right count with a wrong value.", write(Differs), inSink(thisSpec, 10, otherValues))
	r.sink("It clears a warning whose cause is gone.", write(Differs), inSink(thisSpec, 10, warned(stream.BadRecords)))
	r.sink("It clears start-estimated too.", write(Differs), inSink(thisSpec, 10, warned(stream.StartEstimated)))
	r.sink("It adds a new warning.", write(Differs), inSink(thisSpec, 10), carries(stream.BadRecords))
	r.sink("It gives a result of a former shard its present one.", write(Differs), inSink(thisSpec, 10, formerShard))
}

func TestIdenticalResults(t *testing.T) {
	r := given(t, overwrite, inSink(worker, 10, identical), storedResults(1))
	r.sink("A result that would be written just as it is stays.", keep(Identical))
	r.sink("So does that of another spec.", keep(Identical), inSink(otherSpec, 10, identical))
	r.sink("A new group changes nothing about that.", keep(Identical), neighbour())
	r.sink("Nor does a group that has changed.", keep(Identical), storedResults(2), neighbour(inSink(worker, 9)))
	r.updates("The updates topic still gets what differs there.", write(Differs), inUpdates(otherSpec, 10))
	r.sink("A window with a leftover is written as a whole.", write(Differs), storedResults(2), neighbour())
	r.sink("So is a session, a span or a window that overlaps another size.", write(Differs), overlapsOthers)

	r = given(t, overwrite, inSink(worker, 10, identical), storedResults(2))
	r.sink("So is one in which a better result is kept.", write(Differs), neighbour(inSink(thisSpec, 11)))
	r.sink("So is one in which a result is kept for lost samples.", write(Differs), neighbour(inSink(worker, 9), doubtful))
	r.sink("So is one that has a result of a former shard.", write(Differs), neighbour(inSink(worker, 10, formerShard)))
	r.sink("So is one that this spec has begun to write as a whole.", write(Differs), neighbour(inSink(thisSpec, 10, whole)))
	r.sink("What another spec has begun does not count.", keep(Identical), neighbour(inSink(otherSpec, 10, whole)))
}

// Only SeemsCurrent makes a backfill compare the values.
func TestWhichVersionsMayKnowBetter(t *testing.T) {
	r := given(t, overwrite)
	r.sink("The same count proves nothing about the values.", keep(SeemsCurrent), inSink(thisSpec, 10))
	r.updates("The same spec has counted more.", keep(KnowsBetter), inUpdates(thisSpec, 11))
	r.updates("A higher count of a worker proves nothing.", keep(SeemsCurrent), inUpdates(worker, 11, sameDigest))
	for _, lost := range []stream.Warnings{stream.RepeatsMissed, stream.StartEstimated} {
		r.sink("The source has lost records since.", keep(KnowsBetter), inSink(thisSpec, 10), carries(lost))
		r.sink("It had lost them before.", keep(SeemsCurrent), inSink(thisSpec, 10, warned(lost)), carries(lost))
	}
}

func TestResultsWithFewerRecords(t *testing.T) {
	r := given(t, overwrite)
	r.sink("A lower count normally replaces a higher one, and is reported.", write(DiffersWithFewer), inSink(worker, 11))
	r.sink("It is reported too if only a revision had more.", write(DiffersWithFewer), inSink(worker, 9), inUpdates(otherSpec, 11))
	r.sink("It is reported too if only the sink had more.", write(DiffersWithFewer), inSink(worker, 11), inUpdates(worker, 9))
	r.sink("A partial result does not count.", write(Differs), inSink(worker, 9), inUpdates(worker, 11, partial))
	r.sink("Replaced inputs explain a lower count.", write(Differs), inSink(worker, 11), replacedInputs)

	r.both("A backfill of the same spec has counted more.", keep(CountedMore), inSink(thisSpec, 11))
	r.both("A revision of the same spec has counted more.", keep(CountedMore), inSink(worker, 11), inUpdates(thisSpec, 12))
	r.both("--complete-from does not help then.", keep(CountedMore), inSink(thisSpec, 11), vouchedFor)
	r.both("Nor do other values of counters.", keep(CountedMore), inSink(thisSpec, 11), otherChanges)
	r.both("Nor do inputs that were already replaced then.", keep(CountedMore), inSink(thisSpec, 11), replacedInputs)
	r.sink("Inputs that were replaced since do.", write(Differs), inSink(thisSpec, 11), replacedInputs, otherChanges)
	r.sink("The sink is replaced if its own count does not fall.", write(Differs), inSink(worker, 10), inUpdates(thisSpec, 10))
	r.sink("That is so even if a revision has more.", write(DiffersWithFewer), inSink(worker, 10), inUpdates(thisSpec, 12))

	r = given(t, overwrite, firstWindow)
	r.both("The first window of a truncated log keeps a higher count.", keep(FewerRecords), inSink(worker, 11))
	r.both("That includes the count of a revision.", keep(FewerRecords), inSink(worker, 9), inUpdates(otherSpec, 11))
	r.sink("The last version decides.", write(DiffersWithFewer), inSink(worker, 11), inUpdates(otherSpec, 10))
	r.sink("The same count is replaced there.", write(Differs), inSink(worker, 10))
	r.sink("Each group is judged by itself.", write(Differs), inSink(worker, 10), neighbour(inSink(worker, 11)))
	r.sink("A missing group is added there.", write(Missing))
	r.both("A new winner is not.", keep(NewWinner), ranked(2))
}

func TestWindowsWithALowerTotal(t *testing.T) {
	r := given(t, overwrite, mayHaveShrunk)
	r.both("A window is kept if its total falls.", keep(LowerTotal), inSink(worker, 11))
	r.both("That includes the groups that grow.", keep(LowerTotal), inSink(worker, 9), neighbour(inSink(worker, 12)))
	r.both("It includes the missing ones.", keep(LowerTotal), neighbour(inSink(worker, 21)))
	r.both("A group that is gone lowers the total.", keep(LowerTotal), inSink(worker, 10), storedTotal(11))
	r.both("The counts of revisions are part of it.", keep(LowerTotal), inSink(worker, 10), inUpdates(otherSpec, 11))
	r.sink("Records may move between groups.", write(DiffersWithFewer), inSink(worker, 11), neighbour(inSink(worker, 9)), storedTotal(20))
	r.sink("--complete-from overrules the protection.", write(DiffersWithFewer), inSink(worker, 11), vouchedFor)
	r.sink("With having or top, there is none.", write(DiffersWithFewer), inSink(worker, 11), having)
	r.sink("Nor is there any if inputs were replaced.", write(Differs), inSink(worker, 11), replacedInputs)

	given(t, overwrite).inOrder(
		cause{LeftoverInputs, leftoverInputs},
		cause{CountedMore, inSink(thisSpec, 11)},
		cause{LowerTotal, all(mayHaveShrunk, inSink(worker, 11))},
		cause{FewerRecords, all(firstWindow, inSink(worker, 11))},
		cause{LostSamples, all(doubtful, inSink(worker, 9), withUpdates)},
	)
}

func TestRankingsStayWhole(t *testing.T) {
	r := given(t, overwrite, ranked(2), writesRanks, inSink(worker, 10))
	r.sink("A ranking is replaced if none of it is kept.", write(Differs), neighbour(inSink(worker, 11)))
	r.both("If one result is kept, the others are too.", keep(KeptRanks), neighbour(inSink(thisSpec, 11)))
	r.both("A new winner that cannot be added keeps them too.", keep(KeptRanks), firstWindow, neighbour())
	r.both("So does a winner of the first window that is gone.", keep(KeptRanks), firstWindow)
	r.sink("In any other window it does not.", write(Differs))
	r.sink("Nor does a first window that has all its winners.", write(Differs), firstWindow, neighbour(inSink(worker, 10)))
	r.both("A result that is kept by itself has its own reason.", keep(FewerRecords), firstWindow, inSink(worker, 11))
	r.both("The ranking comes before lost samples.", keep(KeptRanks), firstWindow, doubtful)

	r = given(t, overwrite, ranked(3), inSink(worker, 10))
	r.sink("Without top.rank, each winner is judged by itself.", write(Differs), firstWindow, neighbour(inSink(worker, 11)))
}

func TestResultsOfFormerShards(t *testing.T) {
	r := given(t, overwrite)
	r.sink("A part replaces the whole if all shards have the window.", write(DiffersWithFewer), ofFormerShard(worker, 11))
	r.sink("That is so in the first window too.", write(DiffersWithFewer), ofFormerShard(worker, 11), firstWindow)
	r.both("It does not if a shard may lack its part.", keep(FewerRecords), ofFormerShard(worker, 11), mayLackShard)
	r.sink("The same count is no part.", write(Differs), ofFormerShard(worker, 10), mayLackShard)
	r.both("It may be if the key has moved before.", keep(FewerRecords), ofFormerShard(worker, 10), formerHasMoved, mayLackShard)
	r.both("A higher count of the same spec stays.", keep(CountedMore), ofFormerShard(thisSpec, 11))
	r.sink("It does not if the key has moved before.", write(DiffersWithFewer), ofFormerShard(thisSpec, 11), formerHasMoved)
	r.sink("Nor if another shard has replaced it already.", write(DiffersWithFewer), ofFormerShard(thisSpec, 11), formerIsReplaced)
	r.both("Unless keys decide the shards, the usual rules apply.", keep(FewerRecords), inSink(worker, 11, formerShard), firstWindow)
}

func TestCountersWithoutTheirEarlierSamples(t *testing.T) {
	for _, mode := range []fact{elsewhere, onlyMissing, overwrite} {
		r := given(t, mode, doubtful)
		r.sink("A missing result is written, and is reported.", write(Guessed))
		r.sink("Under baseline: zero, it is not written.", keep(LostSamples), baselineZero)
		given(t, mode).sink("baseline: zero alone changes nothing.", write(Missing), baselineZero)
	}
	r := given(t, overwrite, doubtful, withUpdates)
	r.both("An existing result is not replaced.", keep(LostSamples), inSink(worker, 9))
	r.both("Other values do not change that.", keep(LostSamples), inSink(thisSpec, 10, otherValues))
	r.both("One that is current needs no protection.", keep(SeemsCurrent), inSink(thisSpec, 10), inUpdates(thisSpec, 10))
	r.updates("The updates topic gets what the sink lacks.", write(Differs), inUpdates(worker, 9))
	r.updates("Under baseline: zero, it does not.", keep(LostSamples), baselineZero)
	given(t, overwrite, doubtful).sink("No winner is added to a ranking.", keep(LostSamples), ranked(2))
}

func TestUpdatesTopicGetsWhatDiffers(t *testing.T) {
	for _, mode := range []fact{overwrite, revising} {
		r := given(t, mode, withUpdates)
		r.updates("A new group is written.", write(Missing))
		r.updates("A partial result is replaced.", write(Differs), inUpdates(worker, 11, partial))
		r.updates("A version with other values is replaced.", write(Differs), inUpdates(worker, 9))
		r.updates("One with the same values stays.", keep(SeemsCurrent), inUpdates(worker, 10, sameDigest))
		r.updates("It is replaced to clear a warning.", write(Differs), inUpdates(worker, 10, sameDigest, warned(stream.BadRecords)))
		r.updates("It is replaced to add one.", write(Differs), inUpdates(worker, 10, sameDigest), carries(stream.BadRecords))
		r.updates("It does not gain start-estimated.", keep(KnowsBetter), inUpdates(worker, 10, sameDigest), carries(stream.StartEstimated))
		r.updates("A revision of the same spec and count stays.", keep(SeemsCurrent), inUpdates(thisSpec, 10))
		r.updates("It is replaced if inputs have changed.", write(Differs), inUpdates(thisSpec, 10), otherChanges)
		r.updates("An older scan replaces no revision.", keep(KnowsBetter), inUpdates(thisSpec, 11), replacedInputs)
	}
	r := given(t, overwrite)
	r.updates("A faulty copy is replaced.", write(Differs), inUpdates(worker, 10, sameDigest, otherValues))
	r.updates("A version of a former shard is replaced.", write(Differs), inUpdates(worker, 10, sameDigest, formerShard))
	r.updates("A current sink does not hold up the updates topic.", write(Missing), inSink(thisSpec, 10), withUpdates)
	given(t, revising).updates("A revision leaves a former shard alone.", keep(SeemsCurrent), inUpdates(worker, 10, sameDigest, formerShard))
}

func TestRevisions(t *testing.T) {
	r := given(t, revising)
	r.sink("A revision never writes to the sink.", keep(TopicUnused))
	r.sink("It replaces nothing there either.", keep(TopicUnused), inSink(worker, 9))
	r.updates("It writes a result that late records have changed.", write(Differs),
		inSink(worker, 9), inUpdates(worker, 9), groupsInSink(1), groupsInUpdates(1))

	r.both("It never lowers a count.", keep(FewerRecords), inUpdates(worker, 11))
	r.both("The sink has the count of a window from before updates.", keep(FewerRecords), inSink(worker, 11))
	r.updates("Otherwise the updates topic has it.", write(Differs), inSink(worker, 11), inUpdates(otherSpec, 9))
	r.both("One lower count keeps the whole window.", keep(FewerRecords), inUpdates(worker, 9), neighbour(inUpdates(worker, 11)))
	r.both("So does a group that is gone from the sink.", keep(FewerRecords), inSink(worker, 9), groupsInSink(2))
	r.both("So does one that is gone from the updates topic.", keep(FewerRecords), inUpdates(worker, 9), groupsInUpdates(2))
	r.both("A new group does not stand in for it.", keep(FewerRecords), groupsInSink(1))
	r.both("Nor does a partial result.", keep(FewerRecords), inUpdates(worker, 9, partial), groupsInUpdates(1))
	r.both("Nor does a result of another shard in the sink.", keep(FewerRecords), inSink(worker, 9, otherShard), groupsInSink(1))
	r.both("Nor does one in the updates topic.", keep(FewerRecords), inUpdates(worker, 9, otherShard), groupsInUpdates(1))
	r.updates("Under shard: partition, it may be of another shard.", write(Missing), groupsInSink(1), byPartition)

	r.updates("Replaced inputs may lower a count.", write(Differs), inUpdates(worker, 11), replacedInputs)
	r.both("They may not remove a group.", keep(NeedsWithdrawal), groupsInSink(1), replacedInputs, byPartition)

	r.updates("A backdated row of a table applies.", write(Differs), inUpdates(worker, 10), beforeEdit, tablesPlaceRows)
	r.both("It may not shrink a group.", keep(MovesRecords), inUpdates(worker, 11), beforeEdit, tablesPlaceRows)
	r.both("It may not remove one.", keep(MovesRecords), groupsInSink(1), beforeEdit, tablesPlaceRows, byPartition)
	r.both("A table that only supplies values is not the reason.", keep(FewerRecords), inUpdates(worker, 11), beforeEdit)
	r.both("Nor is one that has not been edited.", keep(FewerRecords), inUpdates(worker, 11), tablesPlaceRows)
	r.updates("Misses matter only before an edit.", write(Missing), losesLookups)

	r.inOrder(
		cause{LeftoverInputs, leftoverInputs},
		cause{AddsMisses, all(beforeEdit, losesLookups)},
		cause{MovesRecords, all(beforeEdit, tablesPlaceRows, groupsInSink(1))},
		cause{NeedsWithdrawal, all(replacedInputs, groupsInSink(1))},
		cause{FewerRecords, inUpdates(worker, 11)},
	)
}

func TestWindowsInWhichARevisionFindsNothing(t *testing.T) {
	r := given(t, revising, notYielded)
	r.inOrder(
		cause{LeftoverInputs, leftoverInputs},
		cause{NeedsWithdrawal, replacedInputs},
		cause{MovesRecords, all(beforeEdit, tablesPlaceRows)},
		cause{PerhapsRemoved, beforeEdit},
		cause{PerhapsRemoved, all()},
	)
	r.both("A table that has not been edited is not the reason.", keep(PerhapsRemoved), tablesPlaceRows)
}

func TestWithdrawals(t *testing.T) {
	r := given(t, overwrite, notYielded, inSink(worker, 10))
	r.both("A leftover stays without --withdraw.", keep(Leftover), withUpdates)
	r.both("With it, the leftover is withdrawn from both topics.", withdraw(Leftover), withdraws, withUpdates)
	r.sink("It is withdrawn from a sink without updates.", withdraw(Leftover), withdraws)
	r.updates("That sink has no other topic.", keep(Leftover), withdraws)
	r.both("A pipeline withdraws only its own results.", keep(OfFormerID), withdraws, withUpdates, inSink(worker, 10, formerID))
	r.both("An excuse comes before a former id.", keep(NotRecomputed), outsideRange, inSink(worker, 10, formerID))
	r.excuse("A leftover has no excuse.", None)
	r.excuse("Nor has one of a former id.", None, inSink(worker, 10, formerID))

	r = given(t, overwrite, withdraws, withUpdates, notYielded, inSink(worker, 10))
	r.both("A window whose total cannot be trusted keeps its results.", keep(PerhapsRemoved), mayHaveShrunk)
	r.both("--complete-from overrules that.", withdraw(Leftover), mayHaveShrunk, vouchedFor)
	r.both("So do replaced inputs.", withdraw(Leftover), mayHaveShrunk, replacedInputs)
	r.both("So do having and top.", withdraw(Leftover), mayHaveShrunk, having)
	r.both("Lost samples matter only to having and top.", withdraw(Leftover), doubtful)
	r.both("A revision does not save a result of the sink.", withdraw(Leftover), inUpdates(thisSpec, 10))

	r = given(t, overwrite, withdraws, withUpdates, notYielded)
	r.updates("A group that a revision of another spec has added is withdrawn.", withdraw(Leftover), inUpdates(otherSpec, 1))
	r.updates("One of this spec may be newer than the scan.", keep(PerhapsNewer), inUpdates(thisSpec, 1))
	r.updates("It is withdrawn if having can explain its absence.", withdraw(Leftover), inUpdates(thisSpec, 1), having)
	r.updates("Replaced inputs can explain that too.", withdraw(Leftover), inUpdates(thisSpec, 1), replacedInputs)
	r.updates("Its excuse comes first.", keep(PerhapsNewer), inUpdates(thisSpec, 1), lostSpan, keptWindow, outsideRange)
	r.inOrder(
		cause{PerhapsDeclared, lostSpan},
		cause{InKeptWindow, keptWindow},
		cause{InKeptWindow, leftoverInputs},
		cause{PerhapsRemoved, mayLackShard},
		cause{NotRecomputed, outsideRange},
		cause{PerhapsRemoved, startOfLog},
		cause{PerhapsMisjudged, all(having, doubtful)},
		cause{PerhapsRemoved, estimatedWindow},
		cause{AtEdgeOfRange, edgeOfRange},
		cause{PerhapsRejected, badRecords},
	)
}

func TestWithdrawalsBesideRejectedRecords(t *testing.T) {
	r := given(t, overwrite, withdraws, notYielded, inSink(worker, 10), badRecords)
	r.sink("The rejected records may be those of the result.", keep(PerhapsRejected))
	r.sink("An earlier warning alone does not rule that out.", keep(PerhapsRejected), wasWarned)
	r.sink("Nor does the total alone.", keep(PerhapsRejected), keepsTotal)
	r.sink("Both together do.", withdraw(Leftover), wasWarned, keepsTotal)
	r.sink("With --complete-from, the warning is enough.", withdraw(Leftover), vouchedFor, wasWarned)
	r.sink("So is the total.", withdraw(Leftover), vouchedFor, keepsTotal)
	r.sink("--complete-from alone is not.", keep(PerhapsRejected), vouchedFor)

	r = given(t, overwrite, having, notYielded, inSink(worker, 10), badRecords)
	r.sink("Under having or top, the kept result gets the warning.", write(PerhapsRejected), withdraws)
	r.excuse("It may still be right.", PerhapsRejected, withdraws)
	r.sink("The total proves nothing there.", write(PerhapsRejected), withdraws, vouchedFor, keepsTotal)
	r.sink("It gets the warning only once.", keep(PerhapsRejected), withdraws, inSink(worker, 10, warned(stream.BadRecords)))
	r.sink("It gets none without --withdraw.", keep(PerhapsRejected))
	r.both("It gets none if the pipeline has updates.", keep(PerhapsRejected), withdraws, withUpdates)
	r.sink("It gets none if it is of a former id.", keep(PerhapsRejected), withdraws, inSink(worker, 10, formerID))
	r.sink("It gets none if it is kept for another reason.", keep(PerhapsRemoved), withdraws, startOfLog)
}

// An audit asks why a stored result may be right, however it differs from the computed one.
func TestExcusesOfComputedResults(t *testing.T) {
	r := given(t, overwrite)
	r.excuse("A result that would be replaced has none.", None, inSink(worker, 11))
	r.excuse("Nor has one that seems current.", None, inSink(thisSpec, 10), inUpdates(thisSpec, 10))
	r.excuse("Whatever protects a result excuses it.", FewerRecords, inSink(worker, 11), firstWindow)
	r.excuse("A newer revision excuses it, although the sink would be replaced.", CountedMore, inSink(worker, 9), inUpdates(thisSpec, 11))
	r.excuse("That comes before other protections.", CountedMore, inUpdates(thisSpec, 11), firstWindow)
	r.excuse("It comes after leftover inputs.", LeftoverInputs, inUpdates(thisSpec, 11), leftoverInputs)
	r.excuse("Lost samples excuse even a result that seems current.", LostSamples, inSink(thisSpec, 10), doubtful)
	r.excuse("They come after the protections.", FewerRecords, inSink(worker, 11), firstWindow, doubtful)
	r.excuse("They do not excuse a gap that would be filled.", None, doubtful)
}
