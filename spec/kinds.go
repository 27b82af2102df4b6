package spec

import (
	"slices"
	"strings"
	"time"
)

// This file has what differs between the kinds of windows in a spec.

// WindowKind says what determines the boundaries of windows. See [Window.Kind].
type WindowKind string

// The kinds of windows. Each value is the name of the field of window that selects the kind.
const (
	// KindClock stands for tumbling and hopping windows, which follow the clock or the calendar.
	KindClock WindowKind = "size"
	// KindSessions stands for session windows, which end at a pause in the records of their group.
	KindSessions WindowKind = "session"
	// KindSpans stands for windows that the records of another topic declare.
	KindSpans WindowKind = "from"
)

// Kind returns [KindSpans] if w.Spans is set, [KindSessions] if w.Session is set, and otherwise [KindClock].
func (w Window) Kind() WindowKind {
	switch {
	case w.Spans != nil:
		return KindSpans
	case w.Session > 0:
		return KindSessions
	}
	return KindClock
}

// Longest estimates how much event time the records of one open window can cover, without the grace period. That is
// Size for windows by the clock, 2*Max + Session for sessions, and Spans.Wait for spans. aggrun uses it to estimate
// replay, memory and retention.
func (w Window) Longest() time.Duration {
	switch {
	case w.Spans != nil:
		return w.Spans.Wait
	case w.Session > 0:
		return 2*w.Max + w.Session
	}
	return w.Size
}

// unsuited are the fields of a pipeline that do not go with some kinds of windows, with the reason for each.
var unsuited = []struct {
	path string
	why  map[WindowKind]string
}{
	{"window.size", map[WindowKind]string{
		KindSessions: "a session lasts as long as its records keep arriving, up to window.max",
		KindSpans:    "the records of that topic define the length of each window",
	}},
	{"window.advance", map[WindowKind]string{
		KindSessions: "the sessions of a group do not overlap",
		KindSpans: "the records of that topic define where windows begin (to let them overlap, write " +
			"`overlap: true` in the window)",
	}},
	{"window.offset", map[WindowKind]string{
		KindSessions: "a session begins with its first record",
		KindSpans:    "the records of that topic define where windows begin",
	}},
	{"window.timezone", map[WindowKind]string{
		KindSessions: "a session begins with its first record, not at midnight",
		KindSpans:    "the records of that topic define where windows begin",
	}},
	{"window.empty", map[WindowKind]string{KindSessions: "a session always has at least one record"}},
	{"window.max", map[WindowKind]string{
		KindClock: "it only limits the length of sessions",
		KindSpans: "it only limits the length of sessions (window.wait limits the length of these windows)",
	}},
	{"rollups", map[WindowKind]string{
		KindSessions: "sessions cannot be combined into longer windows",
		KindSpans:    "windows declared by a topic cannot be combined into longer windows",
	}},
	{"max_gap", map[WindowKind]string{KindSessions: "window.session already sets the gap that ends a session"}},
	{"top", map[WindowKind]string{KindSessions: "each group has its own sessions, so a window has only one result to rank"}},
	{"updates", map[WindowKind]string{
		KindSessions: "an open session has no end time yet, so its updates would not replace each other",
		KindSpans:    "records are held until their window is declared, which may be after the window has ended",
	}},
	{"window.session", map[WindowKind]string{KindSpans: "a window ends either where that topic declares or after a " +
		"gap in the records, not both"}},
	{"window.start", onlySpans},
	{"window.end", onlySpans},
	{"window.keep", onlySpans},
	{"window.scale", onlySpans},
	{"window.wait", onlySpans},
	{"window.overlap", onlySpans},
}

var onlySpans = map[WindowKind]string{KindClock: "it applies only to window.from",
	KindSessions: "it applies only to window.from"}

// refuseUnsuited reports the fields that do not go with the kind of a pipeline's window.
func (d decoder) refuseUnsuited(kind WindowKind) {
	if kind == KindClock && !lookup(d.v, "window", string(kind)).Exists() { // the kind is not known, which is reported
		return
	}
	for _, field := range unsuited {
		v, at := lookup(d.v, strings.Split(field.path, ".")...), d.path+"."+field.path
		if on, err := v.Bool(); field.why[kind] == "" || !v.Exists() || err == nil && !on {
			continue
		}
		d.r.add(d.at.at[at], at, "cannot be used with window.%s, because %s. Remove this setting", kind, field.why[kind])
	}
}

// withBounds puts window_start and window_end before the aggregates of session windows, because the bounds of a session
// follow from its records and cannot be known otherwise. An aggregate with one of these names replaces the default.
func withBounds(kind WindowKind, aggregates []Named) []Named {
	if kind != KindSessions {
		return aggregates
	}
	var bounds []Named
	for _, name := range []string{"window_start", "window_end"} {
		if !slices.ContainsFunc(aggregates, func(a Named) bool { return a.Name == name }) {
			bounds = append(bounds, Named{name, name + "()"})
		}
	}
	return append(bounds, aggregates...)
}
