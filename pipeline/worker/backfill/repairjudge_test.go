package backfill_test

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/allowance"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
)

// This file is the judge of TestRandomRepairs. It knows every record that was ever written, and reads the updates topic
// as a database would.
//
// Each result, whether final, revised or backfilled, has to be exact or to carry a warning for what it lacks. A warning
// in turn needs a cause. On top of that, a repair must not make a window worse, and must make it exact where it can.

// recordsLost has the warnings that explain records which the source no longer has.
const recordsLost = stream.StartEstimated | stream.WindowsPartial | stream.WindowsUncertain

// repaired is the last version of a result, with the spec that has written it.
type repaired struct {
	world.Upsert
	by repairSpec
	// isLeftover says that a backfill of that spec has replaced the window since, and has found no record for this group.
	isLeftover bool
}

// news returns the records of a topic that have not been judged.
func (r *repairs) news(topic string) []world.Upsert {
	all := r.Upserts(topic)
	news := all[r.judged[topic]:]
	r.judged[topic] = len(all)
	return news
}

// countIn counts those of some records that the present spec puts into a result.
func (r *repairs) countIn(result world.Row, records []*repairRecord) (n int64) {
	for _, record := range records {
		if of, counts := r.spec.rowOf(record); counts && of == result {
			n++
		}
	}
	return n
}

// truth counts the records that belong in a result, also those that are gone.
func (r *repairs) truth(result world.Row) int64 { return r.countIn(result, r.records) }

// inWindow returns those of some records that are in the topics of the spec, and in the window of a result.
func (r *repairs) inWindow(result world.Row, records []*repairRecord) []*repairRecord {
	return slices.DeleteFunc(slices.Clone(records), func(record *repairRecord) bool {
		return !r.spec.reads(record.topic) || record.at.Before(result.Start) || !record.at.Before(result.End)
	})
}

func isGone(record *repairRecord) bool { return record.gone }

func isOfDeletedTopic(record *repairRecord) bool { return record.isOfDeletedTopic }

// judgeResult checks that a new result is exact, or carries a warning. inTime has the records that were written before
// the run began. The run may have seen later ones too.
func (r *repairs) judgeResult(u world.Upsert, inTime []*repairRecord) {
	least := r.countIn(u.Row, inTime)
	stillThere := r.countIn(u.Row, slices.DeleteFunc(slices.Clone(inTime), isGone))
	isShort := u.Count < least
	switch {
	case u.Count > r.truth(u.Row) || u.Count < stillThere:
		r.T.Errorf("%v has %d records, although it has had %d and the source still has %d", u.Row, u.Count, r.truth(u.Row), stillThere)
	case isShort && !r.excusesLoss(u):
		r.T.Errorf("%v has %d of %d records, and carries [%v]", u.Row, u.Count, least, u.Warnings)
	}

	bad := r.inWindow(u.Row, r.badRecords)
	for _, record := range bad {
		isExplained := u.Warnings.Has(stream.BadRecords) || record.gone && r.excusesLoss(u)
		if !isExplained {
			r.T.Errorf("%v lacks the bad record of %v, and carries [%v]", u.Row, record.at, u.Warnings)
		}
	}
	r.events.note("a short result with a warning", isShort)
	r.events.note("a result that lacks a bad record", len(bad) > 0)
	r.events.falseAlarms.Note(1, u.Warnings, !isShort && len(bad) == 0)
	r.checkCauses(u)
}

// excusesLoss reports whether a result may lack records that are gone, and counts it if that takes an allowance.
func (r *repairs) excusesLoss(u world.Upsert) bool {
	if u.Warnings.Has(recordsLost) {
		return true
	}
	isCutOff := func(record *repairRecord) bool { return record.gone && !record.isOfDeletedTopic }
	if !r.hidesRecreation() || slices.ContainsFunc(r.inWindow(u.Row, r.records), isCutOff) {
		return false
	}
	r.events.allowances.Use(allowance.UnnoticedMirror)
	return true
}

// hidesRecreation reports whether t2 has been recreated, and has since got a late record that is as old as the first
// result. It then looks as if it had always been there.
func (r *repairs) hidesRecreation() bool {
	firstResult := r.Upserts("out")[0]
	isAsOld := func(record *repairRecord) bool { return record.at.Before(firstResult.End.Add(time.Minute)) }
	return slices.ContainsFunc(r.records, isOfDeletedTopic) && slices.ContainsFunc(r.logs["t2"], isAsOld)
}

// checkCauses checks that each warning of a result has a fault of its kind, and that the window starts before the last
// such fault. A revision and a backfill are starts themselves, so any earlier loss can give them start-estimated.
func (r *repairs) checkCauses(u world.Upsert) {
	// A warning for an open window of two hours stays with both its halves if the size changes.
	start := u.Start.Truncate(2 * time.Hour)
	isNear := func(record *repairRecord) bool { return record.at.Truncate(2 * time.Hour).Equal(start) }
	var explained stream.Warnings
	if slices.ContainsFunc(r.badRecords, isNear) {
		explained |= stream.BadRecords
	}
	if u.Revised && !r.disturbedAt.IsZero() {
		explained |= stream.StartEstimated
	}
	if !u.Revised && !start.After(r.disturbedAt) {
		explained |= recordsLost
	}
	if unexplained := u.Warnings &^ explained; unexplained != 0 {
		r.T.Errorf("%v carries %v without a cause; the last loss was met at %v", u.Row, unexplained, r.disturbedAt)
	}
}

// judgeRun judges what a run of the worker has written.
func (r *repairs) judgeRun() {
	news := r.news("out-updates")
	for i, u := range news {
		by, written := r.writtenBy[u.End]
		switch {
		case !u.Revised:
			r.writtenBy[u.End] = r.spec
			r.closed = u.End
		case written && !r.spec.keeps(by):
			r.T.Errorf("%v was written by %+v, and is revised by %+v", u.Row, by, r.spec)
		case u.Count < r.table[u.Row].Count:
			r.T.Errorf("a revision has lowered %v from %d to %d", u.Row, r.table[u.Row].Count, u.Count)
		case u.Count > r.truth(u.Row):
			r.T.Errorf("a revision has given %v %d of %d records", u.Row, u.Count, r.truth(u.Row))
		}
		// A version that the same run replaces may be from before it had read all late records.
		isReplaced := slices.ContainsFunc(news[i+1:], func(next world.Upsert) bool { return next.Row == u.Row })
		if !isReplaced {
			r.judgeResult(u, r.records)
		}
		r.table[u.Row] = repaired{Upsert: u, by: r.spec}
	}
	for _, u := range r.news("out") {
		if !slices.Contains(news, u) {
			r.T.Errorf("the sink has %+v, and the updates topic has no such final result", u)
		}
	}
}

// judgeRevised checks that the windows of some late records have been revised, or that the log of the run says why not.
func (r *repairs) judgeRevised(late []*repairRecord, log string, hasLostOffsets bool) {
	for _, record := range late {
		result, counts := r.spec.rowOf(record)
		_, isWritten := r.writtenBy[result.End]
		isCurrent := r.table[result].Count == r.truth(result)
		hasLostRecords := slices.ContainsFunc(r.inWindow(result, r.records), isGone)
		saysWhyNot := strings.Contains(log, "not revised") || hasLostRecords && strings.Contains(log, "cannot be revised")
		switch {
		case !counts || !isWritten || isCurrent || saysWhyNot:
		case r.table[result].Warnings.Has(recordsLost):
		case hasLostOffsets || slices.ContainsFunc(r.inWindow(result, r.records), isOfDeletedTopic):
			r.events.allowances.Use(allowance.RevisionDropped)
		case r.lateMakeUpForLost(result):
			r.events.allowances.Use(allowance.LateLikeLost)
		default:
			r.T.Errorf("%v has %d of %d records, and neither a warning nor the log says why", result, r.table[result].Count, r.truth(result))
		}
	}
}

// lateMakeUpForLost reports whether the records that the source still has give a result the values that it has already. Its
// last version has counted the first records of the group.
func (r *repairs) lateMakeUpForLost(result world.Row) bool {
	var counted, found struct{ records, sum int64 }
	for _, record := range r.records {
		if of, counts := r.spec.rowOf(record); !counts || of != result {
			continue
		}
		if counted.records < r.table[result].Count {
			counted.records++
			counted.sum += int64(record.x)
		}
		if !record.gone {
			found.records++
			found.sum += int64(record.x)
		}
	}
	return counted.records > 0 && counted == found
}

// judgeBackfill judges what a backfill with --overwrite has written. inTime has the records that were written before it.
func (r *repairs) judgeBackfill(report backfill.Report, inTime []*repairRecord) {
	before := maps.Clone(r.table)
	updates := r.judgeWithdrawals(r.news("out-updates"))
	for _, u := range updates {
		r.judgeResult(u, inTime)
		old := r.table[u.Row]
		// A group may fall if it has lost records and the total of its window does not, but the summary has to say so.
		hasLostRecords := slices.ContainsFunc(r.inWindow(u.Row, r.records), isGone)
		mayFall := hasLostRecords && report.Fewer > 0 && !old.Revised
		if old.by == r.spec && u.Count < old.Count && !mayFall {
			r.T.Errorf("a backfill has lowered %v from %d to %d under the same spec: %+v", u.Row, old.Count, u.Count, report)
		}
		r.events.note("a backfill that clears a warning", old.Warnings != 0 && u.Warnings == 0)
		r.table[u.Row] = repaired{Upsert: u, by: r.spec}
	}
	inSink := r.judgeWithdrawals(r.news("out"))
	for _, u := range inSink {
		u.Revised = true // The sink has no status, but this result is no more the live pipeline's than a revised one.
		r.judgeResult(u, inTime)
		// The updates topic gets no new version of a result that has stayed the same, but it is now one of this spec.
		if last := r.table[u.Row]; last.Count == u.Count {
			r.table[u.Row] = repaired{Upsert: last.Upsert, by: r.spec}
		}
	}

	for _, u := range slices.Concat(updates, inSink) {
		if had, has := totalOf(u.Row, before), r.totalInSource(u.Row); has < had && u.Warnings.Has(stream.StartEstimated) {
			r.T.Errorf("a backfill has replaced %v, whose window had %d records, with %d and start-estimated", u.Row, had, has)
		}
		r.markLeftovers(u.Row, inTime)
	}
}

// markLeftovers is called for a result that a backfill has written. The groups of its window that have lost all their
// records keep their results, so the next backfill does not make the window worse by missing these records too.
func (r *repairs) markLeftovers(written world.Row, inTime []*repairRecord) {
	found := slices.DeleteFunc(r.inWindow(written, inTime), isGone)
	for id, last := range r.table {
		isOtherGroup := id != written && id.Start.Equal(written.Start) && id.End.Equal(written.End)
		if isOtherGroup && last.by == r.spec && r.countIn(id, found) == 0 {
			last.isLeftover = true
			r.table[id] = last
		}
	}
}

// judgeWithdrawals checks that the tombstones among some records are of results that the spec does not yield, and takes
// these out of the table. It returns the other records.
func (r *repairs) judgeWithdrawals(news []world.Upsert) (results []world.Upsert) {
	for _, u := range news {
		if !u.IsWithdrawal {
			results = append(results, u)
			continue
		}
		stillThere := r.countIn(u.Row, slices.DeleteFunc(slices.Clone(r.records), isGone))
		if stillThere > 0 || r.truth(u.Row) > 0 && !r.excusesLoss(u) {
			r.T.Errorf("%v is withdrawn, although it has had %d records", u.Row, r.truth(u.Row))
		}
		delete(r.table, u.Row)
	}
	return results
}

// judgeNoLeftovers checks that the table has only results that the spec yields, in the windows that end by a time.
//
// A backfill cannot know whose record it has failed to read. So it may keep a result of a window with a bad record, but its
// log has to say so.
func (r *repairs) judgeNoLeftovers(to time.Time, log string) {
	through := to.Truncate(time.Duration(r.spec.hours) * time.Hour)
	saysWhy := strings.Contains(log, "in windows with rejected records")
	for result := range r.table {
		mayBeOfBadRecord := saysWhy && len(r.inWindow(result, r.badRecords)) > 0
		if !result.End.After(through) && r.truth(result) == 0 && !mayBeOfBadRecord {
			r.T.Errorf("%v is left over after a backfill with --withdraw", result)
		}
	}
}

// totalOf returns how many records the window of a result has in a table. If the table has results of several specs
// there, it is the least of their totals, since the others may be leftovers.
func totalOf(result world.Row, table map[world.Row]repaired) int64 {
	bySpec := map[repairSpec]int64{}
	for id, last := range table {
		if id.Start.Equal(result.Start) && id.End.Equal(result.End) && !last.isLeftover {
			bySpec[last.by] += last.Count
		}
	}
	if len(bySpec) == 0 {
		return 0
	}
	return slices.Min(slices.Collect(maps.Values(bySpec)))
}

// totalInSource returns how many records a backfill can find for the window of a result.
func (r *repairs) totalInSource(result world.Row) (n int64) {
	for _, record := range r.inWindow(result, r.records) {
		if _, counts := r.spec.rowOf(record); counts && !record.gone {
			n++
		}
	}
	return n
}

// judgeRepaired checks that a backfill has made all results exact from a time on, from which the source is known to be
// complete. They must carry no warning either, apart from that of a bad record.
func (r *repairs) judgeRepaired(from, to time.Time) {
	for _, record := range r.records {
		result, counts := r.spec.rowOf(record)
		if !counts || result.Start.Before(from) || result.End.After(to) {
			continue
		}
		var want stream.Warnings
		if len(r.inWindow(result, r.badRecords)) > 0 {
			want = stream.BadRecords
		}
		got := r.table[result]
		// A backfill never lowers what an earlier one has counted with a topic that has left since.
		hasTopicThatLeft := got.by.second && !r.spec.second && got.Count > r.truth(result)
		if !hasTopicThatLeft && (got.Count != r.truth(result) || got.Warnings != want) {
			r.T.Errorf("after a backfill, %v has %d of %d records and carries [%v], want [%v]", result, got.Count, r.truth(result), got.Warnings, want)
		}
	}
}
