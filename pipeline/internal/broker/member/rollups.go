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
	missing, _ := m.Cluster.Missing(ctx, sinks)
	sinks = slices.DeleteFunc(sinks, func(sink string) bool { return errors.Is(missing[sink], kerr.UnknownTopicOrPartition) })
	ends, _, err := m.Cluster.LastWindows(ctx, m.Plan.Spec.Identity(), sinks, cluster.OrderOf(m.Plan), cluster.SinkLimit, m.Log)
	if err != nil {
		return o, err
	}
	o.Written = map[string]int64{}
	maps.Copy(o.Written, m.Origin.Written)
	for sink, end := range ends {
		if known, ok := o.Written[sink]; !ok || end > known {
			o.Written[sink] = end
		}
	}
	for _, sink := range sinks {
		if end, ok := o.Written[sink]; ok && cluster.OrderOf(m.Plan) == cluster.AnyOrder { // results do not say which shard wrote them
			m.Log.Warn("a new rollup begins no earlier than the latest result in its sink: if partitions wrote there under shard: partition, "+
				"those that were behind skip windows; aggrun backfill --only-missing computes them", "sink", sink, "latest_result", cluster.Moment(end))
		}
	}
	return o, nil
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
