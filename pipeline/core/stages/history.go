package stages

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
)

// This file finds out which windows a first stage has skipped, from the histories in its commits (checkpoint.SinkHistory).
//
// For example, a first stage of hours has two shards. One has begun at 12:00 on Monday, and the other at 15:00. On
// Wednesday, one has skipped the hours from 09:00 to 14:00. A second stage of days needs the results of both shards, so:
//
//	its input begins on Monday at 15:00      at its first start, it skips the windows that begin earlier
//	                                         at any other time, these carry windows-partial
//	its input has a gap on Wednesday         that day carries windows-partial
//
// A gap does not make it skip a window, because one lost minute would then cost a month.
//
// A shard is the set of partitions that are aggregated together. Times are in ns, and None is less than any other time.

// History says which results are missing from the sink of a first stage, in the event time of those results.
type History struct {
	// Starting says that the first stage may still decide to skip its first windows, because it has no commits at all, or
	// none for a shard that has records.
	Starting bool
	// Continued says that some shard has begun on a sink with results, so nothing says how complete the first of these are.
	Continued bool
	// Begins is the time from which on all shards have written their windows, apart from Gaps. It is None if no shard has
	// skipped a window at its start.
	Begins int64
	// Gaps has the times of the results that any shard has skipped since.
	Gaps warned.Ranges
	// ByShard has the missing windows of each shard that has any, under the name that its results give it. That is "" unless
	// the first stage has shard: partition.
	ByShard map[string]checkpoint.SinkHistory

	windows stream.Windows // of the first stage
}

// inheritGaps adds to the history of a shard the gaps of the stages that it follows, as far as its windows there are not
// final. The shard stores these gaps itself when it closes their windows. But it may be stopped and idle, and then a later
// stage closes its own windows without waiting for that.
func (r *reading) inheritGaps(s *Shard, link Link) {
	for _, topic := range s.topics {
		earlier := r.earlierStage(link.Writer, topic)
		if earlier == nil {
			continue
		}
		for _, missing := range earlier.History.Missing() {
			s.history.AddGap(WindowsOver(link.Size().Windows, missing, s.CommittedThrough))
		}
	}
}

// WindowsOver returns which of the windows that end after committedThrough overlap a range: those that end in
// (after, through].
func WindowsOver(w stream.Windows, r warned.Range, committedThrough int64) (after, through int64) {
	after = committedThrough
	if r.From != stream.None {
		after = max(after, w.Pane(r.From))
	}
	return after, w.EndOfLastStartedBefore(r.To)
}

// historyOf returns the history of the shards that write the sink of a link.
func (r *reading) historyOf(link Link, shards []*Shard) *History {
	size := link.Size()
	h := &History{Begins: stream.None, ByShard: map[string]checkpoint.SinkHistory{}, windows: size.Windows}
	h.Starting = !slices.ContainsFunc(shards, func(s *Shard) bool { return s.hasCommit })
	for _, s := range shards {
		r.inheritGaps(s, link)
		h.Starting = h.Starting || !s.hasCommit && s.Wait == NotStarted
		h.Continued = h.Continued || s.history.Continued
		h.Begins = max(h.Begins, ResultsAfter(size, s.history.Begins))
		for _, gap := range s.history.Gaps {
			gap.From = ResultsAfter(size, gap.From)
			gap.To = ResultsAfter(size, gap.To)
			h.Gaps.Add(gap, 0)
		}
		if s.history.Begins != stream.None || len(s.history.Gaps) > 0 {
			h.ByShard[s.resultName] = s.history
		}
	}
	return h
}

// ResultsAfter returns the event time that divides the results of the windows which end by a time from those of later ones.
// None stays None.
//
// For tumbling windows, that is the time itself. With windows of an hour that advance by 10 minutes, those that end at 12:00
// and at 12:10 have the event times 11:30 and 11:40, so the answer for 12:00 is 11:35.
func ResultsAfter(size *planner.Plan, windowEnd int64) int64 {
	if size.Calendar != nil {
		return windowEnd
	}
	return warned.Earlier(windowEnd, (size.Size-size.Advance)/2)
}

// SkipAtFirstStart returns the time from which on a new second stage takes its input to be complete, and the end of the
// last window that it therefore skips. Both are None if it skips nothing. begins is a History.Begins, and completeFrom is
// the time of --complete-from, or nil.
func SkipAtFirstStart(w stream.Windows, begins int64, completeFrom *int64) (from, through int64) {
	if completeFrom != nil {
		begins = min(begins, *completeFrom)
	}
	if begins == stream.None {
		return stream.None, stream.None
	}
	return begins, w.EndOfLastStartedBefore(begins)
}

// KnowsBeginning reports whether a history, which may be nil, says where the results begin to be complete.
func (h *History) KnowsBeginning() bool { return h != nil && !h.Continued }

// Missing returns the ranges of event time whose windows lack results.
func (h *History) Missing() warned.Ranges {
	if h.Begins == stream.None {
		return h.Gaps
	}
	return append(warned.Ranges{warned.Before(stream.WindowsPartial, h.Begins)}, h.Gaps...)
}

// StraddlerToCome looks at the first stage's tumbling window that holds a boundary of the reader's windows. If its results
// count after that boundary, it returns the part of that window before the boundary. The range is empty otherwise.
//
// Say that a day in Dubai ends at 20:00 UTC, and that the first stage has UTC windows of 6 hours. The results for 18:00 to
// 24:00 have the time 21:00, so they count in the next day, and nothing makes this day wait for them. It is written hours
// before they could give it the warning windows-uncertain (results.go).
func (h *History) StraddlerToCome(reader *planner.Plan, boundary int64) warned.Range {
	if h.windows.Advance < h.windows.Size {
		return warned.Range{}
	}
	start := h.windows.Pane(boundary)
	length := h.windows.FirstEnd(start) - start
	if start == boundary || start+length/2 < boundary || passesThrough(reader, length) {
		return warned.Range{}
	}
	return warned.Range{Warning: stream.InputStraddles, From: start, To: boundary, Offset: warned.NotReplayed}
}
