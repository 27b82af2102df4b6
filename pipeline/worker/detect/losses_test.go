package detect

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// lossStory plays the records of two topics through the detector.
type lossStory struct {
	*Losses
	size *engine.Size // of a worker that has read nothing, so that the story decides all counts
}

func newLossStory(t *testing.T) lossStory {
	plan := testkit.Parsed(t, "pipelines: {p: {source: {topics: [a, b], format: json}, window: 1m, operations: sum}}")
	adviser := &Adviser{Plan: plan, Outages: &Outages{}, Commands: advice.Commands{Pipeline: "p"}}
	adviser.Topics = func() []string { return []string{"a", "b"} }
	adviser.Follows = func(string) bool { return false }
	return lossStory{NewLosses(adviser)[0], engine.NewWorker(plan, nil, false).Sizes()[0]}
}

// read counts records of a topic, and returns the findings about those that are lost.
func (s lossStory) read(after time.Duration, topic string, c engine.Counts) []finding.Finding {
	id := stream.Partition{Topic: topic}
	sum := s.counts[id]
	sum.Add(c)
	s.counts[id] = sum
	var fresh engine.Losses
	fresh[engine.Late] = engine.Loss{Records: c.Late, Rows: c.Late}
	fresh[engine.Unusable] = engine.Loss{Records: c.Bad, Rows: c.Bad}
	s.before.Add(&fresh)
	return s.Check(s.size, map[string]*engine.Losses{topic: &fresh}, start.Add(after))
}

func TestSeverityOfLosses(t *testing.T) {
	for name, c := range map[string]struct {
		counts  engine.Counts
		isError bool
		says    string
	}{
		"one late record":   {engine.Counts{Aggregated: 10_000, Late: 1}, false, "less than 1%"},
		"some late records": {engine.Counts{Aggregated: 950, Late: 50}, false, "5%"},
		"one bad record":    {engine.Counts{Aggregated: 10_000, Bad: 1}, false, "1 record from topic a"},
		"many bad records":  {engine.Counts{Aggregated: 50, Bad: 50}, true, "50%"},
	} {
		// Neither a long healthy past nor a healthy topic may hide the loss.
		s := newLossStory(t)
		s.read(0, "a", engine.Counts{Aggregated: 1e9})
		s.read(time.Minute, "a", engine.Counts{})
		if got := s.read(2*time.Minute, "b", engine.Counts{Aggregated: 1e9}); got != nil {
			t.Fatalf("without losses: %v", got)
		}
		got := s.read(2*time.Minute+time.Second, "a", c.counts)
		if len(got) != 1 {
			t.Fatalf("%s: got %v", name, got)
		}
		wantFindings(t, name, got, c.says)
		if (got[0].Severity == finding.Error) != c.isError {
			t.Errorf("%s: got %+v", name, got[0])
		}
	}
}

func TestLosingEverything(t *testing.T) {
	s := newLossStory(t)
	s.read(0, "a", engine.Counts{Bad: 3})
	if err := s.Everything(); !strings.Contains(fmt.Sprint(err), "none of the 3 records") {
		t.Errorf("with only bad records: %v", err)
	}
	s.read(time.Second, "b", engine.Counts{Late: 1})
	if err := s.Everything(); err != nil {
		t.Errorf("with a record that is only late: %v", err)
	}
}
