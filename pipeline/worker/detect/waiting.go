package detect

import (
	"strconv"
	"time"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// This file words the problem of a pipeline whose default wait has given way to a limit.

// ShortenedWait describes how a limit has shortened the wait of a window size.
func ShortenedWait(size *planner.Plan, s engine.Shortening, commands advice.Commands) finding.Finding {
	var cause, cure string
	switch s.Limit {
	case engine.ByRetention:
		cause = "the topic's retention is too short to read them again after a restart"
		milliseconds := time.Duration(size.WaitRetention()).Milliseconds()
		setting := cluster.RetentionMS + "=" + strconv.FormatInt(milliseconds, 10)
		cure = "Run `" + commands.AlterTopic(s.Topic, setting) + "` and restart the worker"
	case engine.ByReplay:
		cause = "a restart would otherwise have to read more than half of max_replay (" + words.Number(size.Spec.MaxReplay) + ") records again"
		cure = "Raise max_replay"
	default:
		cause = "the worker is short of memory"
		cure = "Give the worker more memory"
	}
	wait := words.Duration(time.Duration(s.Wait).Truncate(time.Second))
	return finding.Problem(finding.WaitShortened, "Windows of topic %s wait less than the default, because %s. They may close "+
		"as early as %s after their end, so a delayed record may be late.", s.Topic, cause, wait).
		On(s.Topic).With("topic", s.Topic, "wait", wait).
		Do("%s. If your producers need no longer wait, set window.grace and idle instead.", cure)
}
