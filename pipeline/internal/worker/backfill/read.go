package backfill

import (
	"cmp"
	"context"
	"math"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file has the loop that reads ranges of offsets without a consumer group. It serves the scan of the source, and
// the reading of sinks and updates topics.

// noTimeLimit lets a read take as long as it needs. A read that ran out of time would end early without an error.
const noTimeLimit = time.Duration(math.MaxInt64)

// readRanges calls use for each committed record in the ranges, and removes from ranges the partitions that it has
// finished. It reports its progress under the name step, unless that is "".
//
// It stops at the first error of use, and returns that error. It also fails if any topic cannot be read, or if
// compaction has removed records of the ranges.
func (j *Job) readRanges(ctx context.Context, step string, ranges cluster.Ranges, use func(*kgo.Record) error) error {
	var done, total int64
	for _, offsets := range ranges {
		total += offsets.To - offsets.From
	}
	j.reportProgress(step, 0, total)

	// The callback of ReadWhole cannot return an error, so it ends the read by cancelling the context.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var useErr error
	topicErrs, readErr := j.Cluster.ReadWhole(ctx, noTimeLimit, ranges, func(r *kgo.Record) {
		if useErr != nil {
			return // The records that were fetched already still arrive after the cancellation.
		}
		useErr = use(r)
		if useErr != nil {
			cancel()
		}
		done++
		if done%recordsPerBatch == 0 {
			j.reportProgress(step, done, total) // done counts records, so it lags where offsets are not records.
		}
	})
	// ReadWhole gives up on a topic that it cannot read, and reports that apart from its own error.
	for _, topicErr := range topicErrs {
		readErr = cmp.Or(readErr, topicErr)
	}
	// useErr comes first, since readErr is then usually just the cancellation.
	return cmp.Or(useErr, readErr)
}
