package page

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/dashboard"
	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/pipeline/core/engine"
)

// This file chooses, orders and names the series that are plotted. They all have the same window size.

// chosen is the series that are plotted.
type chosen struct {
	all     []results.Series // those with the worst problems first, and otherwise by name
	at      int              // the one of the large plot
	shown   []results.Series // with those beside it
	sinking []string

	size  int                    // 0 for window.size, 1 for the first rollup, and so on
	asked results.Series         // the series that the address names, in that size
	ranks map[results.Series]int // by sink and source topic; an empty key stands for the whole sink

	sought       []string // the words of the search, in lower case
	severalSinks bool
	seeksGroups  bool // the search names no sink, and there are more sinks with groups than a page reads
}

// sinksOf returns the sink of a shard for each window size.
func sinksOf(shard *engine.ShardStatus) []string {
	sinks := []string{shard.Sink}
	for i := range shard.Rollups {
		sinks = append(sinks, shard.Rollups[i].Sink)
	}
	return sinks
}

// sizes names the window sizes in the order of sinksOf. It is empty for a pipeline without rollups.
func (s *standing) sizes() (names []string) {
	if s.slow == nil || len(s.slow.Rollups) == 0 {
		return nil
	}
	for _, sink := range sinksOf(s.slow) {
		names = append(names, s.Plan.SizeOf(sink).Spec.Window.Length())
	}
	return names
}

// expected returns the series that are expected before results are read, which is one in each sink. Its key is the
// source topic, if that is the only one.
func (s *standing) expected(q url.Values) chosen {
	sink, key, _ := strings.Cut(q.Get("series"), " ")
	c := chosen{size: slices.Index(s.sizes(), q.Get("size")), ranks: map[results.Series]int{}}
	if c.size < 0 && s.sizes() != nil {
		c.size = slices.Index(s.sizes(), s.Plan.SizeOf(sink).Spec.Window.Length())
	}
	c.size = max(c.size, 0)
	health := s.ranking()
	for i := range s.Worker.Shards {
		shard := &s.Worker.Shards[i]
		series := results.Series{Sink: c.sinkOf(shard)}
		if slices.Contains(sinksOf(shard), sink) {
			c.asked = results.Series{Sink: series.Sink, Key: key}
		}
		if len(s.Plan.Spec.Keys()) == 0 && s.Plan.Sink("") != shard.Sink && len(shard.Partitions) > 0 {
			series.Key = shard.Partitions[0].Topic
		}
		c.all = append(c.all, series)
		c.addRanks(shard, health)
	}
	c.sought = strings.Fields(strings.ToLower(q.Get("find")))
	c.severalSinks = slices.ContainsFunc(c.all, func(other results.Series) bool { return other.Sink != c.all[0].Sink })
	c.arrange()
	c.seeksGroups = len(s.Plan.Spec.GroupBy) > 0 && len(c.all) > beside && !slices.ContainsFunc(c.all, c.matches)
	return c
}

func (c *chosen) sinkOf(shard *engine.ShardStatus) string {
	sinks := sinksOf(shard)
	return sinks[min(c.size, len(sinks)-1)] // A reload may just have changed the sizes.
}

func (c *chosen) addRanks(shard *engine.ShardStatus, health ranking) {
	whole := results.Series{Sink: c.sinkOf(shard)}
	if _, known := c.ranks[whole]; !known {
		c.ranks[whole] = health.healthy
	}
	for i := range shard.Partitions {
		topic := shard.Partitions[i].Topic
		rank := health.ofSource(shard, topic)
		c.ranks[results.Series{Sink: whole.Sink, Key: topic}] = rank
		c.ranks[whole] = min(c.ranks[whole], rank)
	}
}

// rankOf returns the rank of a series' source topic. A group has the rank of its whole sink.
func (c *chosen) rankOf(series results.Series) int {
	if rank, ok := c.ranks[series]; ok {
		return rank
	}
	return c.ranks[results.Series{Sink: series.Sink}]
}

// matches reports whether the name of a series has all words of the search. A group is also found by its sink, if that
// tells the topics apart.
func (c *chosen) matches(series results.Series) bool {
	name := series.Name()
	if c.severalSinks && results.GroupOf(series.Key) != nil {
		name += " " + series.Sink
	}
	name = strings.ToLower(name)
	return !slices.ContainsFunc(c.sought, func(word string) bool { return !strings.Contains(name, word) })
}

// arrange sorts the series, and keeps those that the search finds. If it finds none, all of them stay, because the
// groups in a sink are not known until it has been read.
func (c *chosen) arrange() {
	if len(c.sought) > 0 && slices.ContainsFunc(c.all, c.matches) {
		c.all = slices.DeleteFunc(c.all, func(s results.Series) bool { return !c.matches(s) })
	}
	slices.SortFunc(c.all, func(a, b results.Series) int { return cmp.Or(cmp.Compare(c.rankOf(a), c.rankOf(b)), a.Compare(b)) })
	c.all = slices.Compact(c.all)
}

// know replaces what was expected in the sinks that were read by what is there.
func (c *chosen) know(there []results.Series) {
	read := c.sinks()
	c.all = slices.DeleteFunc(c.all, func(s results.Series) bool {
		return slices.Contains(read, s.Sink) && slices.ContainsFunc(there, func(t results.Series) bool { return t.Sink == s.Sink })
	})
	c.all = append(c.all, there...)
	c.arrange()
}

// pick chooses the series that is asked for. Otherwise it takes the first one, unless results are delayed without an
// active problem. Then it takes the one that windows wait for.
func (c *chosen) pick(s *standing) {
	c.at = c.find(c.asked)
	if c.at < 0 && s.slow != nil && s.delayed && len(s.Problems) == 0 {
		slowest := results.Series{Sink: c.sinkOf(s.slow)}
		if q := dashboard.WaitedFor(s.slow); q != nil {
			slowest.Key = q.Topic
		}
		c.at = c.find(slowest)
	}
	c.at = max(c.at, 0)
	from := c.at / beside * beside
	c.shown = c.all[min(from, len(c.all)):min(from+beside, len(c.all))]
}

// find returns the index of a series, or else of the first one in the same sink, or else -1.
func (c *chosen) find(series results.Series) int {
	if i := slices.Index(c.all, series); i >= 0 {
		return i
	}
	return slices.IndexFunc(c.all, func(other results.Series) bool { return other.Sink == series.Sink })
}

// sinks returns the sinks of the plots. The first call decides, so that the plots of groups stay with the sinks that
// were read.
func (c *chosen) sinks() []string {
	if c.sinking == nil {
		for _, s := range c.shown {
			if !slices.Contains(c.sinking, s.Sink) {
				c.sinking = append(c.sinking, s.Sink)
			}
		}
	}
	return c.sinking
}

// idOf names a series in an address. Topics have no spaces.
func idOf(s results.Series) string { return strings.TrimSpace(s.Sink + " " + s.Key) }

// names names each series by its source topic or its group, and also by its sink if several sinks have that group.
func (c *chosen) names() []string {
	uses := map[string]int{}
	for _, s := range c.all {
		uses[s.Key]++
	}
	names := make([]string, len(c.all))
	for i, s := range c.all {
		names[i] = s.Name()
		if s.Key != "" && uses[s.Key] > 1 {
			names[i] = s.Sink + ": " + names[i]
		}
	}
	return names
}
