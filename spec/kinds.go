package spec

import (
	"slices"
	"strings"
	"time"
)

// This file has what differs between the kinds of windows in a spec.

// WindowKind says what decides where windows lie.
type WindowKind string

// The kinds of windows. Each is the field of window that chooses it.
const (
	KindClock    WindowKind = "size"    // the clock, or a calendar
	KindSessions WindowKind = "session" // pauses in the records of each group
)

// Kind returns the kind of a window.
func (w Window) Kind() WindowKind {
	if w.Session > 0 {
		return KindSessions
	}
	return KindClock
}

// Longest is about how much event time the records of one open window can cover.
func (w Window) Longest() time.Duration {
	if w.Kind() == KindSessions {
		return 2*w.Max + w.Session
	}
	return w.Size
}

// unsuited are the fields of a pipeline that do not go with some kinds of windows, with the reason for each.
var unsuited = []struct {
	path string
	why  map[WindowKind]string
}{
	{"window.size", map[WindowKind]string{KindSessions: "a session lasts as long as its records keep coming, and window.max bounds it"}},
	{"window.advance", map[WindowKind]string{KindSessions: "the sessions of a group do not overlap"}},
	{"window.offset", map[WindowKind]string{KindSessions: "a session begins with its first record"}},
	{"window.timezone", map[WindowKind]string{KindSessions: "a session begins with its first record, not at midnight"}},
	{"window.empty", map[WindowKind]string{KindSessions: "there is no session without records"}},
	{"window.max", map[WindowKind]string{KindClock: "it bounds the length of sessions"}},
	{"rollups", map[WindowKind]string{KindSessions: "sessions do not add up to longer windows"}},
	{"series", map[WindowKind]string{KindSessions: "it is for functions that carry values from one window to the next"}},
	{"max_gap", map[WindowKind]string{KindSessions: "window.session is the pause that ends a session"}},
}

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

// withBounds puts the start and the end of windows before the aggregates, if only the records say where
// windows lie. An aggregate of the same name takes the place of one.
func withBounds(kind WindowKind, aggregates []Named) []Named {
	if kind == KindClock {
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
