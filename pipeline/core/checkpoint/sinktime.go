package checkpoint

import "github.com/aggrun/aggrun/spec"

// This file has the text that sink.time adds to the Settings, to the ResultVersion and to the Basis. It is part of the
// basis because a revision with another time would not replace its window's row in a database, but add a second one.

// SinkTimeText returns the text of sink.time. It is empty for the default, so that other specs keep their hashes.
func SinkTimeText(s spec.Sink) string {
	if isMiddle(s.Time) {
		return ""
	}
	return " time " + string(s.Time)
}

func isMiddle(t spec.SinkTime) bool { return t == "" || t == spec.SinkTimeMiddle }

// datesByBound reports whether this version dates its results by the start or the end of their windows.
func (r Rules) datesByBound() bool {
	return r.Sources.Spec != nil && !isMiddle(r.Sources.Spec.Sink.Time)
}
