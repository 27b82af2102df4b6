package supervisor

import (
	"context"
	"slices"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stages"
)

// SelectTopics limits a command to the sinks that the globs of --topic select, and returns the plans that have any. Without
// globs, it changes nothing. If --sink has put several topics into one sink, it is computed from all of them.
func (cfg *Config) SelectTopics(ctx context.Context, globs []string, plans []*planner.Plan) ([]*planner.Plan, error) {
	if len(globs) == 0 {
		return plans, nil
	}
	list, err := cfg.common.cluster.List(ctx, 0)
	if err != nil {
		return nil, cluster.Denied(err, "list topics")
	}
	selection, err := stages.Select(globs, list.Names(), plans, cfg.Writers)
	if err != nil {
		return nil, err
	}
	cfg.Selects = selection.Has
	return slices.DeleteFunc(slices.Clone(plans), func(p *planner.Plan) bool { return !selection.HasPipeline(p.Spec.Name) }), nil
}
