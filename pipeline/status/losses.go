package status

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// LossPhrase completes a sentence whose subject is one or more lost records, as in "3 records could not be read".
func LossPhrase(why engine.Reason) string {
	switch why {
	case engine.Late:
		return "arrived after the window had closed"
	case engine.Idle:
		return "arrived after aggrun had stopped waiting for an idle partition"
	case engine.Revisable:
		return "arrived after the window was first written"
	case engine.Unrevisable:
		return "arrived late for a window that cannot be revised"
	case engine.Future:
		return "had an event time too far in the future"
	case engine.Grouping:
		return "exceeded a limit on groups"
	}
	return "could not be read"
}

// LossPhraseIn is like LossPhrase, and also suits the kind of window that a pipeline has.
func LossPhraseIn(why engine.Reason, s *spec.Pipeline) string {
	if why == engine.Late && s.Window.Kind() == spec.KindSessions { // The session of such a record may still be open.
		return "arrived too far out of order to join a session"
	}
	return LossPhrase(why)
}

// Explain says why records are missing from the results, in a phrase that begins with "records". advice says in full
// sentences what would most likely help.
func Explain(why engine.Reason, l *engine.Loss, s *spec.Pipeline) (what, advice string) {
	switch why {
	case engine.Late:
		advice = lateAdvice(l, s)
	case engine.Idle:
		advice = idleAdvice(l, s)
	case engine.Revisable:
		advice = "No action is needed. The revised results go to the updates topic, while the sink keeps the first ones."
	case engine.Unrevisable:
		advice = "The windows " + windowsOf(l) + " are not revised, because " + ExplainOutdated()
	case engine.Future:
		advice = futureAdvice(s)
	case engine.Grouping:
		advice = "Check group_by for a field with very many or very long values, such as a request id."
	default:
		advice = "Check that the format and the fields of the source in the spec fit these records."
	}
	return "records " + LossPhraseIn(why, s), advice
}

// ExplainOutdated continues a sentence after "because". It says why some recent windows must not be revised, and what
// to do instead.
func ExplainOutdated() string {
	return "they were written before a change of the topics, rows, groups, window size or sink.time, " +
		"before an edit of a lookup table that has no since column, " +
		"or before the pipeline skipped windows or resumed from its sink. " +
		"If the source still has all their records, a backfill can recompute them from the current spec and its current topics."
}

// windowsOf names the span of the windows that lack the late records of a loss.
func windowsOf(l *engine.Loss) string {
	windows := l.Windows
	return "from " + moment(windows.From) + " to " + moment(windows.To)
}

// lateAdvice says what would have saved records that are late although their partition was not idle.
func lateAdvice(l *engine.Loss, s *spec.Pipeline) string {
	const raiseLimit = "A limit has closed windows before the default wait was over, so raise the one that the problem " +
		"wait-shortened names."
	switch l.RowsClosedEarly {
	case 0:
		return disorderAdvice(l, s)
	case l.Rows:
		return raiseLimit
	}
	return raiseLimit + " " + disorderAdvice(l, s)
}

// disorderAdvice names the settings with which records would have been in time that are behind the others
// of their partition, unless they are so late that their times are more likely to be wrong.
func disorderAdvice(l *engine.Loss, s *spec.Pipeline) string {
	grace := s.Window.Grace + time.Duration(l.Grace())
	clocks := advice.CheckClocks(grace)
	if l.Grace() == 0 { // No time zone explains this.
		clocks = "The records are days older than the open windows, so check the producer's clock."
	}
	cause := ""
	silence, _ := l.Silence()
	if silence > 0 && silence != engine.EmptySilence {
		cause = "The partition went quiet, and then received records that are older than the ones it already had. " +
			"If they are duplicates from a replicator, no action is needed. "
	}
	cautions := strings.TrimSpace(cause + clocks)
	if s.Updates.Revise > 0 { // A backfill would count duplicates and wrongly dated records, so the cautions stay.
		return strings.TrimSpace(cautions + " The windows " + windowsOf(l) + " are not revised, because they ended more than " +
			"updates.revise ago. To count these records, backfill their windows.")
	}
	// The user has chosen the present grace period, so only the delay beyond it can rule out a longer one.
	isFarBeyondGrace := l.Grace() == 0 || advice.CheckClocks(time.Duration(l.Grace())) != ""
	if isFarBeyondGrace {
		return cautions
	}
	if grace > time.Second {
		grace = (grace + time.Second - 1).Truncate(time.Second)
	}
	settings := AdviseGrace(s, grace)
	idleIsTooShort := s.Idle > 0 && time.Duration(silence) >= s.Idle
	if cause != "" && idleIsTooShort {
		settings += ", and " + longerIdle(l, s)
	}
	accepted := "90% of the records"
	if l.Rows < 10 {
		accepted = "records"
	}
	return strings.TrimSpace(fmt.Sprintf("%s To accept %s that are this late, %s. A longer grace period delays every result.",
		cautions, accepted, settings))
}

// AdviseGrace returns the change that gives a pipeline the grace period it needs, as in "write `grace: 5m` in the window".
// It never proposes less than the default of any window size. If the default is enough, it prefers that to the same
// value in the spec, which would not give way to limits.
func AdviseGrace(p *spec.Pipeline, needed time.Duration) string {
	if needed <= p.Window.DefaultGrace() && !p.Window.HasDefaultGrace() {
		return "remove " + p.Advise(advice.Remove("window.grace")).String()
	}
	for _, size := range p.Sizes() {
		needed = max(needed, size.Window.DefaultGrace())
	}
	return "write " + p.Advise(advice.Set("window.grace", words.Duration(needed))).String()
}

// ClockAdvice says what to do about a producer whose clock is ahead.
func ClockAdvice(s *spec.Pipeline) string {
	return fmt.Sprintf("Check the producer's clock and time zone, because the records' times are more than %s ahead.", words.Duration(s.MaxFuture))
}

// futureAdvice also covers an hour in ten digits, which cannot be told from seconds of the 2030s.
func futureAdvice(s *spec.Pipeline) string {
	usual := ClockAdvice(s)
	if i := slices.IndexFunc(s.Sources, func(s spec.Source) bool { return s.Time != nil && s.Time.Unit == spec.Seconds }); i >= 0 {
		field := s.Sources[i].Time.Field
		return fmt.Sprintf("%s If the field %s holds a date and hour such as 2026122418, write %s instead.",
			usual, field, s.Advise(stream.TimeFrom(s.Sources[i].Path, field+" * 100")...))
	}
	return usual
}
