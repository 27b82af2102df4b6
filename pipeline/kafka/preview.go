package kafka

import (
	"context"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/commandapi/planapi"
	"github.com/aggrun/aggrun/pipeline/internal/command/plan"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/export/postgres"
	"github.com/aggrun/aggrun/pipeline/internal/startup/preflight"
)

// This file gives aggrun's commands access to pipeline/internal/command/plan, which they cannot import themselves.

// previewLimit bounds a preview, in case a broker or registry answers at first and then hangs.
const previewLimit = 5 * time.Minute

// Preview returns the report that "aggrun plan" prints: what would happen if plans were deployed in place of base,
// which may be nil. It writes nothing to the cluster or to the databases of exports, and gives up after five
// minutes. If o.Offline is set, it does not connect to anything and uses only cfg.Flags.
//
// The options and the report are internal types, so Preview is meant for aggrun's own commands.
func Preview(ctx context.Context, cfg Config, plans, base []*planner.Plan, o planapi.Options) (*planapi.Report, error) {
	o.Flags = cfg.Flags
	if o.Offline {
		return plan.Offline(ctx, plans, base, o)
	}
	selected := slices.DeleteFunc(slices.Clone(plans), func(p *planner.Plan) bool {
		return len(o.Only) > 0 && !slices.Contains(o.Only, p.Spec.Name)
	})
	in, err := Inspect(ctx, cfg, selected)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	ctx, cancel := context.WithTimeout(ctx, previewLimit)
	defer cancel()
	var databases postgres.Pools
	defer databases.Close()
	return plan.Online(ctx, reviewed{in}, &databases, plans, base, o)
}

// PreviewTables returns the SQL that "aggrun schema tables" prints. It never connects to a database, and if o.Offline is
// set, it does not use cfg either. The options are an internal type, so it is meant for aggrun's own commands.
func PreviewTables(ctx context.Context, cfg Config, plans []*planner.Plan, o planapi.MigrationOptions) (string, error) {
	if o.Offline {
		return plan.Migration(ctx, nil, plans, o)
	}
	in, err := Inspect(ctx, cfg, plans)
	if err != nil {
		return "", err
	}
	defer in.Close()
	ctx, cancel := context.WithTimeout(ctx, previewLimit)
	defer cancel()
	return plan.Migration(ctx, reviewed{in}, plans, o)
}

// PreviewSchemas fetches the schemas of the plans' source topics, and returns them as the files with which an offline
// [Preview] can check field names and types. It is meant for aggrun's own commands.
func PreviewSchemas(ctx context.Context, cfg Config, plans []*planner.Plan) ([]planapi.SchemaFile, error) {
	in, err := Inspect(ctx, cfg, plans)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	ctx, cancel := context.WithTimeout(ctx, previewLimit)
	defer cancel()
	return plan.SchemaFiles(ctx, reviewed{in}, plans)
}

// reviewed implements plan.Inspector.
type reviewed struct{ *Inspector }

func (r reviewed) Check(ctx context.Context, plans, writers []*planner.Plan, sample int) ([]preflight.Report, error) {
	of := *r.Inspector
	of.cfg.Writers = writers
	return of.Check(ctx, plans, sample)
}

func (r reviewed) Group(p *planner.Plan) string { return r.cfg.groupOf(p) }
