package member

import (
	"context"
	"fmt"
	"time"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/broker/retry"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file turns the errors in kgo's polls into errors for the user. It is called from the readers' goroutines, and
// from the goroutine that polls the group's client.
//
// An ordinary error ends the membership, and the pipeline joins its group again. A Stop is an error that joining again
// does not cure, so it stops the pipeline, and says what the operator can do.

// fetchError returns nil if fetchErr only says that we have cut a poll short. Anything else has to end the membership,
// because kgo reports only once that it has stopped reading a partition.
func (m *Membership) fetchError(fetchErr kgo.FetchError) error {
	// kgo reports the end of a poll's context with the context's own error, and without a topic. An error that only wraps
	// one of these two comes from somewhere else.
	//nolint:errorlint // errors.Is would also match the wrapped errors.
	contextEnded := fetchErr.Err == context.DeadlineExceeded || fetchErr.Err == context.Canceled
	pollCutShort := fetchErr.Topic == "" && contextEnded
	switch {
	case pollCutShort && m.ctx.Err() == nil:
		return nil
	case m.ctx.Err() != nil:
		return m.ctx.Err()
	case retry.Session.Has(fetchErr.Err): // The error is INVALID_SESSION_TIMEOUT.
		return cluster.StopFor(fetchErr.Err, "the brokers refuse a session timeout of %v: "+
			"set --session-timeout between their group.min.session.timeout.ms "+
			"and group.max.session.timeout.ms, which are 6s and 30m by default", m.Timing.Session)
	case retry.Gone.Has(fetchErr.Err):
		// The offset is out of range. That also happens if the topic was recreated, which the next membership can deal
		// with. The age of 0 makes CheckDeleted ask the brokers now.
		if err := m.Owner.CheckDeleted(m.ctx, 0); err != nil {
			return err
		}
		return cluster.StopFor(fetchErr.Err, "topic %s, partition %d: the records to be read next are gone from "+
			"the broker (%v), because retention has removed them or the log was truncated. Start once with "+
			"--accept-offsets to continue with the next complete window, and raise the topic's retention",
			fetchErr.Topic, fetchErr.Partition, fetchErr.Err)
	}

	offsetAfterBatch, isTooLarge := cluster.AfterLargeBatch(fetchErr.Err)
	if isTooLarge { // The partition has a batch that is larger than we decompress.
		return stream.Stopf("%v. %s", fetchErr.Err, m.howToSkip(fetchErr.Topic, offsetAfterBatch))
	}

	attempted := "use consumer group " + m.Group
	if fetchErr.Topic != "" {
		attempted = fmt.Sprintf("fetch topic %s, partition %d", fetchErr.Topic, fetchErr.Partition)
	}
	if retry.Denied.Has(fetchErr.Err) { // We lack a permission.
		m.ReadDenied.Store(true) // This makes the next start check which topics we may read.
	}
	// cluster.Denied adds what was attempted to any error, and makes it a Stop only if brokers refuse the request.
	return cluster.Denied(fetchErr.Err, attempted)
}

// howToSkip tells the operator how to get past a batch of a topic that cannot be read. Under unique, the offset right
// after the batch is not enough, because deduplication starts before the group's offset and would meet the batch again.
// How much earlier it starts depends on the records there, so the advice names no exact offset.
func (m *Membership) howToSkip(topic string, offsetAfterBatch int64) string {
	dedup := planner.Open(m.Plan).UniqueOf(topic)
	switch {
	case m.Backfill != nil:
		return "A backfill cannot skip the batch, so choose a range that begins later, or wait until it has expired"
	case dedup.Label != 0:
		return fmt.Sprintf("To skip the batch, set the offset of the group well past %d, and start once with --accept-offsets. "+
			"The skipped records are not counted, but unique may still read the last %s of them or more, and with sessions "+
			"also twice window.max. If this error returns, move the offset further",
			offsetAfterBatch, words.Duration(time.Duration(dedup.Within)))
	}
	return fmt.Sprintf("To skip the batch, set the offset of the group to %d, and start once with --accept-offsets", offsetAfterBatch)
}

// firstFetchError returns the first error in a poll that ends the membership, or nil if there is none.
func (m *Membership) firstFetchError(fetches kgo.Fetches) error {
	for _, fetchErr := range fetches.Errors() {
		if err := m.fetchError(fetchErr); err != nil {
			return err
		}
	}
	return nil
}
