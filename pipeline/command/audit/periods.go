package audit

import (
	"errors"
	"fmt"
	"time"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/aggrun/aggrun/spec"
)

// This file names the parts of the range that have no computed results to stand for them. Within explicit bounds they are
// unchecked, whereas earliest and latest ask only for the windows that can be checked.

const reasonFuture = "The windows have not ended yet. Use `--to latest` to leave them out."

func (s *size) reportPeriods() error {
	quiet := map[string]bool{} // the sinks whose open windows have no results
	for _, counts := range s.report.Sinks {
		k := s.sinks[counts.Sink]
		if k.hidden != nil {
			if err := s.reportHidden(k); err != nil {
				return err
			}
			continue
		}
		expired, cause := s.dry.Expired(counts.Sink)
		reason := "The windows cannot be computed again, because " + words.Stop(cause) + " Use `--from earliest` to leave them out."
		open, openWithRecords := s.dry.Unclosed(counts.Sink)
		open = s.askedPartOf(open)
		openWithRecords = s.askedPartOf(openWithRecords)
		if !s.plan.LeavesOutResults() || k.hasOpenResults { // Then the results have shown which windows are open.
			openWithRecords = engine.Gap{}
		}
		if open != openWithRecords && !k.hasOpenResults {
			quiet[counts.Sink] = true
		}
		err := errors.Join(
			s.recordPeriod(k, s.askedPartOf(expired), unchecked(reason)),
			s.recordPeriod(k, openWithRecords, unchecked(reasonOpen)),
			s.recordPeriod(k, s.futureWindows(), unchecked(reasonFuture)),
			s.reportUnseenInputs(k),
		)
		if err != nil {
			return err
		}
	}
	if through := s.dry.SkippedThrough(); through != stream.None && s.From.IsZero() {
		s.note("The windows before " + flagValue(s.plan, through) + " were left out, because the pipeline has skipped them " +
			"when it started. To check them too, give --from a time.")
	}
	if len(quiet) > 0 {
		s.note("The last windows of the range are still open in " + listOf(quiet) + ", but have no records so far.")
	}
	return nil
}

// futureWindows returns the windows of the range that end after the beginning of the audit.
func (s *size) futureWindows() engine.Gap {
	now := s.summary.Began.UnixNano()
	firstOpenStart := s.plan.EarliestOpenStart(s.plan.Pane(now)) + s.plan.Reach // Reach is a margin of sessions and spans.
	future := engine.Gap{From: max(firstOpenStart, s.plan.Ceil(backfill.Nanos(s.From))), To: s.plan.Pane(backfill.Nanos(s.To))}
	if future.To <= max(now, future.From) || !s.isAsked {
		return engine.Gap{}
	}
	return future
}

// reportNoWindow reports that no window of the range can be computed.
func (s *size) reportNoWindow(cause error) error {
	if !s.isAsked { // Its results are trusted.
		return nil
	}
	period := s.wholePeriod()
	reason := words.Capital(words.Stop(cause.Error()))
	reachesPresent := s.To.IsZero() || s.futureWindows() != (engine.Gap{})
	firstEnd := s.plan.FirstEnd(s.plan.EndOfLastStartedBefore(period.From))
	if reachesPresent && firstEnd > s.summary.Began.UnixNano() {
		reason = "No window of the range has ended yet."
	}
	if len(s.sinks) == 0 {
		s.note(reason)
	}
	for _, counts := range s.report.Sinks {
		if err := s.recordPeriod(s.sinks[counts.Sink], period, unchecked(reason)); err != nil {
			return err
		}
	}
	return nil
}

// noteStraddlers names the windows that lie only partly within the range. A session need only overlap it.
func (s *size) noteStraddlers(flag string, bound time.Time) {
	if bound.IsZero() {
		return
	}
	at := backfill.Nanos(bound)
	switch s.plan.Spec.Window.Kind() {
	case spec.KindClock:
		start := s.plan.EarliestOpenStart(s.plan.Pane(at))
		end := s.plan.EndOfLastStartedBefore(at)
		if start >= at {
			return
		}
		format := "The windows between %s and %s that straddle %s were not checked."
		if s.plan.StartOf(end) == start {
			format = "The window from %s to %s straddles %s, and was not checked."
		}
		s.note(fmt.Sprintf(format, flagValue(s.plan, start), flagValue(s.plan, end), flag))
	case spec.KindSpans:
		s.note("Any span that straddles " + flag + " was not checked.")
	default:
	}
}
