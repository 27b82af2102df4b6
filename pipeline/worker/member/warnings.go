package member

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file reports a problem when a long window is written with a warning from a start.
//
// The start has logged that warning, but a month may be written weeks later, when somebody is about to use its result.
// Shorter windows are written soon after their start, and warnings from records are problems when the records are read.

// longWindow is the length from which on a window is reported.
const longWindow = 24 * time.Hour

// warnedEpisode has the long windows of one sink that were written with warnings since its problem appeared.
type warnedEpisode struct {
	warnings stream.Warnings // those from starts
	windows  engine.Gap      // from the start of the first window to the end of the last
	several  bool            // there is more than one window
	last     time.Time       // when the last one was written
}

func (e *warnedEpisode) add(r *stream.Result) {
	window := engine.Gap{From: r.Start, To: r.End}
	if e.warnings == 0 {
		e.windows = window
	}
	e.several = e.several || window != e.windows
	e.windows.From = min(e.windows.From, window.From)
	e.windows.To = max(e.windows.To, window.To)
	e.warnings |= r.Warnings & stream.FromStarts
}

// reportWarnedResults is called with the results of a commit that has succeeded. A commit has one window size.
func (p *Pipeline) reportWarnedResults(results []stream.Result) {
	first := 0
	for first < len(results) && !results[first].Warnings.Has(stream.FromStarts) {
		first++
	}
	if first == len(results) || p.Backfill != nil { // A backfill names its warnings when it ends.
		return
	}
	window := p.Plan.SizeOf(results[first].Sink).Spec.Window
	now := time.Now()
	maps.DeleteFunc(p.warnedEpisodes, func(_ string, e *warnedEpisode) bool { return now.Sub(e.last) >= problems.Linger })

	sinks := map[string]bool{}
	for i := first; i < len(results); i++ {
		r := &results[i]
		if !r.Warnings.Has(stream.FromStarts) || !isLong(&window, r) {
			continue
		}
		if p.warnedEpisodes[r.Sink] == nil {
			p.warnedEpisodes[r.Sink] = &warnedEpisode{}
		}
		p.warnedEpisodes[r.Sink].add(r)
		p.warnedEpisodes[r.Sink].last = now
		sinks[r.Sink] = true
	}
	var found []finding.Finding
	for _, sink := range slices.Sorted(maps.Keys(sinks)) {
		found = append(found, p.describeWarned(sink, &window, p.warnedEpisodes[sink]))
	}
	p.Problems.Observe(found...)
}

// isLong reports whether the window of a result is a day or more. A day of the calendar is, even if it has 23 hours.
func isLong(window *spec.Window, r *stream.Result) bool {
	if window.Kind() == spec.KindClock {
		return window.Size >= longWindow
	}
	return time.Duration(r.End-r.Start) >= longWindow
}

func (p *Pipeline) describeWarned(sink string, window *spec.Window, e *warnedEpisode) finding.Finding {
	name := window.Length() + " window"
	switch window.Kind() {
	case spec.KindSessions:
		name = "session"
	case spec.KindSpans:
		name = "span"
	}
	subject := "The " + name
	if e.several {
		subject = "Some " + name + "s"
	}
	var causes []string
	for warning := range e.warnings.Each() {
		causes = append(causes, warning.Cause())
	}
	codes := e.warnings.Codes()
	from := cluster.Moment(e.windows.From)
	to := cluster.Moment(e.windows.To)
	f := finding.Problem(finding.ResultsWithWarnings, "%s from %s to %s %s written to %s with the %s %s, because %s.",
		subject, localMoment(window, e.windows.From), localMoment(window, e.windows.To), wasOrWere(e.several), sink,
		words.Noun(len(codes), "warning"), strings.Join(codes, ", "), strings.Join(causes, ", and because ")).
		On(sink).With("sink", sink, "from", from, "to", to, "warnings", e.warnings.String())

	const check = "Check these results before you rely on them. "
	if e.warnings == stream.InputBeginsLater && p.Plan.FollowsAcross { // This stage alone would get the same results.
		return f.Do("%s", check+"To give the counters and gauges their previous samples, backfill both stages in one command "+
			"with --overwrite. Begin one window or two hours earlier, whichever is longer, and give that time to --complete-from "+
			"too if the source is complete from then on.")
	}
	if e.warnings.Shown() == stream.StartEstimated {
		return f.Do(check+"If you know that the source has all their records from %s on, "+
			"run the backfill command to write them again without the warning.", from).
			Run(p.Commands.Backfill(from, to, "--overwrite", "--complete-from", from))
	}
	if e.warnings.Has(stream.InputStraddles) { // A backfill would only give the same results again.
		return f.Do("%s", check+"Choose the first stage's windows so that each lies within one window of this pipeline.")
	}
	if e.warnings.Has(stream.StageRewritten) {
		return f.Do("%s", check+"Run the backfill command to recompute them from the first stage's new results.").
			Run(p.Commands.Backfill(from, to, "--overwrite"))
	}
	action := check + "If the source still has all their records, run the backfill command to recompute them."
	if e.warnings.Shown().Has(stream.StartEstimated) {
		// Records may be known to be missing, so the command does not vouch for the source.
		action += " To clear start-estimated too, add --complete-from with the time from which the source is complete."
	}
	return f.Do("%s", action).Run(p.Commands.Backfill(from, to, "--overwrite"))
}

// localMoment writes an event time in the time zone of a window, where its days and months begin at midnight.
func localMoment(window *spec.Window, eventTime int64) string {
	if window.Timezone == nil {
		return cluster.Moment(eventTime)
	}
	return time.Unix(0, eventTime).In(window.Timezone).Format(time.RFC3339Nano)
}

func wasOrWere(several bool) string {
	if several {
		return "were"
	}
	return "was"
}
