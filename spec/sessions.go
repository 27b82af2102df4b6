package spec

import "github.com/aggrun/aggrun/internal/report/words"

// This file has the fields of session windows.

const (
	defaultSessionMax = fullDay
	longestSessionMax = 3660 * fullDay
)

func (d decoder) sessions(w *Window) {
	if parsed(d, &w.Session, parseSpan, "window", "session"); w.Session > 0 {
		w.Max = defaultSessionMax
		parsed(d, &w.Max, parseSpan, "window", "max")
	}
}

// refuseSessions reports a gap and a maximum that do not fit each other.
func refuseSessions(w Window, refuse func(path, format string, args ...any)) {
	switch {
	case w.Session > w.Max:
		refuse("window.session", "found %s, which is longer than window.max (%s), the maximum length of a session. "+
			"Increase window.max, or shorten window.session", words.Duration(w.Session), words.Duration(w.Max))
	case w.Max > longestSessionMax:
		refuse("window.max", "found %s, but expected at most %s",
			words.Duration(w.Max), words.Duration(longestSessionMax))
	}
}
