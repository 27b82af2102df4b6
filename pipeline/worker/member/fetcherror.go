package member

import (
	"context"
	"fmt"

	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file turns the errors in kgo's polls into errors for the user. It is called from the readers' goroutines, and
// from the goroutine that polls the group's client.
//
// An ordinary error ends the membership, and the pipeline joins its group again. A Stop is an error that joining again
// does not cure, so it stops the pipeline, and says what the operator can do.

// fetchError returns nil if fetchErr only says that we have cut a poll short. Anything else has to end the membership,
// because kgo reports only once that it has stopped reading a partition. rest.go has the exception.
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

// firstFetchError returns the first error in a poll that ends the membership, or nil if there is none.
func (m *Membership) firstFetchError(fetches kgo.Fetches) error {
	for _, fetchErr := range fetches.Errors() {
		if err := m.fetchError(fetchErr); err != nil {
			return err
		}
	}
	return nil
}
