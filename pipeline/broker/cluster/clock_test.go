package cluster

import (
	"testing"
	"time"
)

// A membership follows the machine's clock when that is set forward, and goes on steadily when it
// is set back.
func TestClockIsSet(t *testing.T) {
	for _, wrong := range []time.Duration{-time.Hour, 0, time.Hour} {
		c := NewClock()
		c.wall += int64(wrong) // the machine's clock was wrong by this, and is right from now on
		for i, after := range []time.Duration{time.Second, 2 * time.Second, time.Minute} {
			now := c.began.Add(after)
			if got, want := c.At(now), now.UnixNano()+max(int64(wrong), 0); got != want {
				t.Errorf("wrong by %v, time %d: the clock is %v off", wrong, i, time.Duration(got-want))
			}
		}
	}
}
