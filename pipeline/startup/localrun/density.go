package localrun

import (
	"context"
	"slices"
	"time"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows"
)

// Density says how much some successive records of a partition add to open windows, and when they happened.
type Density struct {
	Values int64         // as max_samples counts them, if all series are long
	Held   int64         // those of the values that functions such as integral keep
	Last   int64         // the event time of the last row, in ns
	Span   time.Duration // the event time that the rows cover, without the earliest and the latest 2%
	// Early and Late are the middles of the first and the second half of the rows.
	Early, Late Point

	rowsOfSeries map[int]float64
}

// LongShare returns the share of the rows whose series would be too long to be kept for free, if there were scale times as
// many. It is 1 if the average series would be. Otherwise each counts as a row shorter, since the records end by chance.
func (d Density) LongShare(scale float64) float64 {
	var all, long float64
	for _, rows := range d.rowsOfSeries {
		all += rows
		if (rows-1)*scale > functions.FreeSamples {
			long += rows
		}
	}
	if all*scale > functions.FreeSamples*float64(len(d.rowsOfSeries)) {
		return 1
	}
	return long / max(all, 1)
}

// Point is a place in a partition and in event time.
type Point struct {
	Offset int64
	Time   int64 // ns
}

// Densities returns the density of each partition whose records have rows.
func Densities(ctx context.Context, plan *planner.Plan, in Input, countsQuantiles bool) (map[stream.Partition]Density, error) {
	batches, err := decode(ctx, in)
	store := windows.NewStore(plan)
	quantiles, held := map[stream.Partition]int64{}, map[stream.Partition]int64{}
	points := map[stream.Partition][]Point{}
	series := map[stream.Partition][]int{}
	for i := range batches {
		b := &batches[i]
		if len(b.Times) == 0 {
			continue
		}
		source, _ := plan.SourceOf(b.Partition.Topic)
		if countsQuantiles {
			quantiles[b.Partition] += store.KeptValues(source, b, functions.Samples)
		}
		held[b.Partition] += store.KeptValues(source, b, functions.Held)
		series[b.Partition] = store.AppendSeries(series[b.Partition], source, b)
		for row, at := range b.Times {
			points[b.Partition] = append(points[b.Partition], Point{b.Offsets[row], at})
		}
	}
	all := map[stream.Partition]Density{}
	for id, rows := range points {
		n := len(rows)
		times := sortedTimes(rows)
		d := Density{Values: quantiles[id] + held[id], Held: held[id], rowsOfSeries: map[int]float64{},
			Last: rows[n-1].Time, Span: time.Duration(times[n-1-n/50] - times[n/50]),
			Early: middle(rows[:(n+1)/2]), Late: middle(rows[n/2:])}
		for _, number := range series[id] {
			d.rowsOfSeries[number]++
		}
		all[id] = d
	}
	return all, err
}

// middle returns the median offset and the median time of successive rows, which hardly depend on devices' wrong clocks.
func middle(rows []Point) Point {
	return Point{rows[len(rows)/2].Offset, sortedTimes(rows)[len(rows)/2]}
}

func sortedTimes(rows []Point) (times []int64) {
	for _, row := range rows {
		times = append(times, row.Time)
	}
	slices.Sort(times)
	return times
}
