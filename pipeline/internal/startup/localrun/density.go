package localrun

import (
	"context"
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows"
)

// Density says how much some successive records of a partition add to open windows, and when they happened.
type Density struct {
	Values int64 // as max_samples counts them
	// Early and Late are the middles of the first and the second half of the rows.
	Early, Late Point
}

// Point is a place in a partition and in event time.
type Point struct {
	Offset int64
	Time   int64 // ns
}

// Densities returns the density of each partition whose records have rows. It counts the values that accumulators of the
// given kinds keep.
func Densities(ctx context.Context, plan *planner.Plan, in Input, kinds []functions.Kind) (map[stream.Partition]Density, error) {
	batches, err := decode(ctx, in)
	store := windows.NewStore(planner.Open(plan))
	values := map[stream.Partition]int64{}
	points := map[stream.Partition][]Point{}
	for i := range batches {
		b := &batches[i]
		if len(b.Times) == 0 {
			continue
		}
		source, _ := plan.SourceOf(b.Partition.Topic)
		for _, kind := range kinds {
			values[b.Partition] += store.KeptValues(source, b, kind)
		}
		for row, at := range b.Times {
			points[b.Partition] = append(points[b.Partition], Point{b.Offsets[row], at})
		}
	}
	all := map[stream.Partition]Density{}
	for id, rows := range points {
		n := len(rows)
		all[id] = Density{Values: values[id], Early: middle(rows[:(n+1)/2]), Late: middle(rows[n/2:])}
	}
	return all, err
}

// middle returns the median offset and the median time of successive rows, which hardly depend on devices' wrong clocks.
func middle(rows []Point) Point {
	var times []int64
	for _, row := range rows {
		times = append(times, row.Time)
	}
	slices.Sort(times)
	return Point{rows[len(rows)/2].Offset, times[len(rows)/2]}
}
