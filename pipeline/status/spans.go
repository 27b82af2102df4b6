package status

import (
	"fmt"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/windows/spans"
)

// Spans counts the records of the topic that declares windows, for one of their fates.
type Spans struct {
	Fate    string // as metrics name it
	Records int64

	// These are set if the spans have no result.
	What    string // the reason, in words
	Advice  string // what would help
	Example string // the last of them
	Last    time.Time
}

func (s Spans) String() string { return fmt.Sprintf("%s (%s). %s", s.What, s.Example, s.Advice) }

var lostSpans = [spans.NumOutcomes]struct{ what, advice string }{
	spans.Unusable: {"the records that declare them cannot be read",
		"Check window.start, window.end and window.from.format. If the topic has other records too, filter them out with window.from.where."},
	spans.Backwards: {"they do not end after they start",
		"Check window.start and window.end, or filter out such records with window.from.where."},
	spans.Overdue: {"they were declared more than window.wait after they began",
		"Check the units of window.start and window.end. If you import old spans, give their records their original timestamps."},
	spans.Ahead: {"they end more than window.wait after their record was written",
		"Check window.scale and the units of window.start and window.end. If spans are declared in advance, raise window.wait."},
	spans.Overlapping: {"they begin before the end of an earlier one",
		"If spans may overlap or arrive out of order, write `overlap: true` in the window."},
	spans.Closed: {"later spans had already been written when they were declared",
		"Raise window.wait. To get the missing results, backfill these spans."},
}

// usualWait is the longest wait that is advised.
const usualWait = 30 * 24 * time.Hour

// ExplainSpan says in words why a span has no result, and what would help.
func ExplainSpan(e spans.Entry) Spans {
	of := lostSpans[e.Outcome]
	s := Spans{Fate: e.Outcome.String(), What: "spans have no result because " + of.what, Advice: of.advice, Example: e.Reason}
	if e.Span == nil {
		return s
	}
	start := time.Unix(0, e.Span.Start)
	s.Example = fmt.Sprintf("from %s to %s, declared at %s", moment(e.Span.Start), moment(e.Span.End), moment(e.Stamp))
	if e.Span.Key != "" {
		s.Example = "span " + e.Span.Key + " " + s.Example
	}
	if need := time.Unix(0, max(e.Stamp, e.Span.End)).Sub(start); e.Outcome == spans.Overdue && need <= usualWait {
		s.Advice = fmt.Sprintf("Raise window.wait to at least %v.", (need + time.Second - 1).Truncate(time.Second))
	}
	return s
}

func moment(ns int64) string { return time.Unix(0, ns).UTC().Format(time.RFC3339Nano) }
