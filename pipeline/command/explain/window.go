package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file finds the one window that --at means. Windows on the clock follow from the spec, whereas sessions and spans
// are known only from their results. All times are in ns since the epoch.

// window has the bounds of a result. The end is excluded, except in a session, which ends at its last record.
type window struct{ start, end int64 }

func windowOf(r *stream.Result) window { return window{r.Start, r.End} }

// mostListed limits the windows and the fields that messages list.
const mostListed = 20

// holds reports whether an event time lies in a window.
func (e *explainer) holds(w window, t int64) bool {
	return w.start <= t && t < w.end || e.kind == spec.KindSessions && t == w.end
}

// fitsAt reports whether a window fits --at and --window.
func (e *explainer) fitsAt(w window) bool {
	if e.kind == spec.KindClock {
		return w == e.window
	}
	hasLength := e.Length == 0 || int64(e.Length) == w.end-w.start
	// Where a span ends as the next one begins, a time just before that boundary has to mean the first.
	mayBeStart := e.kind == spec.KindSessions || e.plan.Spans.Overlap
	return hasLength && (e.holds(w, e.At.UnixNano()) || mayBeStart && e.startsAt(w))
}

// startsAt reports whether --at is the start of a window, within the precision that results have.
func (e *explainer) startsAt(w window) bool {
	return e.At.Sub(time.Unix(0, w.start)).Abs() < time.Microsecond
}

// clockWindows returns the tumbling, hopping or calendar windows that hold --at.
func (e *explainer) clockWindows() (all []window) {
	pane := e.plan.Pane(e.At.UnixNano())
	for end := e.plan.FirstEnd(pane); end <= e.plan.LastEnd(pane); end = e.plan.FirstEnd(end) {
		all = append(all, window{e.plan.StartOf(end), end})
	}
	return all
}

// choose sets e.window to the only candidate, or else to the only one that starts at --at. There must be a candidate.
func (e *explainer) choose(candidates []window) error {
	slices.SortFunc(candidates, func(a, b window) int { return cmp.Or(cmp.Compare(a.start, b.start), cmp.Compare(a.end, b.end)) })
	candidates = slices.Compact(candidates)
	advice := "Set --at to the start of one"
	if slices.ContainsFunc(candidates, e.startsAt) {
		candidates = slices.DeleteFunc(candidates, func(w window) bool { return !e.startsAt(w) })
		advice = "Choose one by its group with --for, or by its length with --window"
	}
	if len(candidates) == 1 {
		e.window = candidates[0]
		return nil
	}
	var list strings.Builder
	for _, w := range candidates[:min(len(candidates), mostListed)] {
		fmt.Fprintf(&list, "\n  %s (%v)", e.describe(w), time.Duration(w.end-w.start))
	}
	if more := len(candidates) - mostListed; more > 0 {
		fmt.Fprintf(&list, "\n  and %d more", more)
	}
	return fmt.Errorf("--at fits %d windows. %s:%s", len(candidates), advice, &list)
}

// local returns a time in the zone of the windows.
func (e *explainer) local(t int64) time.Time {
	return time.Unix(0, t).In(cmp.Or(e.plan.Spec.Window.Timezone, time.UTC))
}

func (e *explainer) describe(w window) string {
	return e.local(w.start).Format(time.RFC3339Nano) + " to " + e.local(w.end).Format(time.RFC3339Nano)
}

// owner identifies the sessions of one group, or the spans that take the same rows.
type owner struct{ sink, key string }

// ownerOf takes the group of a result or of a row.
func (e *explainer) ownerOf(sink string, group []stream.GroupValue) owner {
	if e.kind == spec.KindSpans {
		var matched []stream.GroupValue
		for _, part := range e.plan.Spans.Matched {
			matched = append(matched, group[part])
		}
		group = matched
	}
	return owner{sink, string(stream.GroupKey(group))}
}

// selects reports whether a row belongs to the chosen window and to a selected group. Another group may have rows during
// a session or a span, but they are not in it.
func (e *explainer) selects(sink string, group []stream.GroupValue, eventTime int64) bool {
	if !e.holds(e.window, eventTime) || !e.selector.hasSink(sink) || !e.selector.hasRow(group) {
		return false
	}
	return e.kind == spec.KindClock || e.owners[e.ownerOf(sink, group)]
}
