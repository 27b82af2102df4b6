package member

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/twmb/franz-go/pkg/kerr"
)

// This file has what a membership does for rollups when it is assigned partitions.

// originFor returns the origin with the last windows in the sinks of rollups that commits lack. The start has
// looked for these, but since then a worker may have written more, and one without the rollup taken over.
func (m *Membership) originFor(ctx context.Context, committed cluster.Commits) (checkpoint.Origin, error) {
	o, sinks := m.Origin, planner.Open(m.Plan).Added(committed)
	if len(sinks) == 0 {
		return o, nil
	}
	var err error
	if o.Written, err = m.writtenWith(ctx, sinks, true); err != nil {
		return o, err
	}
	for _, sink := range sinks {
		if end, ok := o.Written[sink]; ok {
			m.warnOfLaggingShards(sink, end)
		}
	}
	return o, nil
}

// warnOfLaggingShards tells that a shard continues after the latest result in its sink, although these results may
// be those of several shards with their own pace. Under shard: partition, cluster.ByShard has warned if needed.
func (p *Pipeline) warnOfLaggingShards(sink string, latest int64) {
	if cluster.MayBeUnordered(p.Plan) && !planner.Open(p.Plan).ByPartition() {
		p.Log.Warn("all partitions continue after the latest result in the sink: if they wrote there under shard: partition, "+
			"those that were behind skip windows; aggrun backfill --only-missing computes them", "sink", sink, "latest_result", cluster.Moment(latest))
	}
}

// WrittenOfDeleted returns a copy of Origin.Written for continuing after a source topic was deleted. The next topic
// of its name may have another number of partitions. If only the key decides the shard, one shard could then get a
// key whose windows another has written, so all of them continue after the latest result.
func (p *Pipeline) WrittenOfDeleted(ctx context.Context, topic string) (map[string]int64, error) {
	keysMayMove := planner.Open(p.Plan).ShardsByKey()
	if keysMayMove {
		p.Log.Warn("keys may be in other partitions when the topic is created again, so all partitions will continue after the latest result in the sink: "+
			"those that were behind skip windows; aggrun backfill --only-missing computes them", "topic", topic)
	}
	return p.writtenWith(ctx, p.Plan.Sinks(topic), !keysMayMove)
}

// writtenWith returns a copy of Origin.Written that has the latest windows which some sinks have by now, of each
// shard if byShard is set. A sink that does not exist has none.
func (p *Pipeline) writtenWith(ctx context.Context, sinks []string, byShard bool) (map[string]int64, error) {
	missing, _ := p.Cluster.Missing(ctx, sinks)
	sinks = slices.DeleteFunc(slices.Clone(sinks), func(sink string) bool { return errors.Is(missing[sink], kerr.UnknownTopicOrPartition) })
	ends, _, err := p.Cluster.LastWindows(ctx, p.Plan, sinks, cluster.SinkLimit, p.Log)
	if err == nil && byShard {
		ends, err = p.Cluster.ByShard(ctx, p.Plan, ends, p.Log)
	}
	if err != nil {
		return nil, err
	}
	for sink, known := range p.Origin.Written {
		if end, ok := ends[sink]; !ok || known > end {
			ends[sink] = known
		}
	}
	return ends, nil
}

// logPositions logs what is special about where each window size continues.
func (p *Pipeline) logPositions(positions []checkpoint.Position) {
	for i, size := range p.Plan.Sizes() {
		own := make([]checkpoint.Position, len(positions))
		for k := range positions {
			own[k] = *positions[k].Sizes()[i]
		}
		p.logTakeover(size, own)
		p.warnOfGaps(size, own)
		p.logAddedRollup(size, own)
	}
}

// logAddedRollup logs with which window a new rollup begins.
func (p *Pipeline) logAddedRollup(size *planner.Plan, positions []checkpoint.Position) {
	closed := map[string]int64{}
	for _, pos := range positions {
		if at, ok := closed[size.Shard(pos.Partition)]; pos.Added && (!ok || pos.Checkpoint.Closed > at) {
			closed[size.Shard(pos.Partition)] = pos.Checkpoint.Closed
		}
	}
	for _, shard := range slices.Sorted(maps.Keys(closed)) {
		from := "the first record"
		if closed[shard] != stream.None {
			from = cluster.Moment(closed[shard])
		}
		p.Log.Info("a rollup begins; aggrun backfill --only-missing computes its earlier windows", "size", size.Spec.Window.Length(), "shard", shard, "windows_from", from)
	}
}
