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
	if o.Written, err = m.WrittenWith(ctx, sinks); err != nil {
		return o, err
	}
	for _, sink := range sinks {
		if end, ok := o.Written[sink]; ok && cluster.MayBeUnordered(m.Plan) { // results do not say which shard wrote them
			m.Log.Warn("a new rollup begins no earlier than the latest result in its sink: if partitions wrote there under shard: partition, "+
				"those that were behind skip windows; aggrun backfill --only-missing computes them", "sink", sink, "latest_result", cluster.Moment(end))
		}
	}
	return o, nil
}

// WrittenWith returns a copy of Origin.Written that has the latest windows which some sinks have by now.
// A sink that does not exist has none.
func (p *Pipeline) WrittenWith(ctx context.Context, sinks []string) (map[string]int64, error) {
	missing, _ := p.Cluster.Missing(ctx, sinks)
	sinks = slices.DeleteFunc(slices.Clone(sinks), func(sink string) bool { return errors.Is(missing[sink], kerr.UnknownTopicOrPartition) })
	ends, _, err := p.Cluster.LastWindows(ctx, p.Plan, sinks, cluster.SinkLimit, p.Log)
	for sink, known := range p.Origin.Written {
		if end, ok := ends[sink]; !ok || known > end {
			ends[sink] = known
		}
	}
	return ends, err
}

// tellPositions logs what is special about where each window size continues.
func (p *Pipeline) tellPositions(positions []checkpoint.Position) {
	for i, size := range p.Plan.Sizes() {
		own := make([]checkpoint.Position, len(positions))
		for k := range positions {
			own[k] = *positions[k].Sizes()[i]
		}
		p.tellTakeover(size, own)
		p.warnOfGaps(size, own)
		p.tellAdded(size, own)
	}
}

// tellAdded logs with which window a new rollup begins.
func (p *Pipeline) tellAdded(size *planner.Plan, positions []checkpoint.Position) {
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
