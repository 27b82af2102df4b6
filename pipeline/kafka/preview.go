package kafka

import (
	"context"
	"time"

	"github.com/aggrun/aggrun/internal/preview"
	"github.com/aggrun/aggrun/pipeline/internal/checks/preflight"
	"github.com/aggrun/aggrun/pipeline/internal/checks/review"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
)

// This file is the way from aggrun's commands to pipeline/internal/checks/review. Its types are internal, so
// other programs cannot use it.

// previewLimit ends the wait for a service that has answered at first, and then no longer does.
const previewLimit = 5 * time.Minute

// Preview returns what aggrun plan prints: what a deploy of plans in place of base would do. It writes
// nothing. With o.Offline, it does not use cfg.
func Preview(ctx context.Context, cfg Config, plans, base []*planner.Plan, o preview.Options) (*preview.Report, error) {
	if o.Offline {
		return review.Offline(ctx, plans, base, o)
	}
	in, err := Inspect(ctx, cfg, plans)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	ctx, cancel := context.WithTimeout(ctx, previewLimit)
	defer cancel()
	return review.Online(ctx, reviewed{in}, plans, base, o)
}

// PreviewSchemas returns the files that let Preview check the fields of plans offline.
func PreviewSchemas(ctx context.Context, cfg Config, plans []*planner.Plan) ([]preview.SchemaFile, error) {
	in, err := Inspect(ctx, cfg, plans)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	ctx, cancel := context.WithTimeout(ctx, previewLimit)
	defer cancel()
	return review.SchemaFiles(ctx, reviewed{in}, plans)
}

// reviewed implements review.Inspector.
type reviewed struct{ *Inspector }

func (r reviewed) Check(ctx context.Context, plans, writers []*planner.Plan, sample int) ([]preflight.Report, error) {
	of := *r.Inspector
	of.cfg.Writers = writers
	return of.Check(ctx, plans, sample)
}

func (r reviewed) Group(p *planner.Plan) string { return r.cfg.groupOf(p) }
