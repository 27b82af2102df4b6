package records

import "time"

// leaps are the months with which TAI went one more second ahead of UTC, by IERS Bulletin C. It was 10 s
// ahead before the first. A new leap second needs a new line here.
var leaps = []struct {
	year  int
	month time.Month
}{
	{1972, 7}, {1973, 1}, {1974, 1}, {1975, 1}, {1976, 1}, {1977, 1}, {1978, 1}, {1979, 1}, {1980, 1},
	{1981, 7}, {1982, 7}, {1983, 7}, {1985, 7}, {1988, 1}, {1990, 1}, {1991, 1}, {1992, 7}, {1993, 7},
	{1994, 7}, {1996, 1}, {1997, 7}, {1999, 1}, {2006, 1}, {2009, 1}, {2012, 7}, {2015, 7}, {2017, 1},
}

const firstLead = 10 * time.Second

// fromTAI converts a time that a clock in TAI has shown to Unix time, both in ns. Unix time has no leap
// seconds: a time within one becomes its end.
func fromTAI(tai int64) int64 {
	for n := len(leaps); n > 0; n-- {
		from := time.Date(leaps[n-1].year, leaps[n-1].month, 1, 0, 0, 0, 0, time.UTC).UnixNano()
		if utc := tai - int64(firstLead) - int64(n)*1e9; utc >= from-1e9 {
			return max(utc, from)
		}
	}
	return tai - int64(firstLead)
}
