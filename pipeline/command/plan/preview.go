package plan

import (
	"context"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/inquiry"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/export/postgres"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
)

// This file connects to the cluster for the commands of this package, and limits how long they wait for it.

// Patience is how long a command may go without progress, in case a broker or registry answers at first and then hangs.
const Patience = 5 * time.Minute

// Preview returns the report that `aggrun plan` prints: what would happen if plans were deployed in place of base, which may
// be nil. It writes nothing. If o.Offline is set, it does not connect to anything and uses only cfg.Flags.
func Preview(ctx context.Context, cfg supervisor.Config, plans, base []*planner.Plan, o Options) (*Report, error) {
	o.Flags = cfg.Flags
	if o.Offline {
		return Offline(ctx, plans, base, o)
	}
	selected := slices.DeleteFunc(slices.Clone(plans), func(p *planner.Plan) bool {
		return len(o.Only) > 0 && !slices.Contains(o.Only, p.Spec.Name)
	})
	var databases postgres.Pools
	defer databases.Close()
	return inspecting(ctx, cfg, selected, func(ctx context.Context, in *supervisor.Inspector) (*Report, error) {
		return Online(ctx, in, awaitedDatabases{&databases}, plans, base, o)
	})
}

// inspecting connects to the brokers and to the registries of the plans, and calls do within the limit of Patience.
func inspecting[T any](
	ctx context.Context, cfg supervisor.Config, plans []*planner.Plan, do func(context.Context, *supervisor.Inspector) (T, error),
) (result T, err error) {
	in, err := supervisor.Inspect(ctx, cfg, plans)
	if err != nil {
		return result, err
	}
	defer in.Close()
	return inquiry.Limit(ctx, Patience, func(ctx context.Context) (T, error) { return do(ctx, in) })
}

// awaitedDatabases tells the limit of a preview when it is waiting for a database.
type awaitedDatabases struct{ Databases }

func (d awaitedDatabases) Survey(ctx context.Context, wanted postgres.Wanted) (postgres.Survey, error) {
	inquiry.Awaits(ctx, "the database of an export")
	defer inquiry.Progress(ctx)
	return d.Databases.Survey(ctx, wanted)
}
