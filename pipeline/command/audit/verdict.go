package audit

import (
	"context"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/decision"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/aggrun/aggrun/spec"
)

// This file gives a computed result its verdict, and notes the repair. A result is called wrong only if that repair would
// correct it. If a backfill would keep it, or a worker is about to replace it, it is unchecked.

// conclusion is a verdict, with a reason where the values alone do not explain it.
type conclusion struct {
	verdict Verdict
	reason  string
	// isOfLoss says that records which Kafka has lost can explain the difference. A later stage then trusts the result.
	isOfLoss bool
}

func unchecked(reason string) conclusion {
	return conclusion{verdict: Unchecked, reason: reason}
}

const (
	reasonOpen           = "The pipeline has not closed the window yet. Audit it later, or use `--to latest` to leave out open windows."
	reasonRevisionBehind = "The revisions are behind, and one may be on its way for this window. Audit again in a few minutes, " +
		"while a worker is running. If late records keep coming, end the range before the period of updates.revise."
	reasonExportBehind = "The export is behind, and has not copied the latest version to the table. Check with `aggrun status` " +
		"that it is running, and audit again."
	reasonResultExpired = "Kafka may have deleted the latest version of this result, and there is no table to compare with. " +
		"Choose a later --from to leave it out."
	reasonOnlyRow = "Kafka may have deleted the latest version, so only the row was compared. A null may mean that its " +
		"column is newer than the row."
	reasonPartial = "The table has a partial row, although the window is closed."
)

// lost is for a result that may be right although the source yields another, and takes the usual reason for that.
func (s *size) lost(c *comparison, reason string) conclusion {
	// A loss explains further records only if they are duplicates whose originals are gone.
	hasMore := c.Record != nil && (c.stored == nil || c.Count > cluster.VersionOf(c.stored, 0).Count)
	return conclusion{verdict: Unchecked, reason: s.reasonLost(c, reason), isOfLoss: !hasMore || c.Warnings.Has(stream.RepeatsMissed)}
}

// reasonLost returns the usual reason why records of a result may be lost, unless a whole topic is.
func (s *size) reasonLost(c *comparison, usual string) string {
	if s.dry.HasLostTopic(c.Result) {
		return "The stored result may be right, because " + topicIsDeleted + ". Choose a later --from to leave it out."
	}
	return usual
}

func (s *size) reasonEstimated() string {
	reason := "The source has lost records, and only an estimate says that this window needs none of them. " + backfill.CompleteFromAdvice
	if s.plan.LongestWithin() > 0 {
		reason += " It has to be at least unique.within before the window."
	}
	return reason
}

// isOnlyEstimated reports whether the computed result has a warning about lost records that the stored one does not have.
func (c *comparison) isOnlyEstimated() bool {
	return decision.ShowsNewLoss(c.storedWarnings(), c.Warnings.Shown())
}

// judge counts and reports a computed result that has been compared.
func (s *size) judge(ctx context.Context, c *comparison) error {
	if c.sink.hidden != nil {
		return nil
	}
	if c.isOnlyEstimated() && !c.IsOpen {
		c.sink.lastEstimatedStart = max(c.sink.lastEstimatedStart, c.Start)
	}
	hasWrongInput := c.sink.inputs.concern(c.Result)
	hasOnlyExpired := c.mayHaveExpired && c.sink.table == nil
	isRowWrong := c.sink.table != nil && (c.row == nil || len(c.inTable) > 0)
	found := conclusion{verdict: Equal}
	switch {
	case c.IsOpen:
		c.sink.hasOpenResults = c.sink.hasOpenResults || s.asksFor(c.Result)
		found = unchecked(reasonOpen)
	case hasWrongInput && c.isOnlyEstimated():
		found = unchecked(s.reasonLost(c, s.reasonEstimated()))
	case hasWrongInput:
		found = s.concludeOfInputs(c.sink, boundsOf(c.Result))
	case hasOnlyExpired && c.isOld && s.From.IsZero():
		s.expired++
		s.expiredThrough = max(s.expiredThrough, c.End)
		s.addRisk(c.Result, hasExpiredResult, "")
		return nil
	case hasOnlyExpired:
		found = unchecked(reasonResultExpired)
		found.isOfLoss = true
	case c.mayHaveExpired && !isRowWrong:
		s.onlyInTable++
		if c.versions.InSink != nil { // The row has a revision, which a later stage has not seen.
			c.sink.wrongWindows[boundsOf(c.Result)] = true
		}
	case c.stored == nil || len(c.inKafka) > 0:
		found = s.concludeAgainstSource(c)
	case isRowWrong:
		found = concludeOfRow(c)
	}
	if found.verdict == Equal { // In a result that differs, a late record may have brought the field.
		for _, name := range c.gained {
			s.gained[name] = true
		}
	}
	return s.record(ctx, c, found)
}

// concludeAgainstSource is for a result that only a backfill can correct, because Kafka has no right version of it.
func (s *size) concludeAgainstSource(c *comparison) conclusion {
	switch {
	case s.dry.AwaitsRevision(c.Result):
		return unchecked(reasonRevisionBehind)
	case c.WhyKept != "":
		return s.lost(c, c.WhyKept)
	case c.isOnlyEstimated():
		return s.lost(c, s.reasonEstimated())
	}
	s.needBackfill(c.sink, boundsOf(c.Result))
	// A new session may have grown from one beyond the range, so the backfill has to reach that one and withdraw it.
	isNewSession := s.plan.Spec.Window.Kind() == spec.KindSessions && c.stored == nil
	if isNewSession && (c.Start < s.times.From || c.End >= s.times.To) {
		c.sink.needed.cover(timesOfSession(boundsOf(c.Result))).withdraws = true
	}
	// Only a backfill from early enough reads a record that was dated ahead, and so can count it or clear its warning.
	if c.storedWarnings().Has(stream.FutureRecords) && !c.Warnings.Has(stream.FutureRecords) || s.dry.HadRowsAhead(c.Result) {
		s.include(c.sink.needed, s.plan, engine.Gap{From: s.times.From, To: c.End})
	}
	if c.mayHaveExpired && c.row != nil {
		return conclusion{verdict: Different, reason: reasonOnlyRow}
	}
	if c.stored != nil {
		return conclusion{verdict: Different}
	}
	return conclusion{verdict: Missing}
}

// concludeOfRow is for a result that is right in Kafka and wrong in the table.
func concludeOfRow(c *comparison) conclusion {
	t := c.sink.table
	switch {
	case t.Table.OID == 0:
		return unchecked("The table does not exist. Check that the audit and the workers use the same database and schema.")
	case t.isBehind(c.versions):
		return unchecked(reasonExportBehind)
	}
	t.wrongRows++
	c.sink.needsRewind = true
	if c.row == nil {
		key, _ := c.sink.rowOf(c.stored)
		c.sink.missingRows = append(c.sink.missingRows, key)
		return conclusion{verdict: Missing}
	}
	if !rewindReplaces(c) {
		t.toDelete = append(t.toDelete, c.row.Key)
	}
	if c.row.hasStatus(stream.Partial) {
		return conclusion{verdict: Extra, reason: reasonPartial}
	}
	return conclusion{verdict: Different}
}

// rewindReplaces reports whether a rewind is sure to replace the row of a result, by the rules of feed/versions.go. Otherwise
// the row has to be deleted first.
func rewindReplaces(c *comparison) bool {
	if string(c.row.Sink) != c.Sink {
		return false
	}
	if records.BackfillMark(c.stored) != nil {
		return c.stored == c.versions.InUpdates || c.sink.target.Updates == "" && records.UpdatesTopicOf(c.stored) == ""
	}
	return c.stored == c.versions.InSink && !c.row.hasStatus(stream.Revised)
}

// storedWarnings returns the warnings of the latest version in Kafka, or else those of the row.
func (c *comparison) storedWarnings() stream.Warnings {
	switch {
	case c.stored != nil:
		return cluster.WarningsOf(c.stored)
	case c.row != nil:
		return c.row.warnings
	}
	return 0
}

// boundsOf returns the bounds of a result's window.
func boundsOf(r *stream.Result) engine.Gap { return engine.Gap{From: r.Start, To: r.End} }
