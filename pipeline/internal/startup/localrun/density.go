package localrun

import (
	"cmp"
	"context"
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows"
)

// Density says how much some successive records of a partition add to open windows, and when they happened.
type Density struct {
	Values  int64 // as max_samples counts them
	Offsets int64 // that the records span, including bad records and the markers of transactions
	// Early and Late are the rows at the first and the third quartile of the event times. Unlike the extremes, these do not
	// depend on a few wrong clocks.
	Early, Late Point
}

// Point is a row's place in its partition and in event time.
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
		offsets := rows[n-1].Offset - rows[0].Offset + 1
		slices.SortStableFunc(rows, func(a, b Point) int { return cmp.Compare(a.Time, b.Time) })
		all[id] = Density{Values: values[id], Offsets: offsets, Early: rows[n/4], Late: rows[3*n/4]}
	}
	return all, err
}
