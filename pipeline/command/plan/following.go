package plan

import (
	"context"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stages"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/spec"
)

// This file has what only plan says about a second stage that follows the commits of its first stage. The warnings
// that a worker logs too are in package preflight.

// findFallbacks reports the first stages that a worker could not follow if it started now.
func (w *online) findFallbacks(ctx context.Context, v *version) error {
	follower := stages.NewFollower(v.Plan, v.writers, false)
	_, standings, err := w.Cluster().FollowStages(ctx, follower, w.Config.GroupOf, time.Hour, cluster.NewClock())
	if err != nil {
		return err
	}
	v.standings = standings
	for _, s := range standings {
		hasResults := w.tails[s.Topic] != nil && len(w.tails[s.Topic].Records) > 0
		fallsBack := s.Fallback != stages.NoFallback && hasResults && preflight.Disorder(s.Link) != ""
		if !fallsBack && s.HiddenTopics == 0 {
			continue
		}
		commands := advice.Commands{Flags: w.options.Flags}.ForFile(v.Spec.Name, v.Spec.Pos("").File, w.options.Group)
		problem := s.HiddenFinding(commands)
		if fallsBack {
			problem = s.FallbackFinding(w.Config.GroupOf(s.Writer), commands)
		}
		f := finding.New(problem.Code, "%s", problem.Text()).Keyed(s.Topic, s.Fallback)
		if s.Fallback == stages.Denied || s.HiddenTopics > 0 {
			f.Severity = finding.Note
			f.Message = "This applies only if the workers have the same permissions as this command. " + f.Message
		}
		source, _ := v.SourceOf(s.Topic)
		v.findings = append(v.findings, f.On(s.Topic).At(v.Spec, v.Spec.Sources[source].Path))
	}
	return nil
}

// followsAllSources reports whether the watermark comes from the commits of first stages alone.
func (v *version) followsAllSources() bool {
	hasPatterns := slices.ContainsFunc(v.Spec.Sources, func(s spec.Source) bool { return len(patterns(s)) > 0 })
	if hasPatterns || v.startupSays(finding.StageUnordered, finding.StageNotFollowed) {
		return false
	}
	return len(stages.Followed(v.Plan, v.writers)) == len(v.Exact())
}

// noticeableDelay is the least delay by grace that is worth a note.
const noticeableDelay = 10 * time.Second

// stageDelays notes the settings that make a second stage wait for longer than its first stage.
func (v *version) stageDelays() []finding.Finding {
	var found []finding.Finding
	graceDelays := false
	for _, link := range stages.Followed(v.Plan, v.writers) {
		// The watermark is at the middle of the first stage's next window, so part of the grace costs no time.
		free := time.Duration(link.Size().Advance / 2)
		graceDelays = graceDelays || v.Spec.Window.LeastGrace() >= free+noticeableDelay

		for _, p := range []spec.Pipeline{v.Spec, link.Writer.Spec} {
			if p.Idle != 0 || !link.Size().ByPartition() {
				continue
			}
			f := finding.New(finding.StageIdleOff, "Pipeline %s waits for every partition that pipeline %s reads. "+
				"Because idle is off in %s, one partition that falls silent holds back its results until that partition "+
				"gets a record. If partitions can be silent, set idle to a duration.", v.Spec.Name, link.Writer.Spec.Name, p.Name)
			found = append(found, f.At(p, "idle"))
		}
	}
	if graceDelays && v.followsAllSources() {
		f := finding.New(finding.StageGrace, "Pipeline %s follows the commits of its first stage, so it needs no grace to "+
			"wait for a slow shard or a dead worker, and its grace of %s delays every result. Unless a partition of the "+
			"first stage can get old records after it was idle, remove %s.",
			v.Spec.Name, words.Duration(v.Spec.Window.Grace), v.Spec.Advise(advice.Remove("window.grace")))
		found = append(found, f.At(v.Spec, "window.grace"))
	}
	return found
}

// restoreStageWarnings makes those notes of a second stage warnings again that a change to its first stage brings, such
// as a new shard: partition. They were downgraded because the second stage itself has not changed.
func (c *change) restoreStageWarnings() {
	var before []finding.Finding
	if c.base != nil {
		before = preflight.StageFindings(c.base.Plan, c.base.writers)
	}
	for i, f := range c.state {
		if slices.Contains(ofBothStages, f.Code) && !among(before)(f) && c.changesWriterOf(f.Topic) {
			c.state[i].Severity = finding.Warning
		}
	}
}

// changesWriterOf reports whether the deploy adds, changes or removes a pipeline that writes a topic.
func (r *review) changesWriterOf(topic string) bool {
	return slices.ContainsFunc(r.changes, func(c *change) bool {
		writes := c.next != nil && c.next.Writes(topic) || c.base != nil && c.base.Writes(topic)
		return writes && c.entry.Action != Keep
	})
}
