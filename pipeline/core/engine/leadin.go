package engine

import (
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/pipeline/core/windows"
)

// This file handles the lead-in of a new shard with counters or gauges: the skipped windows that it computes only for the
// series state (checkpoint/leadin.go). If that state lacks one of their samples, the first results carry a warning.
//
// Times are event times in ns, and None is less than any other.

// isLeadIn reports whether the rows of a pane serve only the series state. They count as skipped, since no result has them.
func (s *shard) isLeadIn(pane int64) bool {
	return s.leadInThrough > s.committedThrough && s.plan.LastEnd(pane) <= s.leadInThrough
}

// hasOnlyLeadInRows applies the rule for commits to the whole shard, since a run ends only if the two agree.
func (s *shard) hasOnlyLeadInRows() bool {
	whole := checkpoint.Checkpoint{CommittedThrough: s.committedThrough, Skipped: s.leadInThrough, Largest: s.largestTime()}
	return s.plan.FollowsAcross && checkpoint.HasOnlyLeadInRows(s.plan.Windows, &whole)
}

// shareLeadIn tells all partitions of the lead-in, so that the commit of one that has joined later says so too.
func (s *shard) shareLeadIn() {
	if s.leadInThrough <= s.committedThrough {
		return
	}
	for _, p := range s.partitions {
		if p.skipped.through < s.leadInThrough {
			p.skipped.through = s.leadInThrough
			s.warn(p, checkpoint.RollbackWarning(s.plan.Windows, s.leadInThrough))
		}
	}
}

// writesAfter returns the time after which the windows end that the shard has yet to write, or None.
func (s *shard) writesAfter() int64 { return max(s.committedThrough, s.leadInThrough) }

// firstWrittenStart returns where the next window that gets a result begins, or None if any window may.
func (s *shard) firstWrittenStart() int64 { return s.warnedNeededFrom(s.writesAfter()) }

// cutLeadIn is called at the first start of a second stage, for a partition that has no results from before some time.
func (s *shard) cutLeadIn(p *partition, begins int64) {
	firstClear, isDropped := s.plan.LeadIn.Cut(s.plan.Windows, s.firstWrittenStart(), stream.Minus(begins, 1))
	if isDropped {
		s.committedThrough = s.writesAfter()
		s.resetClosedThrough()
	}
	s.warn(p, warned.Before(stream.InputBeginsLater, firstClear))
}

// warnOfSkippedRows calls warnOfSkippedSample for the latest of some rows. Without counters and gauges, it reads none of them.
func (s *shard) warnOfSkippedRows(p *partition, b *stream.Batch, rows windows.Selection) {
	if !s.plan.FollowsAcross {
		return
	}
	latest := int64(stream.None)
	for k := range rows.Length() {
		latest = max(latest, b.Times[rows.At(k)])
	}
	s.warnOfSkippedSample(p, b, latest)
}

// warnOfSkippedSample is called for a skipped row of a batch whose windows are final. If it is late for a lead-in, the series
// state lacks it, and its growth would go to the first results.
func (s *shard) warnOfSkippedSample(p *partition, b *stream.Batch, eventTime int64) {
	isBackfill := b.Floor != nil // It has no late rows, and gives made-up times to those that it hides.
	if !s.plan.FollowsAcross || isBackfill {
		return
	}
	firstClear := s.plan.LeadIn.FirstClear(s.plan.Windows, eventTime)
	if firstClear <= s.firstWrittenStart() {
		return
	}
	// A shard that has had to do without its lead-in has said so at its start.
	saidAtStart := func(w stream.Warnings) bool { return p.warnings.ranges.Overlap(w, firstClear-1, firstClear) }
	if s.plan.CountsFirstSamples() && (saidAtStart(stream.StartEstimated) || saidAtStart(stream.InputBeginsLater)) {
		return
	}
	s.warn(p, warned.Range{Warning: stream.WindowsUncertain, From: eventTime, To: firstClear, Offset: warned.NotReplayed})
}
