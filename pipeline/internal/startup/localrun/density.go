package localrun

import (
	"context"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows"
)

// Density says how much some records of a partition add to what integral and time_weighted_mean keep.
type Density struct {
	Values      int64 // as max_samples counts them
	First, Last int64 // event times, ns
}

// Densities returns the density of each partition whose records have rows.
func Densities(ctx context.Context, plan *planner.Plan, in Input) (map[stream.Partition]Density, error) {
	batches, err := decode(ctx, in)
	all, store := map[stream.Partition]Density{}, windows.NewStore(planner.Open(plan))
	for i := range batches {
		b := &batches[i]
		if len(b.Times) == 0 {
			continue
		}
		d, ok := all[b.Partition]
		if !ok {
			d.First, d.Last = b.Times[0], b.Times[0]
		}
		source, _ := plan.SourceOf(b.Partition.Topic)
		all[b.Partition] = Density{d.Values + store.HeldValues(source, b), min(d.First, slices.Min(b.Times)), max(d.Last, slices.Max(b.Times))}
	}
	return all, err
}
