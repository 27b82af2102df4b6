package supervisor

import (
	"testing"
	"time"
)

// An outage between two passes of a round is no work to rest from.
func TestRestFollowsTheWorkOfPasses(t *testing.T) {
	now := time.Now()
	for worked, want := range map[time.Duration]time.Duration{time.Second: 3 * time.Second, time.Minute: 3 * time.Minute} {
		v := reviser{began: now.Add(-time.Hour)}
		if v.rest(worked, now); v.next.Sub(now) != want {
			t.Errorf("after %v of work the rest is %v, want %v", worked, v.next.Sub(now), want)
		}
	}
}
