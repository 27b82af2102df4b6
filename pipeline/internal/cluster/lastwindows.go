package cluster

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/stream"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file finds the last results that sinks have of a pipeline.

// Each read of sinks goes sinkMore times as far back in a partition as the one
// before, until it finds a record of this pipeline. All reads together take no longer
// than SinkLimit.
const (
	sinkFew   = 16
	sinkMore  = 16
	SinkLimit = 2 * time.Minute
)

// LastWindows returns the end of the last window of which a sink has a result, ns. Sinks
// without a result are left out. trimmed lists those of them that have lost records. In each partition, a pipeline's results are in the
// order of their windows' ends, so the last one decides. Records that other pipelines
// wrote after it, or did not commit, are passed over. No record is kept, and none is
// read twice. A sink counts as one without our results only after it was read
// completely.
func (c *Client) LastWindows(ctx context.Context, pipeline string, sinks []string, limit time.Duration, log *slog.Logger) (last map[string]int64, trimmed []string, err error) {
	left, err := c.StableBounds(ctx, sinks, limit, log)
	if err != nil {
		return nil, nil, err
	}
	cut := map[string]bool{}
	for id, b := range left {
		cut[id.Topic] = cut[id.Topic] || b.Start > 0
	}
	found := map[stream.Partition]int64{}
	passed, deadline := 0, time.Now().Add(limit)
	for few := int64(sinkFew); len(left) > 0; few *= sinkMore {
		unread := lastOf(left, func(string) int64 { return few })
		failed, err := c.Read(ctx, time.Until(deadline), unread, func(rec *kgo.Record) {
			passed++
			if end, ours := records.WindowEnd(rec, pipeline); ours {
				later(found, stream.Partition{Topic: rec.Topic, ID: rec.Partition}, end)
			}
		})
		if err != nil {
			return nil, nil, err
		}
		for _, err := range failed {
			return nil, nil, err
		}
		if len(unread) > 0 {
			return nil, nil, stream.Stopf("sinks %q cannot be looked through for results of this pipeline within %v: their last %d records were looked at; "+
				"if it has none there, say by --start where it begins; else use --start with a time after them, or other sinks", TopicsOf(slices.Collect(maps.Keys(unread))), limit, passed)
		}
		for id, b := range left {
			_, ok := found[id]
			if b.End.Stable -= few; ok || b.End.Stable <= b.Start {
				delete(left, id)
			} else {
				left[id] = b
			}
		}
	}
	last = map[string]int64{}
	for id, end := range found {
		later(last, id.Topic, end)
	}
	for _, sink := range sinks {
		if _, has := last[sink]; !has && cut[sink] {
			trimmed = append(trimmed, sink)
		}
	}
	return last, trimmed, nil
}

// later keeps the latest end of each key.
func later[K comparable](ends map[K]int64, of K, end int64) {
	if known, ok := ends[of]; !ok || end > known {
		ends[of] = end
	}
}
