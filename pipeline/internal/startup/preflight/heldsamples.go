package preflight

import (
	"context"
	"log/slog"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/startup/localrun"
)

// This file estimates whether the samples that integral and time_weighted_mean keep fit in max_samples. If they do
// not, the pipeline stops late in a long window, with all its sizes.

// warnOfHeldSamples warns of each window size that would keep too many, if one worker has all shards.
func (c *check) warnOfHeldSamples(ctx context.Context, usable Topics) {
	held := planner.Open(c.plan).HeldFunctions()
	if len(held) == 0 || c.plan.Spec.MaxSamples == 0 {
		return
	}
	perSecond := c.heldPerSecond(ctx, usable)
	for i, size := range c.plan.Sizes() {
		w, path := size.Spec.Window, "window"
		name := "a window of " + w.Length()
		if i > 0 {
			name, path = "rollup "+w.Length(), "rollups"
		}
		if values := perSecond * sum(w.Longest(), w.Grace).Seconds(); values > float64(c.plan.Spec.MaxSamples) {
			most := c.plan.Spec.MaxSamples
			f := finding.New(finding.TooManySamples, "At the rate of recent records, %s needs about %s for %s, "+
				"but max_samples is %s. The pipeline would stop before the window ends. %s",
				name, words.Plural(int64(values), "sample"), strings.Join(held, " and "), words.Number(most),
				sentence(planner.Open(size).FewerHeldSamples()))
			c.warn(path, f.Keyed(name, held, most).With("values", strconv.FormatFloat(values, 'f', 0, 64), "max_samples", most))
		}
	}
}

// heldPerSecond estimates how many values the topics add each second. It returns 0 after an error, since a start does
// not depend on an estimate.
//
// The event times of the last records mislead if devices report all at once, and the timestamps of the last day if
// history was loaded. Both give too much then, so the lower estimate counts.
func (c *check) heldPerSecond(ctx context.Context, usable Topics) (sum float64) {
	in := localrun.Input{Serde: c.schemas.Trial(slog.New(slog.DiscardHandler))}
	records := map[stream.Partition]float64{}
	tails := c.cluster.Tails(ctx, usable.Names(), int64(recentRecords/len(usable)))
	for _, a := range usable {
		in.Topics = append(in.Topics, localrun.Topic{Name: a.Name, Partitions: len(a.Partitions), Records: tails[a.Name].Records})
		for _, r := range tails[a.Name].Records {
			records[stream.Partition{Topic: r.Topic, ID: r.Partition}]++
		}
	}
	densities, err := localrun.Densities(ctx, c.plan, in)
	if err != nil || len(densities) == 0 {
		return 0
	}
	rates := recordsPerSecond(c.cluster.Logs(ctx, cluster.NewClock()), slices.Collect(maps.Keys(densities)))
	for id, d := range densities {
		byEventTime, byTimestamps := perSecond(records[id], d.Last-d.First), math.Inf(1)
		if rate, ok := rates[id]; ok {
			byTimestamps = rate
		}
		if rate := min(byEventTime, byTimestamps); !math.IsInf(rate, 0) {
			sum += rate * float64(d.Values) / records[id]
		}
	}
	return sum
}

// perSecond is the rate of records that span some ns. It is infinite if that is too short to tell.
func perSecond(records float64, span int64) float64 {
	if span < int64(time.Second) {
		return math.Inf(1)
	}
	return (records - 1) / time.Duration(span).Seconds()
}

// recordsPerSecond returns the rate of each partition in the day before its newest timestamp, as far as brokers tell.
func recordsPerSecond(l cluster.Logs, ids []stream.Partition) map[stream.Partition]float64 {
	bounds, err := l.Bounds(ids)
	if err != nil {
		return nil
	}
	newest, _ := l.Newest(ids)
	since := map[stream.Partition]int64{}
	for id, t := range newest {
		if t != stream.None {
			since[id] = t - int64(24*time.Hour)
		}
	}
	from, _ := l.AtTimes(since)
	rates := map[stream.Partition]float64{}
	for id, first := range from {
		if first.Time != stream.None {
			rates[id] = perSecond(float64(bounds[id].End.High-first.Offset), newest[id]-first.Time)
		}
	}
	return rates
}
