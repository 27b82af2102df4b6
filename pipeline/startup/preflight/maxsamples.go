package preflight

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/startup/localrun"
	"github.com/aggrun/aggrun/spec"
)

// This file estimates whether the samples that exact quantiles, integral and time_weighted_mean keep fit in max_samples.
// If they do not, a shard is paused late in a long window, with all its sizes.
//
// Some records of the last window show how many values an offset adds, and history.go finds how many offsets a window spans
// in event time. Kafka's timestamps can only lower the estimate, since they make a history loaded at once look like a flood.
//
// Like all estimates, this one ignores errors, since a start does not depend on it.

// warnOfTooManySamples warns of each window size that would keep too many, if one worker has all shards.
func (c *check) warnOfTooManySamples(ctx context.Context, usable Topics) {
	plan := c.plan
	names := plan.HeldFunctions()
	if c.estimatesQuantiles() {
		names = append(names, plan.ExactQuantiles())
	}
	most := plan.Spec.MaxSamples
	if len(names) == 0 || most == 0 {
		return
	}
	histories := c.histories(ctx, usable)
	for i, size := range c.plan.Sizes() {
		w := size.Spec.Window
		length := sum(w.Longest(), w.LeastGrace())
		gaveUp := c.probe(ctx, usable, histories, length)
		byTopic := map[string]int64{}
		var values int64
		pane := cmp.Or(w.Advance, w.Longest())
		for id, h := range histories {
			ofPartition := h.valuesIn(length, pane, false)
			byTopic[id.Topic] += ofPartition
			values += ofPartition
		}
		if values <= most {
			continue
		}
		certain := certainValues(histories, size, length, pane)
		if certain > most {
			values = certain
		}
		name := "a window of " + w.Length()
		path := "window"
		if i > 0 {
			name = "rollup " + w.Length()
			path = "rollups"
		}
		var remedies string
		if c.estimatesQuantiles() {
			remedies += " " + size.FewerExactQuantiles() + "."
		}
		if len(plan.HeldFunctions()) > 0 {
			remedies += " " + sentence(size.FewerHeldSamples())
		}
		f := finding.New(finding.TooManySamples, "At the rate of recent records, %s needs about %s for %s, but max_samples is "+
			"%s. They would take at least %s MB, and a single worker would pause a shard before the window ends.%s%s If several workers "+
			"share the shards, and each stays within the limit, accept this finding with `--allow %s`.",
			name, words.Plural(values, "sample"), strings.Join(names, " and "), words.Number(most), words.Number(megabytesOf(8*values)),
			planner.LargestTopics(byTopic), remedies, finding.TooManySamples)
		f = f.Keyed(name, names, most).With("values", fmt.Sprint(values), "max_samples", most)
		if certain > most && !gaveUp {
			c.warn(path, f)
			continue
		}
		f.Severity = finding.Note
		doubt := "Some of the topics seem to pause, to slow down or to have ended"
		if gaveUp {
			doubt = "Only a part of the records that show the rate could be read"
		}
		f.Message = doubt + ", so the following may never happen. " + f.Message
		c.find(path, f)
	}
}

// estimatesQuantiles reports whether the estimate includes exact quantiles. They are too common to delay every start for
// them, and the spec does not say how long sessions and spans are.
func (c *check) estimatesQuantiles() bool {
	return c.plan.ExactQuantiles() != "" && c.Sample > 0 && c.plan.Spec.Window.Kind() == spec.KindClock
}

// certainValues returns the most values that a worker is certain to hold at once. When a partition ends, it holds those of
// the partitions that end up to half a window earlier. One that ends before that releases its last windows once it is idle,
// and whether that is soon enough depends on how fast the topics are read. If idle is off, these windows stay open.
func certainValues(histories map[stream.Partition]*history, size *planner.Plan, length, pane time.Duration) (most int64) {
	type ending struct{ at, inWindow, leftOpen int64 }
	var endings []ending
	for _, h := range histories {
		e := ending{at: h.tail.Last, inWindow: h.valuesIn(length, pane, true)}
		if size.Idle == 0 {
			open := time.Duration(e.at - size.EarliestOpenStart(e.at-size.LeastGrace))
			e.leftOpen = h.valuesIn(min(open, length), pane, true)
		}
		endings = append(endings, e)
	}
	for _, now := range endings {
		var values int64
		for _, e := range endings {
			if earlier := time.Duration(now.at - e.at); earlier > length/2 {
				values += e.leftOpen
			} else if earlier >= 0 {
				values += e.inWindow
			}
		}
		most = max(most, values)
	}
	return most
}

func megabytesOf(bytes int64) int64 { return (bytes + 1<<20 - 1) >> 20 }

// densities decodes some records of each topic.
func (c *check) densities(ctx context.Context, usable Topics, recordsOf func(topic string) []*kgo.Record) map[stream.Partition]localrun.Density {
	in := localrun.Input{Serde: c.schemas.Trial(slog.New(slog.DiscardHandler))}
	for _, a := range usable {
		in.Topics = append(in.Topics, localrun.Topic{Name: a.Name, Partitions: len(a.Partitions), Records: recordsOf(a.Name)})
	}
	all, _ := localrun.Densities(ctx, c.plan, in, c.estimatesQuantiles())
	return all
}

// histories returns what the last records show of each partition that adds values.
func (c *check) histories(ctx context.Context, usable Topics) map[stream.Partition]*history {
	now := time.Now().UnixNano()
	tails := c.cluster.Tails(ctx, usable.Names(), int64(recentRecords/len(usable)))
	all := map[stream.Partition]*history{}
	for id, d := range c.densities(ctx, usable, func(topic string) []*kgo.Record { return tails[topic].Records }) {
		if d.Values > 0 {
			all[id] = newHistory(id, tails[id.Topic], d, now)
		}
	}
	c.findDailyRates(ctx, all, tails)
	return all
}

// findDailyRates sets the dailyRate of the histories that have values of functions such as integral.
func (c *check) findDailyRates(ctx context.Context, histories map[stream.Partition]*history, tails map[string]*cluster.Tail) {
	since := map[stream.Partition]int64{}
	for _, tail := range tails {
		for _, r := range tail.Records {
			id := stream.Partition{Topic: r.Topic, ID: r.Partition}
			if h := histories[id]; h != nil && h.tail.Held > 0 {
				since[id] = max(since[id], r.Timestamp.Add(-day).UnixNano())
			}
		}
	}
	from, _ := c.cluster.Logs(ctx, cluster.NewClock()).AtTimes(since)
	for id, first := range from {
		if span := day + time.Duration(since[id]-first.Time); first.Time != stream.None && span >= time.Second {
			histories[id].dailyRate = float64(histories[id].end.Offset-first.Offset) / span.Seconds()
		}
	}
}

// probe reads earlier records, until the histories show where a window begins, or that it fits in max_samples.
func (c *check) probe(ctx context.Context, usable Topics, histories map[stream.Partition]*history, length time.Duration) (gaveUp bool) {
	const rounds = 8           // These narrow a billion offsets down to within a tenth.
	const mostBytes = 32 << 20 // of a round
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
			return false
		}
		read, _ := c.cluster.Sample(ctx, ranges, mostBytes)
		found := c.densities(ctx, usable, func(topic string) []*kgo.Record { return read.Records[topic] })
		for id, d := range found {
			histories[id].addProbe(d, ranges[id], length)
		}
		if read.IsCut || len(found) == 0 {
			return read.IsCut // Then the records are so large that further rounds would delay the start.
		}
	}
	return false
}
