package planner

import (
	"time"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file says what follows for a plan from the defaults of grace and idle, which together are the default wait.

// HasDefaultWait reports whether the window size waits longer than it has to, because the spec leaves out grace or idle.
func (p *parts) HasDefaultWait() bool { return p.Grace > p.LeastGrace || p.Idle > p.LeastIdle }

// WithLeastWait returns a copy of the plan whose windows wait only as long as they have to.
func (p Opened) WithLeastWait() *Plan {
	return p.With(func(size Opened) {
		size.Grace = size.LeastGrace
		size.Idle = size.LeastIdle
	})
}

// AdviseGrace returns the change that gives a pipeline the grace period it needs, as in "write `grace: 5m` in the window".
// It never proposes less than the default of any window size. If the default is enough, it prefers that to the same
// value in the spec, which would not give way to limits.
func AdviseGrace(p *spec.Pipeline, needed time.Duration) string {
	if needed <= p.Window.DefaultGrace() && !p.Window.HasDefaultGrace() {
		return "remove " + p.Advise(advice.Remove("window.grace")).String()
	}
	for _, size := range p.Sizes() {
		needed = max(needed, size.Window.DefaultGrace())
	}
	return "write " + p.Advise(advice.Set("window.grace", words.Duration(needed))).String()
}

// WaitRetention returns the retention that sources need for the default wait of all window sizes, in ns.
func (p Opened) WaitRetention() (longest int64) {
	for _, size := range p.Sizes() {
		longest = max(longest, Open(size).waitRetention())
	}
	return longest
}

// waitRetention is WaitRetention for one size. It is 0 for a size with snapshots, whose windows outlast any retention.
func (p Opened) waitRetention() int64 {
	if !p.HasDefaultWait() || p.Snapshots.Enabled {
		return 0
	}
	need := p.replayRetention(p.Grace)
	if p.Idle > p.LeastIdle { // A quiet partition keeps short windows open for much longer than their grace period.
		need = max(need, stream.Plus(int64(p.Spec.Window.Longest()), p.Grace, p.Idle))
	}
	return stream.Plus(need, p.LongestWithin())
}
