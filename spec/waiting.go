package spec

import "time"

// This file has the defaults of window.grace and idle, which say how long windows wait for delayed records.
//
// A value that the spec sets always holds. A default is only what a worker waits if it can afford to: it gives way to
// the limits on memory, replay and retention, down to a least value. Stored hashes use that least value too, because it
// was the default of the releases that first stored them.

// DefaultIdle is the idle of a spec that sets none. Kafka's Java producer retries for this long by default
// (delivery.timeout.ms), so such a delay is normal operation.
const DefaultIdle = 2 * time.Minute

const (
	// longGrace is the default grace of windows and session gaps from longWindow on, and of spans.
	longGrace  = 2 * time.Minute
	longWindow = 10 * time.Second
	// shortGrace is the default grace of shorter ones, where each of the many waiting windows costs memory.
	shortGrace = 30 * time.Second

	leastGrace = time.Second
	leastIdle  = 10 * time.Second
)

// DefaultGrace returns the grace period that the window has if the spec sets none.
func (w Window) DefaultGrace() time.Duration {
	if w.Kind() != KindSpans && max(w.Size, w.Session) < longWindow {
		return shortGrace
	}
	return longGrace
}

// HasDefaultGrace reports whether Grace is the default, rather than a value that the spec or a program has set.
func (w Window) HasDefaultGrace() bool { return w.GraceUnset && w.Grace == w.DefaultGrace() }

// HasDefaultIdle reports whether Idle is the default, rather than a value that the spec or a program has set.
func (p Pipeline) HasDefaultIdle() bool { return p.IdleUnset && p.Idle == DefaultIdle }

// LeastGrace returns the grace period that holds whatever it costs. That is Grace, or one second for the default.
func (w Window) LeastGrace() time.Duration {
	if w.HasDefaultGrace() {
		return leastGrace
	}
	return w.Grace
}

// LeastIdle returns the idle timeout that holds whatever it costs. That is Idle, or ten seconds for the default.
func (p Pipeline) LeastIdle() time.Duration {
	if p.HasDefaultIdle() {
		return leastIdle
	}
	return p.Idle
}

// waiting decodes window.grace and idle. The rest of the window must have been decoded, since the default depends on it.
func (d decoder) waiting(p *Pipeline) {
	p.Window.Grace = p.Window.DefaultGrace()
	p.Window.GraceUnset = !lookup(d.v, "window", "grace").Exists()
	parsed(d, &p.Window.Grace, ParseDuration, "window", "grace")

	p.Idle = DefaultIdle
	p.IdleUnset = !lookup(d.v, "idle").Exists()
	parsed(d, &p.Idle, parseIdle, "idle")
}
