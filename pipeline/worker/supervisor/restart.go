package supervisor

import (
	"context"
	"errors"
	"time"

	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/worker/detect"
)

// This file restarts a pipeline after an error. Each attempt prepares the pipeline as a new process would, and then
// runs its memberships of the consumer group. A restart therefore needs no delivery guarantees of its own.

// attempts runs one attempt after another until the work is done, ctx ends, or another attempt
// cannot help. It calls stops with the error when the pipeline stops, and with nil when it continues.
func (r *run) attempts(ctx context.Context, stops func(error)) error {
	wait := connect.Backoff{Least: r.cfg.Timing.MetadataMin}
	var final, stopped error // the Stop that ended the last attempt: final after its start, stopped during it
	for ; ; wait.Sleep(ctx) {
		err := r.prepareAfter(ctx, final)
		if final != nil && (errors.Is(err, final) || ctx.Err() != nil) {
			return final
		}
		began, results := time.Now(), r.work.Results
		if final = nil; err == nil {
			stopped = nil
			stops(nil)
			err = r.memberships(ctx)
		}
		if ctx.Err() != nil && stopped != nil {
			return stopped
		}
		if err == nil || ctx.Err() != nil || errors.Is(err, errNothing) {
			return err
		}
		if time.Since(began) > time.Minute {
			wait.Reset()
		}
		if time.Since(began) > time.Minute || r.work.Results > results {
			clear(r.streak)
		}
		switch wait.Most = r.cfg.Timing.Discover; {
		case errors.Is(err, errUsable):
			r.work.Problems.Info("A source topic can be used again, so the pipeline restarts to include it.")
		case r.actionFor(err) != retry.Stop:
			stopped = nil
			stops(nil)
			r.waitsFor(err)
		case r.preparer.prepared && len(r.sinks()) > 1:
			final = err
		case r.preparer.prepared || r.cfg.UntilEnd:
			return err
		default:
			stopped, wait.Most = cluster.StopFor(err, "%v", err), stoppedLooks*r.cfg.Timing.Discover
			stops(err)
		}
	}
}

// stoppedLooks is the longest pause between the attempts of a stopped pipeline, as a multiple of Timing.Discover. A
// pipeline that only waits for a temporary error pauses for at most Timing.Discover.
const stoppedLooks = 6

// prepareAfter prepares an attempt. final is the Stop that ended the memberships of the previous attempt, or nil.
// prepareAfter returns final again, unless a topic that was being read is now excluded. In that case the topic may have
// caused the Stop, and the other topics can continue. All of them continue if --accept-offsets now skips its cause.
func (r *run) prepareAfter(ctx context.Context, final error) error {
	r.preparer.memory.RememberUnreadable(final)
	before := r.work.Topics.Names()
	if err := r.preparer.prepare(ctx); err != nil {
		return err
	}
	if r.work.Origin.IsAccepted(final) {
		return nil
	}
	for _, name := range before {
		if !r.work.Topics.Has(name) {
			return nil
		}
	}
	return final
}

// sinks returns the sinks of the topics that are read.
func (r *run) sinks() map[string]bool {
	sinks := map[string]bool{}
	for _, name := range r.work.Topics.Names() {
		sinks[r.plan.Sink(name)] = true
	}
	return sinks
}

// actionFor decides what to do about the error that ended an attempt. A mistake that aggrun finds by itself stops the
// pipeline at once. A refusal from a broker or registry stops it only if it persists, because changes of permissions,
// tokens and settings reach the nodes one at a time.
func (r *run) actionFor(err error) retry.Action {
	if cluster.IsUserError(err) {
		return retry.Stop
	}
	kind := retry.Of(err)
	action := kind.Starting
	if r.work.Joined.Load() {
		action = kind.Running
	}
	if action == retry.Wait && r.cfg.UntilEnd {
		action = retry.Stop // nobody watches a batch run, so it fails rather than waits
	}
	if !kind.Lasting && !r.streak.lasts(kind, r.cfg.Timing.Refusal) {
		return retry.Again
	}
	return action
}

// streak records when each kind of error first occurred since the pipeline last made progress.
type streak map[*retry.Kind]time.Time

// lasts records an error of the given kind, and reports whether that kind first occurred more than limit ago.
func (s streak) lasts(kind *retry.Kind, limit time.Duration) bool {
	since, met := s[kind]
	if !met {
		s[kind] = time.Now()
	}
	return met && time.Since(since) > limit
}

// waitsFor publishes the reason why the pipeline cannot work yet.
func (r *run) waitsFor(err error) {
	err = r.cfg.Explain(err)
	r.watch.Waits(err)
	r.watch.Pauses(detect.Paused(err))
}
