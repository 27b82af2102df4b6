package stream

import (
	"fmt"
	"math"

	"github.com/aggrun/aggrun/internal/report/advice"
)

// Seventies is the end of the 1970s, ns. Earlier event times are rarely meant.
const Seventies = int64(315532800e9)

// IsUnset reports whether an event time, in ns, is like that of a placeholder or of a clock that was never set. It
// includes the day before 1970, for -1 and for a midnight east of Greenwich.
func IsUnset(at int64) bool { return -86400e9 <= at && at < Seventies }

// epochs are other ways to count time: a number n stands for (n - start) * seconds since 1970. The formulas round
// the seconds, because a fraction such as 1/24 is not exact, and would put a sample on the hour into the hour before.
var epochs = []struct {
	name, formula  string
	start, seconds float64
}{
	{"days as spreadsheets do", "round((%s - 25569) * 86400)", 25569, 86400},
	{"days since 1970", "round(%s * 86400)", 0, 86400},
	{"modified Julian days", "round((%s - 40587) * 86400)", 40587, 86400},
	{"Julian days", "round((%s - 2440587.5) * 86400)", 2440587.5, 86400},
	{"hours since 1970", "round(%s * 3600)", 0, 3600},
	{"minutes since 1970", "round(%s * 60)", 0, 60},
	{"seconds since 2000", "%s + 946684800", -946684800, 1},
}

// OtherEpoch says what a field seems to count, and the formula that gives seconds since 1970, if its event time lies
// within a year of the record's timestamp when its number is counted in that way. Otherwise both are "". Times are ns.
func OtherEpoch(at, stamp int64, field string) (guess, formula string) {
	for _, e := range epochs {
		if stamp > 4*Seventies && math.Abs((float64(at)/1e9-e.start)*e.seconds-float64(stamp)/1e9) < 365*86400 {
			return field + " seems to count " + e.name, fmt.Sprintf(e.formula, field)
		}
	}
	return "", ""
}

// TimeFrom returns the edits with which the source at a path computes its event time, in seconds.
func TimeFrom(source, formula string) []advice.Edit {
	return []advice.Edit{advice.Set(source+".derive.event_time", formula), advice.Set(source+".time", "event_time")}
}
