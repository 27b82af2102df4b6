package planner

import "github.com/aggrun/aggrun/pipeline/core/stream"

// This file says what follows for a plan from the defaults of grace and idle, which together are the default wait.

// HasDefaultWait reports whether the window size waits longer than it has to, because the spec leaves out grace or idle.
func (p *Plan) HasDefaultWait() bool { return p.Grace > p.LeastGrace || p.Idle > p.LeastIdle }

// WithLeastWait returns a copy of the plan whose windows wait only as long as they have to.
func (p *Plan) WithLeastWait() *Plan {
	return p.With(func(size *Plan) {
		size.Grace = size.LeastGrace
		size.Idle = size.LeastIdle
	})
}

// WaitRetention returns the retention that sources need for the default wait of all window sizes, in ns.
func (p *Plan) WaitRetention() (longest int64) {
	for _, size := range p.Sizes() {
		longest = max(longest, size.waitRetention())
	}
	return longest
}

// waitRetention is WaitRetention for one size. It is 0 for a size with snapshots, whose windows outlast any retention.
func (p *Plan) waitRetention() int64 {
	if !p.HasDefaultWait() || p.Snapshots.Enabled {
		return 0
	}
	need := p.replayRetention(p.Grace)
	if p.Idle > p.LeastIdle { // A quiet partition keeps short windows open for much longer than their grace period.
		need = max(need, stream.Plus(int64(p.Spec.Window.Longest()), p.Grace, p.Idle))
	}
	return stream.Plus(need, p.LongestWithin())
}
