package stream

import (
	"fmt"
	"math"
)

// Seventies is the end of the 1970s, ns. Earlier event times are rarely meant.
const Seventies = int64(315532800e9)

// epochs are other ways to count time: a number n stands for (n - start) * seconds since 1970.
var epochs = []struct {
	name, formula  string
	start, seconds float64
}{
	{"the days of a spreadsheet", "(%s - 25569) * 86400", 25569, 86400},
	{"days since 1970", "%s * 86400", 0, 86400},
	{"modified Julian days", "(%s - 40587) * 86400", 40587, 86400},
	{"Julian days", "(%s - 2440587.5) * 86400", 2440587.5, 86400},
	{"hours since 1970", "%s * 3600", 0, 3600},
	{"minutes since 1970", "%s * 60", 0, 60},
	{"seconds since 2000", "%s + 946684800", -946684800, 1},
}

// OtherEpoch returns advice if an event time that a field gives in seconds lies within a year of the
// record's timestamp when its number is counted in another way. Otherwise it returns "". Times are ns.
func OtherEpoch(at, stamp int64, field string) string {
	for _, e := range epochs {
		if stamp > 4*Seventies && math.Abs((float64(at)/1e9-e.start)*e.seconds-float64(stamp)/1e9) < 365*86400 {
			return fmt.Sprintf("%s seems to count %s: write derive: {event_time: '%s'} and time: event_time", field, e.name, fmt.Sprintf(e.formula, field))
		}
	}
	return ""
}
