package cluster

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file waits for open transactions. What lies after the beginning of an open transaction cannot be read, whether it
// is committed or not.

// HighMarks has the high watermark of each partition, as it was first seen.
type HighMarks map[stream.Partition]int64

// AwaitStable waits until all records of some topics that are below their marks can be read, or until a deadline. It adds
// the missing marks, and does not wait for what others write meanwhile. It calls waiting before its first pause. open has
// the partitions in which a transaction still hides records, sorted.
func AwaitStable(
	ctx context.Context, c *Client, topics []string, marks HighMarks, deadline time.Time, waiting func(open []stream.Partition),
) (bounds map[stream.Partition]checkpoint.Bounds, open []stream.Partition, err error) {
	wait := connect.Backoff{Least: 20 * time.Millisecond, Most: time.Second}
	for attempt := 0; ; attempt++ {
		if bounds, err = c.Bounds(ctx, topics); err != nil {
			return nil, nil, err
		}
		open = nil
		for id, b := range bounds {
			if _, seen := marks[id]; !seen {
				marks[id] = b.End.High
			}
			if b.End.Stable < min(marks[id], b.End.High) { // The log may have been recreated since.
				open = append(open, id)
			}
		}
		slices.SortFunc(open, stream.Partition.Compare)
		if len(open) == 0 || time.Now().After(deadline) {
			return bounds, open, nil
		}
		if attempt == 0 {
			waiting(open)
		}
		wait.Sleep(ctx)
	}
}

// FindHangingAdvice is what to do about a transaction that does not end.
const FindHangingAdvice = "Wait until they end, or find their producer with the find-hanging command of kafka-transactions.sh"

// StableBounds returns the bounds of the sinks' partitions, once everything that was in them at first can be read.
func (c *Client) StableBounds(ctx context.Context, sinks []string, limit time.Duration, log *slog.Logger) (map[stream.Partition]checkpoint.Bounds, error) {
	bounds, open, err := AwaitStable(ctx, c, sinks, HighMarks{}, time.Now().Add(limit), func(open []stream.Partition) {
		log.Info("Waiting for open transactions in the sink topics to end, in order to find the last results.", "sinks", TopicsOf(open))
	})
	if len(open) > 0 {
		return nil, stream.Stopf("transactions have been open for %v in sinks %q, and may hide results of "+
			"this pipeline that were written after them. %s", limit, TopicsOf(open), FindHangingAdvice)
	}
	return bounds, err
}

// NamePartitions returns a list such as "orders/0, orders/3" for a message.
func NamePartitions(ids []stream.Partition) string {
	names := make([]string, len(ids))
	for i, id := range ids {
		names[i] = id.ShardName()
	}
	return words.List(names, 8)
}
