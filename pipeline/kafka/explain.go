package kafka

import (
	"context"

	"github.com/aggrun/aggrun/internal/commandapi/explainapi"
	"github.com/aggrun/aggrun/internal/inquiry"
	"github.com/aggrun/aggrun/pipeline/command/explain"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
)

// Explain lists the source rows behind the results of one window, as "aggrun explain" does, and writes nothing to the
// cluster. size is one of a plan's Sizes. The options and the report are internal types, so Explain is meant for aggrun's
// own commands.
func Explain(ctx context.Context, cfg Config, size *planner.Plan, o explainapi.Options) (explainapi.Report, error) {
	size = size.Alone()[0]
	e, err := explain.New(size, o)
	if err != nil {
		return explainapi.Report{}, err
	}
	in, err := supervisor.Inspect(ctx, cfg.supervised(), []*planner.Plan{size})
	if err != nil {
		return explainapi.Report{}, err
	}
	defer in.Close()
	in.Config.Selects = e.Selects()
	src, err := in.DrySource(inquiry.Join(ctx), size)
	if err != nil {
		return explainapi.Report{}, err
	}
	return e.Run(ctx, src)
}
