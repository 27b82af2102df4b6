package exporter

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/export/postgres"
)

// This file supplies what postgres.Store needs to decide whether a table that has vanished may be created again.

// noticeTables lets the monitor see each table once that other workers export to, until ctx ends. Those workers report any
// failure of the database, so here it is only retried.
func (e *Exporter) noticeTables(ctx context.Context) {
	monitor := e.Shared.use(e.Plan.Spec.Export.Database, e.Log).monitor
	noticed := map[string]bool{}
	for cluster.Pause(ctx, e.Timing.Discover/2) == nil {
		sinks, owned := e.state()
		for _, sink := range sinks {
			if noticed[sink] || slices.Contains(owned, sink) {
				continue
			}
			db, err := e.Shared.pools.Open(e.Plan.Spec.Export)
			if err != nil {
				break
			}
			exists, err := monitor.Notice(ctx, db, e.targetOf(sink))
			if failure, ok := errors.AsType[*postgres.Error](err); ok && failure.AffectsAllTables() {
				break
			}
			noticed[sink] = exists && err == nil
		}
	}
}

// canRefill implements postgres.Store.CanRefill.
func (j *job) canRefill(ctx context.Context, history postgres.History) (bool, error) {
	log := &topicLog{cluster: j.Cluster}
	existing, err := log.Topics(ctx, history.Topics, true)
	if err != nil || len(existing) < len(history.Topics) {
		return false, err
	}
	bounds, err := j.Cluster.Bounds(ctx, history.Topics)
	if err != nil {
		return false, err
	}
	for _, b := range bounds {
		if b.Start > 0 {
			return false, nil
		}
	}
	for _, settings := range j.Cluster.Settings(ctx, history.Topics) {
		if settings.Compacted() {
			return false, nil
		}
	}
	if history.OldestEnd == 0 {
		return true, nil
	}

	// Only the first records of each partition are read. If a backfill has added older windows later, the user is asked.
	isOldest := func(r *kgo.Record) bool {
		const precision = 1000 // of a time in PostgreSQL, in ns
		_, end := cluster.BoundsOf(r)
		return cluster.IsResult(r) && end < history.OldestEnd+precision
	}
	for id := range bounds {
		fetched, err := log.Fetch(ctx, map[stream.Partition]int64{id: 0})
		if err != nil {
			return false, err
		}
		if slices.ContainsFunc(fetched[id].Records, isOldest) {
			return true, nil
		}
	}
	return false, nil
}
