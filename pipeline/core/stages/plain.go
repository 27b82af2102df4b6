package stages

import (
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file says whether each result of an earlier stage belongs to exactly one window of its reader, whatever its values are.
// Hours and days are like that, so a late record changes one hour and one day. A late record can instead move a session, or
// a result whose time is an aggregate, into the day before.

// IsTumbling reports whether the windows of a plan divide time among themselves.
func IsTumbling(p *planner.Plan) bool {
	return p.Spec.Window.Kind() == spec.KindClock && p.Advance == p.Size
}

// HasTimeField reports whether a reader takes the event time of the results in a topic from one of their fields, instead of
// the middle of their window. The time of a line of line protocol is the middle too.
func HasTimeField(reader *planner.Plan, topic string) bool {
	field := reader.SourceSpec(topic).Time
	return field != nil && field.Field != spec.OwnTime
}

// ReadsPlainly is the part of IsPlain that needs only the reader.
func ReadsPlainly(reader *planner.Plan, topic string) bool {
	return IsTumbling(reader) && !HasTimeField(reader, topic)
}

// IsPlain reports whether each window of the writer lies within one window of the reader, and counts there. Each of the two
// has to have a single window size. from is as in Straddles.
func IsPlain(l Link, from int64) bool {
	return ReadsPlainly(l.Reader, l.Topic) && IsTumbling(l.Writer) &&
		!Straddles(l.Writer.Windows, l.Reader.Windows, from)
}

// Straddles reports whether a boundary of the outer windows lies inside one of the inner windows, which are tumbling.
// It tries the two boundaries around each day of the two years from a time in ns on, and so meets every offset that the time
// zones have under the rules of these years.
func Straddles(inner, outer stream.Windows, from int64) bool {
	const days, dayLength = 2 * 366, 24 * 3600e9
	for day := range int64(days) {
		start := outer.Pane(from + day*dayLength)
		end := outer.FirstEnd(start)
		if inner.Pane(start) != start || inner.Pane(end) != end {
			return true
		}
	}
	return false
}
