package stages

import (
	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file tells whether a first stage is late, and explains why a second stage cannot follow all its commits.

const week = int64(7 * 24 * 3600e9)

// Overdue reports whether the slowest shard should have committed another window by a clock time. With windows of a
// minute, a grace of 5 s and an idle of 10 s, a shard that is committed through 12:03 is overdue from 12:04:15 on. One
// that has closed no window yet is overdue if another shard has, or if it has not even started.
func (s Standing) Overdue(now int64) bool {
	if s.Slowest == nil {
		return false
	}
	if s.Slowest.CommittedThrough == stream.None {
		return s.HoldsResults() || s.Slowest.Wait == NotStarted
	}
	due := stream.Plus(s.nextEnd(), s.Size().Grace, max(s.Size().Idle, s.Reader.LeastIdle))
	if !s.HoldsResults() {
		due = stream.Plus(due, s.Slowest.delay) // If no shard is further, its records are simply always this late.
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

// HiddenFinding says that some source topics of the first stage cannot be seen.
func (s Standing) HiddenFinding(commands advice.Commands) finding.Finding {
	return finding.Problem(finding.StageNotFollowed,
		"Topic %s is the sink of pipeline %s, which reads %s that this worker is not permitted to describe. Their "+
			"results are not waited for and can be dropped as late, so the windows of this pipeline carry the warning "+
			"stage-not-followed.", s.Topic, s.Writer.Spec.Name, words.Plural(s.HiddenTopics, "topic")).On(s.Topic).
		Do("Allow Describe on all topics that the sources of pipeline %s match.", s.Writer.Spec.Name).Run(commands.ACLs())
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
