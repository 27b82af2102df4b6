package cluster

import (
	"context"
	"log/slog"
	"time"

	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file waits for transactions that are open in sinks. What lies after the
// beginning of an open transaction cannot be read, whether it is committed or not.

// StableBounds returns the bounds of the sinks' partitions, once everything that was in them
// at first can be read. It does not wait for what others write meanwhile.
func (c *Client) StableBounds(ctx context.Context, sinks []string, limit time.Duration, log *slog.Logger) (map[stream.Partition]checkpoint.Bounds, error) {
	high := map[stream.Partition]int64{} // as first seen
	told := false
	wait := connect.Backoff{Least: 20 * time.Millisecond, Most: time.Second}
	for deadline := time.Now().Add(limit); ; wait.Sleep(ctx) {
		bounds, err := c.Bounds(ctx, sinks)
		if err != nil {
			return nil, err
		}
		var open []stream.Partition
		for id, b := range bounds {
			if _, seen := high[id]; !seen {
				high[id] = b.End.High
			}
			if b.End.Stable < high[id] {
				open = append(open, id)
			}
		}
		switch {
		case len(open) == 0:
			return bounds, nil
		case time.Now().After(deadline):
			return nil, stream.Stopf("transactions have been open for %v in sinks %q, and may hide results of "+
				"this pipeline that were written after them. Wait until they end, or find their producer with the "+
				"find-hanging command of kafka-transactions.sh", limit, TopicsOf(open))
		case !told:
			told = true
			log.Info("Waiting for open transactions in the sink topics to end, in order to find the last results.", "sinks", TopicsOf(open))
		}
	}
}
