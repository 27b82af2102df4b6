package supervisor

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/worker/monitor"
)

// This file waits for the brokers at the start of a process.

// unattendedLooks is how long a run with --until-end waits for the brokers, as a multiple of Timing.Discover.
const unattendedLooks = 12

// awaitBrokers waits until a broker answers, or ctx ends. It returns an error if the brokers refuse
// us, or lack what pipelines need.
func (cfg Config) awaitBrokers(ctx context.Context, plans []*planner.Plan) error {
	var watches []*monitor.Watch
	for _, plan := range plans {
		w := cfg.Monitor.Of(plan.Spec.Name)
		w.Problems.Restart(cfg.logOf(plan))
		watches = append(watches, w)
	}
	began, refusals := time.Now(), 0
	for wait := (connect.Backoff{Least: cfg.Timing.MetadataMin, Most: cfg.Timing.Discover / 2}); ; wait.Sleep(ctx) {
		err := cfg.ping(ctx)
		if err == nil {
			err = cfg.common.cluster.CheckVersions(ctx)
		}
		if err == nil {
			for _, w := range watches {
				w.Problems.Clear(finding.PipelineWaiting)
			}
		}
		if err == nil || cluster.IsStop(err) || ctx.Err() != nil {
			return err
		}
		if cfg.isRefused(err) {
			if refusals++; refusals > 1 || isDoubtful(err) { // a token may have been renewed just now; Reach has tried a doubtful one often
				return err
			}
			continue
		}
		if most := unattendedLooks * cfg.Timing.Discover; cfg.UntilEnd && time.Since(began) > most {
			return fmt.Errorf("no broker has answered for %v: %w. Check that the brokers are running and that their addresses are right", most, err)
		}
		for _, w := range watches {
			w.Waits(fmt.Errorf("no broker answers: %w", err))
			w.Pauses(cfg.unreachable(err))
		}
	}
}

func (cfg Config) unreachable(err error) finding.Finding {
	brokers := strings.Join(cfg.Brokers, ",")
	return finding.Problem(finding.PipelineWaiting, "The pipeline cannot start, because no broker answers at %s: %s",
		brokers, words.Stop(err.Error())).Titled("Kafka cannot be reached").With("brokers", brokers, "error", err).
		Do("Check that the brokers are running and that their addresses are right. The worker keeps retrying.")
}

// ping returns why no broker answers, or nil if one does.
func (cfg Config) ping(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, cfg.Timing.Transaction)
	defer cancel()
	err := cfg.common.client.Ping(limited)
	if err != nil && cfg.Cluster != nil {
		if refused := cfg.Cluster.Reach(ctx, cfg.common.client); refused != nil {
			return refused
		}
	}
	return err
}

// isRefused reports whether err is a refusal that waiting will not resolve. A connection that was closed without an
// explanation is doubtful: the settings may be wrong, but a proxy also closes connections while its broker starts. It
// counts as a refusal only with --until-end.
func (cfg Config) isRefused(err error) bool {
	if errors.As(err, new(*connect.Refusal)) {
		return !isDoubtful(err) || cfg.UntilEnd
	}
	return cfg.Cluster == nil && retry.Login.Has(err)
}

func isDoubtful(err error) bool {
	refused, ok := errors.AsType[*connect.Refusal](err)
	return ok && refused.Doubtful
}

// Explain adds the likely cause to an error from a broker, if package connect knows one.
func (cfg Config) Explain(err error) error {
	if cfg.Cluster == nil || cluster.IsStop(err) {
		return err
	}
	return cfg.Cluster.Explain(err)
}
