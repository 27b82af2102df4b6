package cluster

import (
	"sync/atomic"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// Clock is the time of a membership. It never goes back, and goes on steadily. When the machine's
// Clock is set forward, it follows: a machine may start with a wrong clock, or sleep. When the
// machine's clock is set back, it does not follow.
type Clock struct {
	began time.Time
	wall  int64         // the machine's clock at that time, ns
	ahead *atomic.Int64 // by how much it was set forward since, ns
}

// NewClock returns a clock that shows the time of the machine.
func NewClock() Clock {
	now := time.Now()
	return Clock{began: now, wall: now.UnixNano(), ahead: new(atomic.Int64)}
}

// Now returns the time, ns.
func (c Clock) Now() int64 { return c.At(time.Now()) }

// At converts a time to this clock, ns.
func (c Clock) At(t time.Time) int64 {
	steady := c.wall + int64(t.Sub(c.began))
	for step := t.UnixNano() - steady; ; {
		ahead := c.ahead.Load()
		if step <= ahead {
			return steady + ahead
		}
		if c.ahead.CompareAndSwap(ahead, step) {
			return steady + step
		}
	}
}

// Moment formats a time for logs.
func Moment(ns int64) string {
	if ns == stream.None {
		return "none"
	}
	return time.Unix(0, ns).UTC().Format(time.RFC3339Nano)
}
