package member

import (
	"context"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stages"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/startup/openwindows"
)

// This file reports a second stage that has been waiting for its first stage for long, that cannot follow it, or that
// has skipped windows or ignored results because of it.

// stageStuckAfter is how long a first stage may be overdue, or its commits unavailable, before that is a problem.
const stageStuckAfter = time.Minute

// stageWaits remembers since when a second stage has been waiting.
type stageWaits struct {
	byTopic      map[string]stageWait
	failingSince time.Time // zero if the last look has succeeded
}

// stageWait says when the first stage of a topic was last on time or catching up, and how far it had come.
type stageWait struct {
	since   time.Time
	reached int64
}

// reportStandings updates the board after a look. The caller has the turn of m.stages.
func (m *Membership) reportStandings(ctx context.Context, standings []stages.Standing) {
	waits := map[string]stageWait{}
	var stuck []stages.Standing
	var estimated []finding.Finding
	for _, s := range standings {
		overdue := s.Overdue(m.clock.Now())
		wait, known := m.stages.waits.byTopic[s.Topic]
		catchesUp := s.Reached > wait.reached && !s.FarApart()
		if !known || !overdue || catchesUp {
			wait = stageWait{since: time.Now(), reached: s.Reached}
		}
		waits[s.Topic] = wait

		if s.HiddenTopics > 0 {
			estimated = append(estimated, s.HiddenFinding(m.Commands))
		}
		switch {
		case s.Fallback != stages.NoFallback && !s.Size().ByPartition() && len(m.Topics.Names()) == 1:
			// A single shard writes its results in order, so the estimate loses nothing.
			f := s.FallbackFinding(m.GroupOf(s.Writer), m.Commands)
			f.Severity = finding.Note
			m.Problems.Mention(f)
		case s.Fallback != stages.NoFallback:
			estimated = append(estimated, s.FallbackFinding(m.GroupOf(s.Writer), m.Commands))
		case m.UntilEnd && overdue && s.HoldsResults():
			m.Problems.Mention(waitFinding(s, true))
		case time.Since(wait.since) > stageStuckAfter:
			stuck = append(stuck, s)
		}
	}
	m.stages.waits = stageWaits{byTopic: waits}
	m.Problems.Set(finding.StageBehind, m.stuckFindings(ctx, stuck)...)
	m.Problems.Set(finding.StageNotFollowed, estimated...)
}

// stuckFindings says why first stages are overdue. Their commits do not show whether a worker is running them, so each
// of their groups is asked once.
func (m *Membership) stuckFindings(ctx context.Context, stuck []stages.Standing) (found []finding.Finding) {
	isEmpty := map[string]bool{}
	for _, s := range stuck {
		group := m.GroupOf(s.Writer)
		if _, asked := isEmpty[group]; !asked {
			hasMembers, err := m.Cluster.HasMembers(ctx, group)
			isEmpty[group] = err == nil && !hasMembers
		}
		if isEmpty[group] {
			found = append(found, notRunningFinding(s, group))
		} else {
			found = append(found, waitFinding(s, false))
		}
	}
	return found
}

func notRunningFinding(s stages.Standing, group string) finding.Finding {
	shard := s.Slowest
	return finding.Problem(finding.StageBehind,
		"Results are waiting for the first stage, pipeline %s, which no worker is running: consumer group %s has no "+
			"members. Its slowest shard (%s) %s.%s",
		s.Writer.Spec.Name, group, shard.Name, waitTexts[shard.Wait].why, writtenUpTo(shard.CommittedThrough)).On(s.Topic).
		Do("Start the first stage with the same --group. If it has stopped with an error, fix that first.")
}

// writtenUpTo returns a further sentence about the committed-through time of a first stage, or "" if it has none.
func writtenUpTo(committedThrough int64) string {
	if committedThrough == stream.None {
		return ""
	}
	return " It has written the windows up to " + time.Unix(0, committedThrough).UTC().Format(time.DateTime) + " UTC."
}

// reportFailedLook raises a problem if looks have been failing for long. The caller has the turn of m.stages.
func (m *Membership) reportFailedLook(err error) {
	waits := &m.stages.waits
	if waits.failingSince.IsZero() {
		waits.failingSince = time.Now()
	}
	if time.Since(waits.failingSince) > stageStuckAfter {
		m.Problems.Set(finding.StageBehind, finding.Problem(finding.StageBehind,
			"Results are delayed, because the offsets of the first stage cannot be fetched: %s", words.Stop(err.Error())).
			Do("Check that the brokers are healthy and reachable from this worker.").With("error", err))
	}
}

func (m *Membership) reportUnreadBacklog(err error) {
	m.Problems.Mention(finding.Problem(finding.StageBehind,
		"Could not read ahead in the results of the first stage: %s All windows of the backlog stay open until it has "+
			"been read, which takes more memory.", words.Stop(err.Error())).With("error", err))
}

// reportRepeats warns of the results in a backlog that go back to earlier windows, which are counted by topic.
func (m *Membership) reportRepeats(repeats map[string]int64) {
	for topic, n := range repeats {
		if n > 0 {
			m.Problems.Observe(finding.Problem(finding.StageRewritten,
				"Topic %s has %s for windows that the first stage had already passed, from a backfill or from a new "+
					"start. Each of these is either dropped as late or counted in addition to the result that it replaces.",
				topic, words.Plural(n, "result")).On(topic).
				Do("After a backfill, backfill this pipeline over the same range with --overwrite. After a new start, " +
					"let the first stage write to an empty sink."))
		}
	}
}

// ReportStageNews logs the windows that a second stage has skipped, and raises a problem for the results that it has ignored.
func (p *Pipeline) ReportStageNews(news engine.StageNews) {
	for _, skip := range news.Skips {
		p.Problems.Mention(openwindows.StageSkip(skip.Topic, skip.Begins, skip.Sink, skip.Through))
	}
	for topic := range news.Ignored {
		p.Problems.Observe(finding.Problem(finding.StageRewritten,
			"The first stage has replaced or withdrawn results in topic %s, through a backfill or a new start. This "+
				"pipeline keeps the numbers that it had counted, and its open windows among them carry the warning "+
				"stage-rewritten.", topic).On(topic).
			Do("Once these windows are written, backfill this pipeline over the same range with --overwrite."))
	}
}

// waitTexts has, for each reason to wait for a shard, the end of a sentence about that shard and a remedy.
var waitTexts = map[stages.Wait]struct{ why, remedy string }{
	stages.NotSilent: {
		"does not count as idle",
		"Check the timestamps of its source records. If the source is silent, give this pipeline a shorter idle.",
	},
	stages.OpenWindow: {
		"still has an open window",
		"Check that the first stage is running, that its idle is not off, and that its producers' clocks are right.",
	},
	stages.EarlierStage: {
		"is itself waiting for an earlier stage",
		"Look at the problems of that pipeline, which name the stage that it waits for.",
	},
	stages.Unread: {
		"has not read its source to the end",
		"Check that the first stage is running, and look at its consumer lag and at its producers' clocks.",
	},
	stages.NotStarted: {
		"has a source partition without a committed offset",
		"Check that the first stage is running with the same --group, and that it can read all its source topics.",
	},
	stages.OtherWindows: {
		"was last committed with window settings that differ from this worker's spec",
		"Deploy the same spec to the workers of both stages.",
	},
	stages.PartlyHidden: {
		"reads topics that this worker is not permitted to describe",
		"Allow Describe on all topics that the sources of the first stage match.",
	},
}

// waitFinding names the shard that the second stage waits for. bounded is set under --until-end.
func waitFinding(s stages.Standing, bounded bool) finding.Finding {
	shard := s.Slowest
	text := waitTexts[shard.Wait]
	if bounded && shard.Wait == stages.OpenWindow {
		text.remedy = "A later run of both stages continues from there. If the source is complete, add --close-open."
	}
	return finding.Problem(finding.StageBehind,
		"Results are waiting for the first stage, pipeline %s, whose slowest shard (%s) %s.%s",
		s.Writer.Spec.Name, shard.Name, text.why, writtenUpTo(shard.CommittedThrough)).On(s.Topic).Do("%s", text.remedy)
}
