package detect

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/pipeline/core/windows/spans"
)

func TestSpansThatAreReadAgainCountOnce(t *testing.T) {
	entries := func(outcomes ...spans.Outcome) (all []spans.Entry) {
		for i, outcome := range outcomes {
			e := spans.Entry{Outcome: outcome}
			e.Offset = int64(i)
			all = append(all, e)
		}
		return all
	}
	s := NewSpans("jobs", advice.Commands{})
	_, lost := s.Check(entries(spans.Counted, spans.Backwards), start)
	wantFindings(t, "at first", lost, "declared in topic jobs")
	fresh, lost := s.Check(entries(spans.Counted, spans.Backwards, spans.Counted), start.Add(time.Minute))
	wantFindings(t, "after a new assignment", lost)
	counted, backwards := s.Outcomes()[spans.Counted], s.Outcomes()[spans.Backwards]
	if len(fresh) != 1 || counted.Records != 2 || backwards.Records != 1 || !backwards.Last.Equal(start) {
		t.Errorf("%d entries are new, and the account is %+v", len(fresh), s.Outcomes())
	}
}
