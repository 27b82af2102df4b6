package audit

import (
	"cmp"
	"strconv"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/pipeline/broker/resultvalues"
	"github.com/aggrun/aggrun/pipeline/command/published"
	"github.com/aggrun/aggrun/pipeline/core/decision"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/aggrun/aggrun/spec"
)

// This file decides whether a backfill could destroy a right result. What the source yields today is not always the truth.
//
// Say that four records of 10 are stored as 40. If a late 7 makes that 47 under the same spec, records were added, and the
// backfill is safe. If the field has been renamed, and only the late record has the new name, the source yields 7, and the
// higher count proves nothing. If no record has the new name, it yields null, which is visibly worse.
//
// A backfill can write all groups of its windows, so the equal results are assessed too.

// risk is a reason why a stored result may be better than the computed one.
type risk int

// A backfill with one of the first risks is not printed. One with any of the others is marked for review.
const (
	becomesNull risk = iota
	newlyRejects
	lacksTopic
	lacksSamples
	countsStrayCopy
	countsDismissed
	countsUnchecked

	changedSpec
	keepsCount
	lowersCount
	writesCompacted
	addsWarning
	addsEstimate
	clearsPartial
	hadRejections
	hadRowsAhead
	reusesID
	hasUncomparedIDs
	hasExpiredResult
	hasOtherRow
	hasUnreadRows
	isUnaudited
	hasUnauditedInputs
	readsUnknownStage
	awaitsEarlierStage
	riskCount

	firstForReview = changedSpec
)

// risks explains each risk. In the text, {} stands for its entry in neededBackfill.details. If the user allows
// the code, a backfill with the risk only needs a review.
var risks = [riskCount]struct {
	text string
	code finding.Code
}{
	becomesNull: {text: "The result field {} would become null, although the count stays the same. If a field of the source " +
		"was renamed, read both names in the spec, as in `old_name ?? new_name`."},
	newlyRejects: {text: "The count would fall, because the pipeline now rejects records that it has counted before. Restore " +
		"their schema in the registry, or correct the spec so that it accepts them."},
	lacksTopic: {text: "The count would fall, because " + topicIsDeleted + "."},
	lacksSamples: {text: "A counter or a gauge may continue from a sample within max_gap that the source has lost, whatever " +
		"--complete-from says."},
	countsStrayCopy: {code: finding.RepeatsMissed, text: "A retry is in another partition or has come after unique.within, " +
		"so it would count twice, and a backfill refuses to add records to its windows. Raise unique.within if it only came " +
		"late. Otherwise leave one of the two out with where, or add $partition to unique to count both."},
	countsDismissed: {code: finding.DismissedReadable, text: "A dismissed record can now be read, so it would count beside " +
		"its corrected copy. Leave one of the two out with where, and remove the entry from source.dismiss."},
	countsUnchecked: {code: finding.DuplicatesUnchecked, text: "A late record may be a retry that unique has forgotten, so all " +
		"results of its window would get the warning duplicates-unchecked. {} Then audit again."},

	changedSpec: {text: "The windows up to {} may have been written with another version of the spec or its lookup tables, " +
		"from other topics, to another sink, or by an earlier release that kept no track of that."},
	keepsCount: {text: "Some results would change although they may have the same number of records as before. " +
		"An earlier release of aggrun may have computed them under other defaults, which its changelog lists."},
	lowersCount: {text: "Some results would be withdrawn, or have fewer records."},
	writesCompacted: {text: "The topic {} is compacted, or its settings cannot be read. All windows of a group have the same key, " +
		"so compaction would keep the repaired window as the last one of its group, and delete the later windows."},
	addsWarning:   {text: "Some results would get a warning."},
	addsEstimate:  {text: "The source has lost records, so some results would get a warning. " + backfill.CompleteFromAdvice},
	clearsPartial: {text: "Some results would lose the warning windows-partial, even if the source still lacks their records."},
	hadRejections: {text: "Records of these windows were rejected, and may have been sent again."},
	hadRowsAhead: {text: "max_future has rejected records that may have these dates. They would count now, perhaps beside " +
		"their corrected copies."},
	reusesID:           {text: "Many events have the same id, so unique may drop other ones than it did before."},
	hasUncomparedIDs:   {text: "There are more ids than max_samples allows to compare. Audit a shorter range."},
	hasExpiredResult:   {text: "Kafka may have deleted the latest version of some results, so the table may have their last copy."},
	isUnaudited:        {text: "The command also writes window sizes, topics or times that were not audited."},
	hasOtherRow:        {text: "Some rows of the table {} differ from Kafka's results. If they were corrected by hand, the export would undo that."},
	hasUnreadRows:      {text: "The exported table was not compared, so its rows may have been corrected by hand."},
	hasUnauditedInputs: {text: "An earlier stage that is not among the specs has rewritten some inputs in {}. Give the audit all specs of the chain."},
	readsUnknownStage:  {text: "The pipeline reads {}" + notPlain},
	awaitsEarlierStage: {text: "The backfill of the earlier stage has to come first, and that one needs a decision."},
}

const topicIsDeleted = "a source topic that shared this sink has been deleted, and its records cannot be read again"

// ofRejections are the warnings of a window that has rejected records.
const ofRejections = stream.BadRecords | stream.FutureRecords | stream.TooManyGroups

// addRisk notes a risk of writing the window of a result again.
func (s *size) addRisk(r *stream.Result, found risk, detail string) {
	s.sinks[r.Sink].needed.addRisk(found, s.timesIn(r), detail)
}

// timesIn is backfill.TimesIn, but never empty. If the spec no longer has sessions, a stored one of a single record
// would have no length.
func (s *size) timesIn(r *stream.Result) engine.Gap {
	times := backfill.TimesIn(s.plan, r)
	times.To = max(times.To, times.From+1)
	return times
}

// assess notes the risks of writing a result of a closed window again, or of withdrawing it. reported is nil if the result is
// equal and has no warning.
func (s *size) assess(c *comparison, reported *Result) {
	s.assessOrigin(c)
	s.assessRow(c)
	if (c.storedWarnings() | c.Warnings).Has(ofRejections) {
		s.addRisk(c.Result, hadRejections, "")
	}
	isVouchedFor := s.Config.CompleteFrom != nil && c.Start >= backfill.Nanos(*s.Config.CompleteFrom)
	if (c.storedWarnings() &^ c.Warnings).Has(stream.WindowsPartial) && !isVouchedFor {
		s.addRisk(c.Result, clearsPartial, "")
	}
	if c.isOnlyEstimated() {
		s.addRisk(c.Result, addsEstimate, "")
	}
	if c.mayHaveExpired {
		s.addRisk(c.Result, hasExpiredResult, "")
	}
	agreesWithSource := c.Record != nil && len(c.inKafka) == 0 && (c.stored != nil || reported == nil || reported.Verdict == Equal)
	if !agreesWithSource && (c.Record != nil || c.stored != nil) {
		s.assessWarnings(c)
		s.assessValues(c, reported)
		if reported.Verdict == Unchecked {
			addPeriod(&c.sink.unchecked, s.timesIn(c.Result))
		}
	}
}

// assessRow notes if the row of a result is not what the export has written. A backfill can replace the rows of all groups.
func (s *size) assessRow(c *comparison) {
	t := c.sink.table
	isSame := (c.row == nil) == (c.stored == nil) && len(c.inTable) == 0
	// A session keeps its row if a late record moves only its start. The new session then has the row of the stored one.
	mayHaveMoved := s.plan.Spec.Window.Kind() == spec.KindSessions && (c.stored == nil || c.row == nil)
	if t != nil && !isSame && !mayHaveMoved && !t.isBehind(c.versions) {
		s.addRisk(c.Result, hasOtherRow, t.Table.Name.String())
	}
}

// assessOrigin notes if a stored result may have been computed in another way. A result that is absent, or is equal all the
// same, is as recent as the last backfill of its window. A revision renews nothing, because it leaves the sink as it is.
//
// Release 0.8.0 kept no track of a renamed sink. So a result that is absent before the first one may be in another sink.
func (s *size) assessOrigin(c *comparison) {
	inSink := c.versions.InSink // It may be a tombstone.
	revision := c.versions.InUpdates
	isRevised := published.IsRewrite(revision) && (inSink == nil || records.WrittenAt(revision) > records.WrittenAt(inSink))
	hasOtherRevision := isRevised && s.dry.MayHaveChanged(c.Result, revision)
	isAbsent := inSink == nil && !hasOtherRevision
	hasChanged := hasOtherRevision || s.dry.MayHaveChanged(c.Result, inSink) || isAbsent && s.kafka.BeginsAfter(c.Result)
	switch {
	case hasChanged && (isAbsent || c.isEqualInKafka()):
		c.sink.oldWindows[boundsOf(c.Result)] = true
	case hasChanged:
		s.addRisk(c.Result, changedSpec, "")
	case published.IsRewrite(inSink):
		c.sink.renewedWindows[boundsOf(c.Result)] = true
	}
}

// isEqualInKafka reports whether a backfill would write the very fields and values that Kafka has.
func (c *comparison) isEqualInKafka() bool {
	return c.Record != nil && c.stored != nil && len(c.inKafka)+len(c.gained) == 0 && !c.hasDropped
}

// assessWarnings is for a result that a backfill would change.
func (s *size) assessWarnings(c *comparison) {
	stored := c.storedWarnings()
	computed := c.Warnings.Shown()
	if c.Record == nil {
		computed = stored
	}
	if s.dry.HadRowsAhead(c.Result) {
		s.addRisk(c.Result, hadRowsAhead, "")
	}
	if added := computed &^ stored &^ s.allowed &^ decision.OfLostRecords; added != 0 {
		s.addRisk(c.Result, addsWarning, "")
	}
	if (computed &^ stored).Has(stream.DuplicatesUnchecked) {
		s.addRisk(c.Result, countsUnchecked, "")
	}
}

// assessValues is for a result that a backfill would change.
func (s *size) assessValues(c *comparison, reported *Result) {
	stored := reported.Kafka
	if c.stored == nil {
		stored = reported.Table
	}
	if s.dry.MayLackSamples(c.Result) && stored != nil {
		s.addRisk(c.Result, lacksSamples, "")
	}
	storedCount, _ := numberIn(stored, results.Count)
	if c.Record == nil {
		s.assessLeftover(c.Result, int64(storedCount), reported.Verdict)
		return
	}
	computedCount, _ := numberIn(reported.Source, results.Count)
	if computedCount == storedCount {
		if field, isFound := s.firstLostNumber(reported.Fields, stored, reported.Source); isFound {
			s.addRisk(c.Result, becomesNull, field)
		}
	}
	if s.mayDifferByDefaults(c, int64(storedCount)) {
		s.addRisk(c.Result, keepsCount, "")
	}

	if computedCount >= storedCount {
		return
	}
	s.assessLowerCount(c.Result)
	rejections := c.Warnings & ofRejections
	if s.dry.MayHaveChanged(c.Result, c.stored) { // Another spec can also explain the lower count.
		rejections &^= c.storedWarnings()
	}
	if rejections != 0 {
		s.addRisk(c.Result, newlyRejects, "")
	}
}

// assessLowerCount is for a result that would lose records, or all of them.
func (s *size) assessLowerCount(r *stream.Result) {
	s.addRisk(r, lowersCount, "")
	if s.dry.HasLostTopic(r) {
		s.addRisk(r, lacksTopic, "")
	}
}

// firstLostNumber returns the first of some fields or elements that is a number or an array in a stored result, and null in
// the computed one. Line protocol leaves such a field out, and an array can end before such an element.
func (s *size) firstLostNumber(fields []string, stored, computed Values) (field string, isFound bool) {
	before := ByPath(stored)
	after := ByPath(computed)
	for _, field := range fields {
		was := resultvalues.Field{Name: field, Value: resultvalues.Value{Text: []byte(before[field])}}
		_, notNumber := strconv.ParseFloat(before[field], 64)
		hadNumbers := notNumber == nil || resultvalues.IsArray(s.plan, was)
		hasValue := after[field] != "" && after[field] != "null"
		if hadNumbers && !hasValue && !s.mayBeOfOneValue(field) {
			return field, true
		}
	}
	return "", false
}

// numberIn returns the value of a field, and whether it is a number. Otherwise the value is 0.
func numberIn(values Values, field string) (float64, bool) {
	for _, v := range values {
		if v.Name == field {
			number, err := strconv.ParseFloat(v.JSON, 64)
			return number, err == nil
		}
	}
	return 0, false
}

// assessRun adds the risks that are known only when all results have been compared.
func (s *size) assessRun() {
	doubts := s.dry.Doubts()
	for _, k := range s.sinks {
		for window := range k.oldWindows {
			if !k.renewedWindows[window] {
				s.addRisk(&stream.Result{Sink: k.target.Sink, Start: window.From, End: window.To}, changedSpec, "")
			}
		}
		if topic := s.dry.CompactedTopicOf(k.target.Sink); topic != "" {
			k.needed.addRisk(writesCompacted, s.times, topic)
		}
		s.assessDoubts(k.needed, doubts)
		if s.plan.Spec.Export.Enabled() && (k.table == nil || k.table.Table.OID == 0) {
			k.needed.addRisk(hasUnreadRows, s.times, "")
		}
	}
}

// assessDoubts adds the risks that the dry run knows only for all its sinks together.
func (s *size) assessDoubts(needed *neededBackfill, doubts backfill.Doubts) {
	for found, suspects := range map[risk]backfill.Suspects{
		countsStrayCopy: doubts.StrayCopies, countsDismissed: doubts.Dismissed, hadRejections: doubts.BesideUndated,
	} {
		for _, times := range suspects.Times {
			needed.addRisk(found, engine.Gap{From: times.From, To: times.To}, "")
		}
	}
	for found, applies := range map[risk]bool{reusesID: len(doubts.ReusedIDs) > 0, hasUncomparedIDs: doubts.HasUncomparedIDs} {
		if applies {
			needed.addRisk(found, s.times, "")
		}
	}
	needed.details[countsUnchecked] = cmp.Or(doubts.UncheckedAdvice, needed.details[countsUnchecked])
}
