package preflight

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/startup/localrun"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/aggrun/aggrun/spec"
)

// This file estimates whether the samples that exact quantiles, integral and time_weighted_mean keep fit in max_samples.
// If they do not, the pipeline stops late in a long window, with all its sizes.
//
// Only event times count, because Kafka's timestamps make a history that was loaded at once look like a flood. The last
// records of a partition show how many values an offset adds. They can overstate the rate, though: if 6,000 devices report
// in the first second of each minute, they suggest 6,000 records a second. So the rate is measured from earlier records,
// which at that rate would be one window before them. Those turn out to be 60 windows old, which gives 100 a second.
//
// Like all estimates, this one ignores errors, since a start does not depend on it.

// warnOfHeldSamples warns of each window size that would keep too many, if one worker has all shards.
func (c *check) warnOfHeldSamples(ctx context.Context, usable Topics) {
	plan := planner.Open(c.plan)
	names := plan.HeldFunctions()
	var kinds []functions.Kind
	if len(names) > 0 {
		kinds = append(kinds, functions.Held)
	}
	// Quantiles are too common to delay every start for them, and the spec does not say how long sessions and spans are.
	hasQuantiles := plan.ExactQuantiles() != "" && c.Sample > 0 && plan.Spec.Window.Kind() == spec.KindClock
	if hasQuantiles {
		names = append(names, plan.ExactQuantiles())
		kinds = append(kinds, functions.Samples)
	}
	most := plan.Spec.MaxSamples
	if len(kinds) == 0 || most == 0 {
		return
	}
	tails := c.cluster.Tails(ctx, usable.Names(), int64(recentRecords/len(usable)))
	recent := c.densities(ctx, usable, tails, kinds)
	for i, size := range c.plan.Sizes() {
		w := size.Spec.Window
		byTopic, values := c.valuesIn(ctx, usable, tails, recent, sum(w.Longest(), w.Grace))
		if values <= most {
			continue
		}
		name := "a window of " + w.Length()
		path := "window"
		if i > 0 {
			name = "rollup " + w.Length()
			path = "rollups"
		}
		var remedies string
		if hasQuantiles {
			remedies += " " + planner.Open(size).FewerExactQuantiles() + "."
		}
		if kinds[0] == functions.Held {
			remedies += " " + sentence(planner.Open(size).FewerHeldSamples())
		}
		f := finding.New(finding.TooManySamples, "At the rate of recent records, %s needs about %s for %s, but max_samples is "+
			"%s. They would take at least %s MB, and a single worker would stop before the window ends.%s%s If several workers "+
			"share the shards, and each stays within the limit, accept this warning with `--allow %s`.",
			name, words.Plural(values, "sample"), strings.Join(names, " and "), words.Number(most), words.Number(megabytesOf(8*values)),
			planner.LargestTopics(byTopic), remedies, finding.TooManySamples)
		c.warn(path, f.Keyed(name, names, most).With("values", fmt.Sprint(values), "max_samples", most))
	}
}

func megabytesOf(bytes int64) int64 { return (bytes + 1<<20 - 1) >> 20 }

// densities decodes some records of each topic.
func (c *check) densities(ctx context.Context, usable Topics, of map[string]*cluster.Tail, kinds []functions.Kind) map[stream.Partition]localrun.Density {
	in := localrun.Input{Serde: c.schemas.Trial(slog.New(slog.DiscardHandler))}
	for _, a := range usable {
		in.Topics = append(in.Topics, localrun.Topic{Name: a.Name, Partitions: len(a.Partitions), Records: of[a.Name].Records})
	}
	all, _ := localrun.Densities(ctx, c.plan, in, kinds)
	return all
}

// valuesIn estimates how many values the topics add in some event time. recent has the densities of the tails. It reads no
// further records, and returns 0, if these show that the values are far from max_samples.
func (c *check) valuesIn(
	ctx context.Context, usable Topics, tails map[string]*cluster.Tail, recent map[stream.Partition]localrun.Density, length time.Duration,
) (byTopic map[string]int64, total int64) {
	// A few records can understate the rate by chance, but hardly by more than this factor.
	const margin = 2
	valuesAt := func(d localrun.Density, rate float64) float64 {
		return rate * length.Seconds() * float64(d.Values) / float64(d.Offsets)
	}
	var atMost float64
	earlier := cluster.Ranges{}
	for id, d := range recent {
		if d.Values == 0 {
			continue
		}
		rate := offsetsPerSecond(d.Early, d.Late)
		atMost += valuesAt(d, margin*rate)
		back := max(rate*length.Seconds(), float64(d.Offsets))
		from := int64(max(float64(d.Late.Offset)-back, float64(tails[id.Topic].Bounds[id].Start)))
		earlier[id] = checkpoint.Range{From: from, To: min(from+cluster.TailLeast, d.Late.Offset+1)}
	}
	if atMost <= float64(c.plan.Spec.MaxSamples) {
		return nil, 0
	}
	byTopic = map[string]int64{}
	for id, before := range c.densities(ctx, usable, c.readRanges(ctx, usable, earlier), nil) {
		d := recent[id]
		rate := offsetsPerSecond(before.Early, d.Late)
		if d.Late.Time-before.Early.Time < int64(min(time.Second, length/2)) || math.IsInf(rate, 1) {
			continue // The partition is too young to have a rate.
		}
		values := int64(valuesAt(d, min(rate, margin*offsetsPerSecond(d.Early, d.Late))))
		byTopic[id.Topic] += values
		total += values
	}
	return byTopic, total
}

// offsetsPerSecond returns the rate between two points. It is infinite unless the second is later in both respects.
func offsetsPerSecond(from, to localrun.Point) float64 {
	if to.Offset <= from.Offset || to.Time <= from.Time {
		return math.Inf(1)
	}
	return float64(to.Offset-from.Offset) / time.Duration(to.Time-from.Time).Seconds()
}

// readRanges returns as many of the records in some ranges as it can read, for each topic.
func (c *check) readRanges(ctx context.Context, usable Topics, ranges cluster.Ranges) map[string]*cluster.Tail {
	read := map[string]*cluster.Tail{}
	for _, a := range usable {
		read[a.Name] = &cluster.Tail{}
	}
	_, _ = c.cluster.Read(ctx, 10*time.Second, ranges, func(r *kgo.Record) {
		read[r.Topic].Records = append(read[r.Topic].Records, records.Clone(r))
	})
	return read
}
