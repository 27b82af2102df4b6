package supervisor

import (
	"context"
	"errors"
	"fmt"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
)

// standsBy reports whether a start was refused only until a record arrives that this version of the pipeline can use.
// If so, it pauses before it returns. The version stays out of the consumer group meanwhile, so that the group leader,
// whatever its release, leaves the shards with the members that have them.
func (p *preparer) standsBy(ctx context.Context, refusal error) bool {
	if p.cfg.UntilEnd || !errors.As(refusal, new(*preflight.StandBy)) {
		return false
	}
	p.watch.Pauses(finding.Problem(finding.StandingBy, "This version of the pipeline is standing by instead of taking over: %s",
		words.Stop(refusal.Error())).With("reason", refusal).
		Do("Fix the spec. Otherwise this version starts as soon as a record arrives that it can use."))
	// /startedz takes an error without that problem for an ordinary failure, so the error has to come second.
	p.watch.Waits(fmt.Errorf("standing by: %w", refusal))
	return cluster.Pause(ctx, p.cfg.Timing.Discover) == nil
}
