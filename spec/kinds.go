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
		KindSessions: "a session lasts as long as its records keep coming, and window.max bounds it",
		KindSpans:    "the topic's records say how long each window is",
	}},
	{"window.advance", map[WindowKind]string{
		KindSessions: "the sessions of a group do not overlap",
		KindSpans:    "the topic's records say where windows begin; if these overlap, write overlap: true",
	}},
	{"window.offset", map[WindowKind]string{
		KindSessions: "a session begins with its first record",
		KindSpans:    "the topic's records say where windows begin",
	}},
	{"window.timezone", map[WindowKind]string{
		KindSessions: "a session begins with its first record, not at midnight",
		KindSpans:    "the topic's records say where windows begin",
	}},
	{"window.empty", map[WindowKind]string{KindSessions: "there is no session without records"}},
	{"window.max", map[WindowKind]string{
		KindClock: "it bounds the length of sessions",
		KindSpans: "it bounds the length of sessions, and window.wait that of spans",
	}},
	{"rollups", map[WindowKind]string{
		KindSessions: "sessions do not add up to longer windows",
		KindSpans:    "spans do not add up to longer windows",
	}},
	{"max_gap", map[WindowKind]string{KindSessions: "window.session is the pause that ends a session"}},
	{"updates", map[WindowKind]string{
		KindSessions: "an open session has no end yet, so its versions would not replace each other",
		KindSpans:    "records wait until their spans are known, and a span may be declared after its end",
	}},
	{"window.session", map[WindowKind]string{KindSpans: "windows end where the topic's records say, or at a pause, not both"}},
	{"window.start", onlySpans},
	{"window.end", onlySpans},
	{"window.keep", onlySpans},
	{"window.scale", onlySpans},
	{"window.wait", onlySpans},
	{"window.overlap", onlySpans},
}

var onlySpans = map[WindowKind]string{KindClock: "it needs window.from", KindSessions: "it needs window.from"}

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
		d.r.add(d.at.at[at], at, "does not go with window.%s: %s; leave it out", kind, field.why[kind])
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
