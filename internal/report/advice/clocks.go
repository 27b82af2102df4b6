package advice

import "time"

// suspiciousDelay is somewhat less than the 15 minutes by which two time zones differ at least.
const suspiciousDelay = 10 * time.Minute

// CheckClocks returns a sentence to go with the advice to wait for records that seem to be delayed by so much, or "" if
// the delay is short. If their times are wrong, waiting would only count them in the wrong windows.
func CheckClocks(delay time.Duration) string {
	if delay < suspiciousDelay {
		return ""
	}
	return "A delay this long can mean that a producer has the wrong clock or time zone, so check the records' times first."
}
