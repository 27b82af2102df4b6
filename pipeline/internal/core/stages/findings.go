package stages

import (
	"github.com/aggrun/aggrun/internal/advice"
	"github.com/aggrun/aggrun/internal/finding"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file tells whether a first stage is late, and explains why a second stage has to estimate its watermark.

const week = int64(7 * 24 * 3600e9)

// Overdue reports whether the slowest shard should have committed another window by a clock time.
func (s Standing) Overdue(now int64) bool {
	if s.Slowest == nil {
		return false
	}
	if s.Slowest.CommittedThrough == stream.None {
		return s.HoldsResults() || s.Slowest.Wait == NotStarted
	}
	due := s.nextEnd() + s.Size().Grace + max(s.Size().Idle, planner.Open(s.Reader).Idle)
	if !s.HoldsResults() {
		due += s.Slowest.delay // If no shard is further, its records are simply always this late.
	}
	return now > due
}

// HoldsResults reports whether the slowest shard may keep the second stage from closing windows that have results.
func (s Standing) HoldsResults() bool {
	return s.Slowest != nil && (s.Slowest.CommittedThrough < s.Furthest || s.Slowest.Wait == OtherWindows)
}

// FarApart reports whether the slowest shard is more than a week behind another. It may then advance steadily and still
// never catch up, as with a producer whose clock was never set.
func (s Standing) FarApart() bool {
	return s.Slowest != nil && s.Slowest.CommittedThrough != stream.None && s.nextEnd()+week < s.Furthest
}

// nextEnd returns the end of the slowest shard's next window.
func (s Standing) nextEnd() int64 {
	_, end := s.Size().WindowAfter(s.Slowest.CommittedThrough)
	return end
}

// FallbackFinding says why the first stage, which has a consumer group, is not followed.
func (s Standing) FallbackFinding(group string, commands advice.Commands) finding.Finding {
	problem := func(cause string) finding.Finding {
		return finding.Problem(finding.StageNotFollowed,
			"Topic %s is the sink of pipeline %s, but %s. The watermark is therefore estimated from the records, and "+
				"results of a shard that falls behind can be dropped as late.", s.Topic, s.Writer.Spec.Name, cause).On(s.Topic)
	}
	switch s.Fallback {
	case Denied:
		return problem("access to its consumer group " + group + " or to its source topics is denied").
			Do("Allow Describe on that group and on those topics.").Run(commands.ACLs())
	case NoSources:
		return problem("none of the topics that it would read for this sink exists or is visible").
			Do("Check the source topics of that pipeline, and allow Describe on them.")
	}
	return problem("its consumer group " + group + " has no committed offsets for this sink").
		Do("Start that pipeline, with the same --group as this one.")
}
