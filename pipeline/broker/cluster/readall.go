package cluster

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

// This file reads long ranges of offsets without a consumer group, for backfills and audits.

// noTimeLimit lets a read take as long as it needs. A read that ran out of time would end early without an error.
const noTimeLimit = time.Duration(math.MaxInt64)

// ReadAll calls use for each committed record in the ranges, and removes from ranges the partitions that it has
// finished. It calls progress now and then, with numbers of offsets.
//
// It stops at the first error of use, and returns that error. It also fails if any topic or batch cannot be read, or if
// compaction has removed records of the ranges.
func ReadAll(ctx context.Context, c *Client, ranges Ranges, progress func(done, total int64), use func(*kgo.Record) error) error {
	return ReadSources(ctx, c, ranges, progress, func(r *kgo.Record) error {
		if batch := records.StandsFor(r); batch != nil {
			return batch
		}
		return use(r)
	})
}

// ReadSources is ReadAll, but gives use a stand-in for each batch that cannot be read, since a spec may dismiss it.
func ReadSources(ctx context.Context, c *Client, ranges Ranges, progress func(done, total int64), use func(*kgo.Record) error) error {
	var done, total int64
	for _, offsets := range ranges {
		total += offsets.To - offsets.From
	}
	progress(0, total)

	// The callback of ReadWhole cannot return an error, so it ends the read by cancelling the context.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var useErr error
	topicErrs, readErr := c.ReadWhole(ctx, noTimeLimit, ranges, func(r *kgo.Record) {
		if useErr != nil {
			return // The records that were fetched already still arrive after the cancellation.
		}
		useErr = use(r)
		if useErr != nil {
			cancel()
		}
		done++
		if done%1024 == 0 {
			progress(done, total) // done counts records, so it lags where offsets are not records.
		}
	})
	// ReadWhole gives up on a topic that it cannot read, and reports that apart from its own error.
	for _, topicErr := range topicErrs {
		readErr = cmp.Or(readErr, topicErr)
	}
	// useErr comes first, since readErr is then usually just the cancellation.
	return cmp.Or(useErr, readErr)
}

// OffsetsOfResults returns the offsets that may hold results of windows that begin from some time on, and the bounds of all
// partitions. startTimes has that time for each sink or updates topic, in ns. It first waits for their open transactions.
//
// No result has a timestamp before its window, so each range begins at the first timestamp from that time on. It goes
// to the last stable offset, because a backfill may have written a result at any time since. offsetsBefore makes each
// range begin that much earlier.
func OffsetsOfResults(
	ctx context.Context, c *Client, startTimes map[string]int64, offsetsBefore int64, log *slog.Logger,
) (Ranges, map[stream.Partition]checkpoint.Bounds, error) {
	topics := slices.Sorted(maps.Keys(startTimes))
	bounds, err := c.StableBounds(ctx, topics, SinkLimit, log)
	if err != nil {
		return nil, nil, err
	}

	// Kafka's timestamps are whole milliseconds, and AtTimes rounds up, so the search begins a millisecond early. It
	// gives the end of the log if no record is that late.
	const millisecond = 1e6
	fromTimes := map[stream.Partition]int64{}
	for id := range bounds {
		fromTimes[id] = startTimes[id.Topic] - millisecond
	}
	found, err := c.Logs(ctx, NewClock()).AtTimes(fromTimes)

	ranges := Ranges{}
	for id, first := range found {
		firstOffset := max(first.Offset-offsetsBefore, bounds[id].Start)
		endOffset := bounds[id].End.Stable
		if firstOffset < endOffset {
			ranges[id] = checkpoint.Range{From: firstOffset, To: endOffset}
		}
	}
	return ranges, bounds, err
}
