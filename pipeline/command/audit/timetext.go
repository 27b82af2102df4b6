package audit

import "time"

// TimeText writes t as a user would give it to --from: as a date if a day begins then in its time zone, and otherwise in full.
func TimeText(t time.Time) string {
	if BeginsDay(t) {
		return t.Format(time.DateOnly)
	}
	return t.Format(time.RFC3339Nano)
}

// BeginsDay reports whether t is the first moment of a day in its time zone. That is not midnight if the clocks skip it.
func BeginsDay(t time.Time) bool { return t.Add(-1).Day() != t.Day() }
