package checkpoint

import "github.com/aggrun/aggrun/spec"

// This file has the text that sink.time adds to the Settings, to the ResultVersion and to the Basis. It is part of the
// basis because a revision with another time would not replace its window's row in a database, but add a second one.

// SinkTimeText returns the text of sink.time. It is empty for the default, so that other specs keep their hashes.
func SinkTimeText(s spec.Sink) string {
	if s.Time == spec.SinkTimeStart {
		return " time start"
	}
	return ""
}

// datesByStart reports whether this version has sink.time: start.
func (r Rules) datesByStart() bool {
	return r.Sources.Spec != nil && r.Sources.Spec.Sink.Time == spec.SinkTimeStart
}
