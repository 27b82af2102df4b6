package status

import (
	"fmt"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/advice"
	"github.com/aggrun/aggrun/internal/words"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// Explain says in words why records are in no result, and what would help.
func Explain(why engine.Reason, l *engine.Loss, s *spec.Pipeline) (what, advice string) {
	switch why {
	case engine.Late:
		return "records are late: their windows were written before they came", lateAdvice(l, s)
	case engine.Idle:
		return "records are late: windows were written without them while their partition was idle", idleAdvice(l, s)
	case engine.Revisable:
		return "records are late: their windows will be revised in the updates topic", "the sink keeps its first results; if one of these windows cannot be revised, another warning will say why"
	case engine.Unrevisable:
		return "records are late, and their windows are not revised", "their windows, " + windowsOf(l) + ", stay as they are, because " + ExplainOutdated()
	case engine.Future:
		return "records are refused: their event time is ahead of the clock by more than max_future", futureAdvice(s)
	case engine.Grouping:
		return "records are refused: there is no room for their group", fmt.Sprintf("raise max_groups (%d), or group by fewer values", s.MaxGroups)
	}
	return "records cannot be read", "on_error says what becomes of such records"
}

// ExplainOutdated says why some recent windows must not be revised, and what to do instead.
func ExplainOutdated() string {
	return "they were written before the topics, the rows, the groups or the window size changed, or before the pipeline skipped windows or resumed from its sink; " +
		"if the source still has all their records, aggrun backfill --overwrite computes them with the present spec, without the records of any topic that has left"
}

// windowsOf names the span of the windows that lack the late records of a loss.
func windowsOf(l *engine.Loss) string {
	windows := engine.WindowsOf(l)
	return "from " + moment(windows.From) + " to " + moment(windows.To)
}

// lateAdvice names the settings with which records would have been in time that are behind the others
// of their partition.
func lateAdvice(l *engine.Loss, s *spec.Pipeline) string {
	if s.Updates.Revise > 0 {
		return "their windows, " + windowsOf(l) + ", are not revised, because they ended more than updates.revise ago: raise that, or run aggrun backfill --overwrite"
	}
	if l.Grace() == 0 {
		return "they are days older than the windows that are open: read them by another pipeline with a sink of its own"
	}
	grace := s.Window.Grace + time.Duration(l.Grace())
	if grace > time.Second {
		grace = (grace + time.Second - 1).Truncate(time.Second)
	}
	edits, flags, cause := []advice.Edit{advice.Set("window.grace", words.Duration(grace))}, "", ""
	if silence, _ := l.Silence(); silence > 0 {
		var idle advice.Edit
		_, idle, flags = idleCause(l)
		edits = append(edits, idle)
		cause = "they came after a pause, and are older than records before it. If a replicator has repeated them, change nothing. Otherwise, "
	}
	settings := s.Advise(edits...).String() + flags
	if l.Rows < 10 {
		return fmt.Sprintf("%swith %s, they would have been in time", cause, settings)
	}
	return fmt.Sprintf("%swith %s, 9 of 10 late records would have been in time", cause, settings)
}

// futureAdvice also covers an hour in ten digits, which cannot be told from seconds of the 2030s.
func futureAdvice(s *spec.Pipeline) string {
	const otherwise = "set the clocks of their producers, or raise max_future"
	if i := slices.IndexFunc(s.Sources, func(s spec.Source) bool { return s.Time != nil && s.Time.Unit == spec.Seconds }); i >= 0 {
		field := s.Sources[i].Time.Field
		return fmt.Sprintf("if %s is a date and hour such as 2026122418, write %s; otherwise %s", field, s.Advise(stream.TimeFrom(s.Sources[i].Path, field+" * 100")...), otherwise)
	}
	return otherwise
}
