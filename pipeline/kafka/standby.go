package kafka

import (
	"context"
	"errors"
	"fmt"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/checks/preflight"
)

// standsBy reports whether a start is to wait for a record that it can use, and pauses if so. The version
// stays out of its group meanwhile, so leaders of every release leave the shards where they are.
func (r *run) standsBy(ctx context.Context, refusal error) bool {
	if r.cfg.UntilEnd || !errors.As(refusal, new(*preflight.StandBy)) {
		return false
	}
	r.watch.waits(fmt.Errorf("standing by: %w", refusal))
	if r.waiting.Due("standing by") { // the example differs from check to check
		r.log.Error("standing by until the spec is fixed, or a record comes that it can use", "reason", refusal)
	}
	return cluster.Pause(ctx, r.cfg.Timing.Discover) == nil
}
