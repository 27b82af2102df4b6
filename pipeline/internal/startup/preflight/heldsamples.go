package preflight

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/startup/localrun"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/aggrun/aggrun/spec"
)

// This file estimates whether the samples that exact quantiles, integral and time_weighted_mean keep fit in max_samples.
// If they do not, the pipeline stops late in a long window, with all its sizes.
//
// Only event times count, because Kafka's timestamps make a history that was loaded at once look like a flood. Some
// records of the last window show how many values an offset adds, and history.go finds how many offsets a window spans.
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
	histories := c.histories(ctx, usable, kinds)
	for i, size := range c.plan.Sizes() {
		w := size.Spec.Window
		length := sum(w.Longest(), w.Grace)
		c.probe(ctx, usable, kinds, histories, length)
		byTopic, values := valuesIn(histories, length, true)
		isLikely := values > most
		if !isLikely {
			byTopic, values = valuesIn(histories, length, false)
		}
		if values <= most || !hasQuantiles && c.fitsOnAverage(ctx, usable, histories, length) {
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
			remedies += " " + planner.FewerExactQuantiles(planner.Open(size)) + "."
		}
		if kinds[0] == functions.Held {
			remedies += " " + sentence(planner.Open(size).FewerHeldSamples())
		}
		f := finding.New(finding.TooManySamples, "At the rate of recent records, %s needs about %s for %s, but max_samples is "+
			"%s. They would take at least %s MB, and a single worker would stop before the window ends.%s%s If several workers "+
			"share the shards, and each stays within the limit, accept this finding with `--allow %s`.",
			name, words.Plural(values, "sample"), strings.Join(names, " and "), words.Number(most), words.Number(megabytesOf(8*values)),
			planner.LargestTopics(byTopic), remedies, finding.TooManySamples)
		f = f.Keyed(name, names, most).With("values", fmt.Sprint(values), "max_samples", most)
		if isLikely {
			c.warn(path, f)
			continue
		}
		f.Severity = finding.Note
		f.Message = "The records so far fit, and no more seem to be arriving. " + f.Message
		c.find(path, f)
	}
}

// fitsOnAverage reports whether a window shorter than a day fits in max_samples at the rate of a whole day. That excuses
// integrals, since a burst usually comes from many series with a few samples each, which do not count towards the limit.
func (c *check) fitsOnAverage(ctx context.Context, usable Topics, histories map[stream.Partition]*history, length time.Duration) bool {
	const day = 24 * time.Hour
	if length >= day {
		return false
	}
	c.probe(ctx, usable, nil, histories, day)
	var values float64
	for _, h := range histories {
		values += h.perOffset() * h.meanOffsetsIn(length, day)
	}
	return values <= float64(c.plan.Spec.MaxSamples)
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

// histories returns what the last records show of each partition that adds values.
func (c *check) histories(ctx context.Context, usable Topics, kinds []functions.Kind) map[stream.Partition]*history {
	now := time.Now().UnixNano()
	tails := c.cluster.Tails(ctx, usable.Names(), int64(recentRecords/len(usable)))
	all := map[stream.Partition]*history{}
	for id, d := range c.densities(ctx, usable, tails, kinds) {
		if d.Values > 0 {
			all[id] = newHistory(id, tails[id.Topic], d, now)
		}
	}
	return all
}

// probe reads earlier records, until the histories show where a window begins, or that it fits in max_samples.
// Unless kinds is nil, it also counts the values in these records.
func (c *check) probe(ctx context.Context, usable Topics, kinds []functions.Kind, histories map[stream.Partition]*history, length time.Duration) {
	const rounds = 8 // These narrow a billion offsets down to within a tenth.
	for range rounds {
		var atMost float64
		ranges := cluster.Ranges{}
		for id, h := range histories {
			atMost += h.valuesAtMost(length)
			if next, ok := h.nextProbe(length); ok {
				ranges[id] = next
			}
		}
		if atMost <= float64(c.plan.Spec.MaxSamples) {
			return
		}
		found := c.densities(ctx, usable, c.readRanges(ctx, usable, ranges), kinds)
		if len(found) == 0 {
			return
		}
		for id, d := range found {
			histories[id].add(d.Early)
			if kinds != nil {
				histories[id].addDensity(d, ranges[id], length)
			}
		}
	}
}

// readRanges returns as many of the records in some ranges as it can read, for each topic.
func (c *check) readRanges(ctx context.Context, usable Topics, ranges cluster.Ranges) map[string]*cluster.Tail {
	read := map[string]*cluster.Tail{}
	for _, a := range usable {
		read[a.Name] = &cluster.Tail{}
	}
	_, _ = c.cluster.Read(ctx, 10*time.Second, maps.Clone(ranges), func(r *kgo.Record) {
		read[r.Topic].Records = append(read[r.Topic].Records, records.Clone(r))
	})
	return read
}
