package detect

import (
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/engine"
)

// This file reports memberships of the consumer group that keep failing.

const (
	// rejoinPatience is how long memberships have to keep failing before that is a problem. A single failure is normal
	// while workers or brokers restart.
	rejoinPatience = 30 * time.Second
	// frequentRejoins is how many separate failures are a problem too, if they go on for longer than problems.Linger.
	frequentRejoins = 5
	// provenAfter is how long a membership that has nothing to commit must last to show that the pipeline works again.
	provenAfter = 10 * time.Second
)

// Rejoins follows the errors after which a pipeline joins its consumer group again.
type Rejoins struct {
	failingSince time.Time // since when memberships have been failing; zero while they work

	// times counts the failures from first to last, which have followed each other within problems.Linger.
	first, last time.Time
	times       int
}

// Failed takes the error that has ended a membership.
func (r *Rejoins) Failed(err error, now time.Time) (finding.Finding, Verdict) {
	if r.failingSince.IsZero() {
		r.failingSince = now
	}
	if now.Sub(r.failingSince) >= rejoinPatience {
		return Paused(err), Blocking
	}
	if now.Sub(r.last) >= problems.Linger {
		r.first = now
		r.times = 0
	}
	r.last = now
	r.times++
	if r.times >= frequentRejoins && now.Sub(r.first) >= problems.Linger {
		return finding.Problem(finding.GroupRejoined,
			"The worker has had to rejoin its consumer group %d times, which delays results. The last error was: %s",
			r.times, words.Stop(err.Error())).Titled("The worker keeps rejoining its consumer group").With("error", err).
			Do("Fix the cause of this error. Also check the brokers, the network and whether the worker is short of CPU."), Harmful
	}
	return finding.New(finding.GroupRejoined, "The worker is rejoining its consumer group after an error: %s",
		words.Stop(err.Error())).With("error", err).Do("The worker continues from its last commit, so act only if this " +
		"keeps happening or another warning follows."), Harmless
}

// Check takes the status of a membership that has lasted for some time. It is Healthy once the membership has shown that
// the pipeline works.
func (r *Rejoins) Check(s *engine.Status, lasted time.Duration, hasCommitted bool) Verdict {
	isProven := hasCommitted || lasted >= provenAfter
	if !s.Joined || !isProven {
		return Undecided
	}
	r.failingSince = time.Time{}
	return Healthy
}

// Paused describes a pipeline that waits for an error to go away.
func Paused(err error) finding.Finding {
	return finding.New(finding.PipelineWaiting, "The pipeline is paused, and will keep retrying: %s", words.Stop(err.Error())).
		With("error", err).Do("The pipeline resumes once this is fixed, but new connection settings need a restart.")
}
