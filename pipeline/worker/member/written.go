package member

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/twmb/franz-go/pkg/kerr"
)

// This file looks in sink topics for the last window that was written, so that no window is written twice where the
// group's commits cannot tell. A shard, the set of partitions that are aggregated together, then continues after it.
//
// The origin is what the pipeline's start has found out. Origin.Written has the end of the last written window, as an
// event time in ns, by sink or by shard within a sink. The functions here return an up-to-date copy of that map.

// originFor returns the origin for partitions with these commits. If the commits lack a rollup, which is a further
// window size with a sink of its own, it looks up the last window in that sink again. What the start has found may be
// out of date:
//
//  1. The start of this process looks at the rollup's sink.
//  2. Another worker writes more windows of the rollup.
//  3. A worker whose spec lacks the rollup takes over, and its commits no longer say how far the rollup had come.
func (m *Membership) originFor(ctx context.Context, committed cluster.Commits) (checkpoint.Origin, error) {
	origin := m.Origin
	rollupSinks := m.Plan.Added(committed) // of the rollups that some commit lacks
	if len(rollupSinks) == 0 {
		return origin, nil
	}
	var err error
	origin.Written, err = m.writtenWith(ctx, rollupSinks, perShard)
	if err != nil {
		return origin, err
	}
	latestEnds := map[string]int64{}
	for _, sink := range rollupSinks {
		if end, ok := origin.Written[sink]; ok {
			latestEnds[sink] = end
		}
	}
	m.warnOfLaggingShards(latestEnds)
	return origin, nil
}

// warnOfLaggingShards warns that a shard continues after the latest result in its sink, although several shards with
// their own pace may have written the results there. latestEnds has the end of its window by sink. If this plan has
// shard: partition itself, cluster.ByShard has already warned where needed.
//
// MayShardByPartition is true if the plan groups by the record's partition or key, because an earlier version with those
// groups may have had shard: partition.
func (p *Pipeline) warnOfLaggingShards(latestEnds map[string]int64) {
	if !p.Plan.MayShardByPartition() || p.Plan.ByPartition() {
		return
	}
	var found []finding.Finding
	for _, sink := range slices.Sorted(maps.Keys(latestEnds)) {
		at := cluster.Moment(latestEnds[sink])
		found = append(found, finding.Problem(finding.WindowsSkipped,
			"All partitions continue after the latest result in the sink %s, which ends at %s. If an earlier "+
				"version used "+
				"`shard: partition`, partitions that were further behind skip windows.", sink, at).
			On(sink).With("sink", sink, "latest_result", at))
	}
	p.mentionSkipped(latestEnds, found...)
}

// mentionSkipped reports windows that may be skipped, with one command that repairs all sinks. ends has the ends of the
// windows after which the shards continue. How far behind a shard was is not known, so the range has no start.
func (p *Pipeline) mentionSkipped(ends map[string]int64, found ...finding.Finding) {
	to := "latest"
	if len(ends) > 0 {
		to = cluster.Moment(slices.Max(slices.Collect(maps.Values(ends))))
	}
	command := p.Commands.Backfill("earliest", to, "--only-missing")
	for i, f := range found {
		found[i] = f.Do("Run the backfill command to write the missing results.").Run(command)
	}
	p.Problems.Mention(found...)
}

// WrittenOfDeleted returns a copy of Origin.Written for continuing after a source topic was deleted.
//
// The recreated topic may have another number of partitions. If only a record's key decides its shard, one shard could
// then get a key whose windows another shard has written. In that case all shards continue after the latest result.
func (p *Pipeline) WrittenOfDeleted(ctx context.Context, topic string) (map[string]int64, error) {
	scope := perShard
	keysMayMove := p.Plan.ShardsByKey()
	if keysMayMove {
		scope = perSink
		p.mentionSkipped(nil, finding.Problem(finding.WindowsSkipped,
			"When topic %s is recreated, its keys may be in other partitions, so all partitions will continue "+
				"after the latest result in the sink. Partitions that were further behind skip windows.", topic).On(topic))
	}
	return p.writtenWith(ctx, p.Plan.Sinks(topic), scope)
}

// writtenScope says whose last window a shard continues after, if several shards write to one sink.
type writtenScope int

const (
	perSink  writtenScope = iota // the last window of any shard
	perShard                     // its own last window, as far as the results in the sink tell
)

// writtenWith returns a copy of Origin.Written that also has the last windows which the given sinks hold by now. A sink
// that does not exist holds none. Where both have a window, the later one counts.
func (p *Pipeline) writtenWith(ctx context.Context, sinks []string, scope writtenScope) (map[string]int64, error) {
	missing, _ := p.Cluster.Missing(ctx, sinks) // A sink of which brokers cannot tell is read like the others.
	existing := slices.DeleteFunc(slices.Clone(sinks), func(sink string) bool {
		return errors.Is(missing[sink], kerr.UnknownTopicOrPartition)
	})
	// ends has the end of the latest window by sink, and no entry for a sink without results of this pipeline.
	// SinkLimit is how long the search may take.
	ends, _, err := p.Cluster.LastWindows(ctx, p.Plan, existing, cluster.SinkLimit, p.Log)
	if err != nil {
		return nil, err
	}
	if scope == perShard {
		// Under shard: partition, this traces the results to their shards. Otherwise it changes nothing.
		var skipped []finding.Finding
		ends, err = p.Cluster.ByShard(ctx, p.Plan, ends, func(f finding.Finding) { skipped = append(skipped, f) })
		if err != nil {
			return nil, err
		}
		p.mentionSkipped(ends, skipped...)
	}
	for sink, knownEnd := range p.Origin.Written {
		if end, ok := ends[sink]; !ok || knownEnd > end {
			ends[sink] = knownEnd
		}
	}
	return ends, nil
}
