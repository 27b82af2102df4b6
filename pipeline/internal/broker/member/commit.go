package member

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// errAssignmentChanged means that the assignment changed after the commit was built.
var errAssignmentChanged = errors.New("the assignment changed")

// endLimit is how long kgo may take to end a transaction, or to give up. After that it
// hangs, and the process is given up.
const endLimit = 5 * time.Minute

// Commit implements engine.Client.
func (m *Membership) Commit(c *engine.Commit) (bool, error) {
	return m.CommitGradually(c, func(int) {})
}

// CommitGradually implements engine.Gradual.
func (m *Membership) CommitGradually(c *engine.Commit, compute func(n int)) (bool, error) {
	if m.queue.generation() != c.Generation {
		return false, nil // it would be refused at the end; the next poll returns what changed
	}
	m.Watch.Works(status.Committing)
	all := c.Results // and their versions for updates topics
	if len(c.Updates) > 0 {
		all = slices.Concat(c.Results, c.Updates)
	}
	if blocked, err := m.checkForbidden(c, all); blocked || err != nil {
		return false, err
	}
	if len(c.DeadLetters) > 0 {
		if ready, err := m.prepareDeadLetterTopic(); !ready || err != nil {
			return false, err
		}
	}
	if saved, err := m.saveState(c); !saved {
		return false, err
	}
	m.warnOfOldResults(c.Results)
	records := m.outboxOf(c, all, compute)
	began := time.Now()
	if err := m.Serde.Prepare(m.ctx, all, &m.outgoing); err != nil {
		return false, err
	}
	committed, err := m.transact(c, records)
	if m.overrun.ended(committed, time.Now()) && err == nil {
		err = errOverrun
	}
	m.Watch.Committed(c, began, committed)
	if committed {
		m.backoff.Reset()
		m.unexplainedAborts = 0
		m.Results += int64(len(c.Results) + c.Unlisted)
		m.LastCommit = time.Now()
	}
	return committed, err
}

func (m *Membership) transact(c *engine.Commit, records *outbox) (bool, error) {
	records.encodeWhile(m.lastTransaction.busy)
	m.lastTransaction.await()
	m.throttle.await(m.ctx)
	m.overrun.beganAt = time.Now()
	if err := m.tx.Begin(); err != nil {
		return false, cluster.Denied(err, "begin a transaction")
	}
	if len(c.Updates) > 0 {
		// A stale version does lasting harm in an updates topic, so this does not rely on the clock, which may have stood
		// still with a suspended machine.
		m.lease.expire()
	}
	if failed := m.produce(c, records); failed != nil {
		return false, m.abort(failed)
	}
	return m.commitWithOffsets(c)
}

// produce writes the records and waits for all of them. It returns nil if none failed.
// kgo would commit the records that succeeded, so each failure has to be known before
// the transaction ends.
func (m *Membership) produce(c *engine.Commit, records *outbox) *produceOutcomes {
	var all produceOutcomes
	kept := all.add // one function for all records: each use of the method makes a new one
	next, n := 0, records.count()
	for few := m.throttle.begin(n); next < n; few = min(2*few, n) {
		some := min(few, records.ready(next))
		if !m.mayProduce(c) {
			return &produceOutcomes{err: errUnconfirmed}
		}
		all.pending.Add(some)
		for range some {
			r := records.at(next)
			m.tx.Produce(m.ctx, r, kept)
			m.compressor.unsent.add(r)
			next++
		}
		if err := m.tx.Client().Flush(m.ctx); err != nil {
			return &produceOutcomes{err: err} // the callbacks of all may still run
		}
		all.pending.Wait() // Flush does not wait for a record that kgo never buffered
		more := m.throttle.wrote(some)
		if all.err != nil {
			return &all
		}
		if !more && next < n {
			if m.throttle.worthAborting(n) {
				return &produceOutcomes{err: errTooFast}
			}
			m.throttle.await(m.ctx)
			few = (m.throttle.limit() + 1) / 2
		}
	}
	m.throttle.wroteAll()
	return nil
}

// abort ends a transaction in which records could not be written. It returns nil after
// a wait if the same content may be tried again. Otherwise the error says what follows:
// shards stop, a new membership begins, or the pipeline stops.
func (m *Membership) abort(failed *produceOutcomes) error {
	if _, err := m.endTransaction(m.ctx, kgo.TryAbort); err != nil {
		return fmt.Errorf("abort after %w: %w", failed.err, err)
	}
	switch {
	case m.ctx.Err() != nil:
		return m.ctx.Err()
	case errors.Is(failed.err, errTooFast):
		return nil
	case errors.Is(failed.err, errUnconfirmed):
		m.backoff.Sleep(m.ctx) // kgo's own heartbeat finds out what has happened
		return nil
	case retry.Fenced.Has(failed.err):
		return failed.err
	case !m.uncompressed && isCompression(failed.err):
		m.uncompressed = true
		return errCompressed
	case isPermanent(failed.err):
		return cluster.StopFor(failed.err, "results cannot be written: %v", failed.err)
	}
	// Before transaction.version=2, one denied topic makes the producer itself fail, with that topic's error.
	if _, _, err := m.tx.Client().ProducerID(m.ctx); errors.Is(err, kerr.TopicAuthorizationFailed) {
		return m.handleFailedProducer(failed.byTopic)
	}
	return m.handleProduceErrors(failed.byTopic)
}

// commitWithOffsets commits with the worker's own offsets. If it returns false without an error, the
// transaction was aborted, and the same content may be tried again.
func (m *Membership) commitWithOffsets(c *engine.Commit) (bool, error) {
	sent := false
	offsets := kgo.PreTxnCommitFnContext(m.ctx, func(req *kmsg.TxnOffsetCommitRequest) error {
		if m.queue.generation() != c.Generation {
			return errAssignmentChanged
		}
		req.Topics = m.encodeOffsets(c.Offsets) // never what kgo filled in: the ends of what it polled
		sent = true
		return nil
	})
	committed, err := m.endTransaction(offsets, kgo.TryCommit)
	switch {
	case errors.Is(err, errAssignmentChanged):
		return false, nil
	case errors.Is(err, kerr.OffsetMetadataTooLarge):
		return false, cluster.StopFor(err, "the broker refuses the metadata of our commits (up to %d bytes): raise its offset.metadata.max.bytes to 4096 or more", longestMetadata(c.Offsets))
	case err != nil:
		m.Watch.Doubts()
		return false, cluster.Denied(err, "end a transaction that reads the source and writes the sinks")
	case committed:
		return true, nil
	case !sent:
		m.backoff.Sleep(m.ctx) // without our offsets nothing was committed
		return false, nil
	}
	return false, m.afterUnexplainedAbort(c)
}

// ErrInDoubt ends a membership that did not learn the outcome of its transaction. kgo refuses
// every later one. The next membership reads the outcome from the group's offsets.
var ErrInDoubt = errors.New("the outcome of a transaction is unknown")

// endTransaction ends the transaction. The end of the membership does not cancel it: a transaction that is
// half ended is worse than a wait. But kgo asks until the coordinator answers, so the wait is
// limited to the time after which the broker aborts.
func (m *Membership) endTransaction(ctx context.Context, how kgo.TransactionEndTry) (committed bool, err error) {
	m.Watch.Works(status.Ending)
	defer m.Watch.Works(status.Committing) // the requests after it have no time limit
	watchdog := time.AfterFunc(endLimit, func() {
		m.Fatal(fmt.Errorf("pipeline %s: a transaction has not ended for %v", m.Plan.Spec.Name, endLimit))
	})
	defer watchdog.Stop()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), m.Timing.Transaction)
	defer cancel()
	defer m.lastTransaction.watch(m)
	committed, err = m.tx.End(ctx, how)
	if err != nil && (ctx.Err() != nil || errors.Is(err, kerr.UnknownServerError)) {
		return false, fmt.Errorf("%w: %w", ErrInDoubt, err)
	}
	return committed, err
}

// afterUnexplainedAbort waits after kgo has aborted a transaction with offsets. kgo does not say why: the
// group is rebalancing, or the broker has refused the offsets.
func (m *Membership) afterUnexplainedAbort(c *engine.Commit) error {
	m.backoff.Sleep(m.ctx)
	if m.queue.generation() != c.Generation {
		return nil
	}
	if m.unexplainedAborts++; m.unexplainedAborts == 1 {
		m.Log.Info("the broker aborted a transaction; trying again")
		return nil
	}
	m.Log.Warn("the broker aborts transactions without a reason: committing fewer partitions at once; "+
		"if it has max.message.bytes of the topic __consumer_offsets below the default, raise that", "partitions", len(c.Offsets))
	return engine.ErrOffsetsRefused
}

func longestMetadata(offsets []engine.Offset) int {
	n := 0
	for _, o := range offsets {
		n = max(n, len(o.Metadata))
	}
	return n
}

// encodeOffsets encodes the commit's offsets for the request.
func (m *Membership) encodeOffsets(encodeOffsets []engine.Offset) []kmsg.TxnOffsetCommitRequestTopic {
	m.queue.mu.Lock()
	defer m.queue.mu.Unlock()
	var topics []kmsg.TxnOffsetCommitRequestTopic
	at := map[string]int{}
	for _, o := range encodeOffsets {
		i, ok := at[o.Partition.Topic]
		if !ok {
			i = len(topics)
			at[o.Partition.Topic] = i
			t := kmsg.NewTxnOffsetCommitRequestTopic()
			t.Topic, t.TopicID = o.Partition.Topic, m.topicIDs[o.Partition.Topic]
			topics = append(topics, t)
		}
		p := kmsg.NewTxnOffsetCommitRequestTopicPartition()
		p.Partition, p.Offset, p.LeaderEpoch, p.Metadata = o.Partition.ID, o.At, o.Epoch, &o.Metadata
		topics[i].Partitions = append(topics[i].Partitions, p)
	}
	return topics
}
