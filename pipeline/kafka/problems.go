package kafka

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/internal/broker/guard"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/status"
)

// This file reports the problems that keep a pipeline or some of its shards from working, and clears them again.

const (
	// tickEvery is how often the problems that depend on the clock alone are updated.
	tickEvery = 5 * time.Second
	// rejoinPatience is how long memberships have to keep failing before that is a problem. A single failure is normal
	// while workers or brokers restart.
	rejoinPatience = 30 * time.Second
	// frequentRejoins is how many separate failures are a problem too, if they go on for longer than problems.Linger.
	frequentRejoins = 5
	// provenAfter is how long a membership that has nothing to commit must last to show that the pipeline works again.
	provenAfter = 10 * time.Second
)

// tick updates the problems of all pipelines until ctx ends. It needs a goroutine of its own, because a worker that
// hangs cannot report that itself.
func (m *Monitor) tick(ctx context.Context, log *slog.Logger) {
	ticker := time.NewTicker(tickEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		m.reportRejection()
		for _, w := range m.watches() {
			w.tick(log)
		}
	}
}

func (w *watch) tick(log *slog.Logger) {
	var logged error // A bug in reporting must not end the process.
	defer guard.Recover(log, &logged)
	is := w.snapshot()
	status.ReportStalls(w.problems, &is, time.Now())
	w.problems.Tick()
}

// pauses reports f as the one reason why the pipeline is not working.
func (w *watch) pauses(f finding.Finding) {
	for _, code := range []finding.Code{finding.PipelineWaiting, finding.NoTopic, finding.StandingBy} {
		if code != f.Code {
			w.problems.Clear(code)
		}
	}
	w.problems.Set(f.Code, f)
}

// paused describes a pipeline that waits for an error to go away.
func paused(err error) finding.Finding {
	return finding.New(finding.PipelineWaiting, "The pipeline is paused, and will keep retrying: %s", words.Stop(err.Error())).
		With("error", err).Do("The pipeline resumes once this is fixed, but new connection settings need a restart.")
}

// rejoinings counts the failed memberships that have followed each other within problems.Linger.
type rejoinings struct {
	first, last time.Time
	times       int
}

// rejoins reports an error after which the pipeline joins its consumer group again.
func (r *run) rejoins(err error) {
	err = r.cfg.explain(err)
	if r.failingSince.IsZero() {
		r.failingSince = time.Now()
	}
	if time.Since(r.failingSince) >= rejoinPatience {
		r.watch.pauses(paused(err))
		return
	}
	if time.Since(r.rejoined.last) >= problems.Linger {
		r.rejoined = rejoinings{first: time.Now()}
	}
	r.rejoined.last = time.Now()
	r.rejoined.times++
	if r.rejoined.times >= frequentRejoins && time.Since(r.rejoined.first) >= problems.Linger {
		r.problems.Observe(finding.Problem(finding.GroupRejoined,
			"The worker has had to rejoin its consumer group %d times, which delays results. The last error was: %s",
			r.rejoined.times, words.Stop(err.Error())).Titled("The worker keeps rejoining its consumer group").With("error", err).
			Do("Fix the cause of this error. Also check the brokers, the network and whether the worker is short of CPU."))
		return
	}
	r.problems.Mention(finding.New(finding.GroupRejoined, "The worker is rejoining its consumer group after an error: %s",
		words.Stop(err.Error())).With("error", err).Do("The worker continues from its last commit, so act only if this " +
		"keeps happening or another warning follows."))
}

// reportStatus updates the problems that show in a status of the worker, whose membership began at began.
func (r *run) reportStatus(s *engine.Status, began time.Time) {
	r.reportSilences(s)
	r.reportVanishedFields(s)
	isReplaying := func(shard engine.ShardStatus) bool { return shard.Replaying }
	if s.Joined && time.Since(began) >= provenAfter && !slices.ContainsFunc(s.Shards, isReplaying) {
		r.blocked.inherited = nil
	}
	if s.Joined && (r.work.LastCommit.After(began) || time.Since(began) >= provenAfter) {
		r.failingSince = time.Time{}
		r.problems.Clear(finding.PipelineWaiting)
	}
}

// reportCounts publishes the counts of the worker, and reports what they show.
func (r *run) reportCounts(w *engine.Worker) {
	r.reportLosses(w)
	r.reportMissedDuplicates(w)
	r.reportFaultyIDs(w)
	r.reportMisses(w)
	r.problems.Observe(engine.TakeUnexpected(w)...)
	r.watch.loses(r.lostSoFar(w), r.rollupCounts(w))
}

// blockedShards remembers which shards are reported as blocked by their sinks.
type blockedShards struct {
	reported []engine.Stopped
	// A new membership knows that a shard is blocked only after it has tried to write. Until then, the shards that the
	// previous one left blocked stay reported, so that rejoining the group does not pass for a repair.
	inherited []engine.Stopped
}

// reportBlocked reports the shards whose sinks refuse results.
func (r *run) reportBlocked(blocked []engine.Stopped) {
	if len(r.blocked.inherited) > 0 {
		seen := map[string]bool{}
		for _, s := range blocked {
			seen[s.Shard] = true
		}
		r.blocked.inherited = slices.DeleteFunc(r.blocked.inherited, func(s engine.Stopped) bool { return seen[s.Shard] })
		blocked = slices.Concat(blocked, r.blocked.inherited)
	}
	if slices.Equal(blocked, r.blocked.reported) {
		return
	}
	r.blocked.reported = blocked
	var found []finding.Finding
	for _, s := range blocked {
		// The subject is the source topic's sink, so the shards of one sink are a single case.
		found = append(found, finding.Problem(finding.SinkBlocked, "Results are being held back: %s", words.Stop(s.Reason)).
			On(s.Sink).With("shard", s.Shard, "reason", s.Reason).
			Do("Nothing is lost meanwhile, and other sinks continue."))
	}
	r.problems.Set(finding.SinkBlocked, found...)
}
