package member

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file turns a commit of the worker into one Kafka transaction, in which results, dead letters and the source's
// offsets become visible together or not at all. Dead letters are copies of records that could not be used. Updates are
// versions of results for an updates topic, where a later version replaces an earlier one. All of this runs in the
// worker's goroutine.
//
// The functions that return (committed bool, err error) have three outcomes:
//
//   - true, nil: the transaction has committed.
//   - false, nil: nothing was committed. The worker polls, and builds the commit again.
//   - false and an error: the membership ends, and the next one starts from what the brokers have. If the error is a
//     Stop, the pipeline stops instead. The membership survives two errors: engine.Refused only blocks the shards of
//     some sinks, and engine.ErrOffsetsRefused makes the worker commit fewer partitions at once.
//
// A commit is valid only for the assignment under which it was built. Commit.Generation is how many changes of the
// assignment the worker had seen by then, and queue.generation is how many there have been. A rebalance can come at any
// time during a commit:
//
//  1. If it comes before kgo builds the request with the offsets, the two numbers differ, and the transaction is aborted.
//  2. If it completes between then and the arrival of that request, the coordinator refuses the offsets, because the
//     request names an earlier generation of the group.
//  3. If it comes later, the offsets are pending, and the next owner of the partitions waits for the end of this
//     transaction before it reads them (KIP-447).

// errAssignmentChanged means that the assignment changed after the commit was built.
var errAssignmentChanged = errors.New("the assignment changed")

// ErrInDoubt ends a membership that did not learn the outcome of its transaction, since kgo refuses every later one.
// The next membership reads the outcome from the group's offsets.
var ErrInDoubt = errors.New("the outcome of a transaction is unknown")

// endLimit is how long kgo may take to end a transaction or to give up. If it takes longer, we assume that it hangs,
// and end the process.
const endLimit = 5 * time.Minute

// Commit implements engine.Client, for a commit whose results already have their values.
func (m *Membership) Commit(c *engine.Commit) (bool, error) {
	return m.CommitGradually(c, func(int) {})
}

// CommitGradually implements engine.Gradual. The results of c have no values until compute(n) gives them to the first
// n, so that the first results can be sent while the others are computed.
func (m *Membership) CommitGradually(c *engine.Commit, compute func(n int)) (committed bool, err error) {
	if m.assignmentChangedSince(c) {
		return false, nil // The commit would be refused at its end. The next poll tells the worker what has changed.
	}
	if len(c.DeadLetters) > 0 {
		defer func() { m.lettersRefused = !committed }()
	}
	m.Watch.Works(status.Committing)
	resultsAndUpdates := c.Results
	if len(c.Updates) > 0 {
		resultsAndUpdates = slices.Concat(c.Results, c.Updates)
	}
	if err := m.refuseExpiring(resultsAndUpdates); err != nil {
		return false, err
	}

	// On older brokers, one topic that we may not write to breaks the whole producer. So no transaction begins while
	// it would include a topic that was denied before, and still is.
	forbidden, err := m.checkForbidden(c, resultsAndUpdates)
	if forbidden || err != nil {
		return false, err
	}
	if len(c.DeadLetters) > 0 {
		ready, err := m.prepareDeadLetterTopic()
		if !ready || err != nil {
			return false, err
		}
	}
	// The offsets' metadata points to records in the state topic, so those have to be written first.
	saved, err := m.saveState(c)
	if !saved {
		return false, err
	}
	m.warnOfOldResults(c.Results)

	box := m.outboxOf(c, resultsAndUpdates, compute) // It makes the commit's Kafka records as they are needed.
	beganAt := time.Now()
	// Prepare registers schemas. It is the only part of encoding that can fail, so it comes before the transaction.
	if err := m.Serde.Prepare(m.ctx, resultsAndUpdates, &m.outgoing); err != nil {
		return false, err
	}
	m.closings.begin()
	committed, err = m.transact(c, box)
	err = m.closings.explain(err)

	// The transaction timeout grows if transactions time out while brokers are still accepting their records. A client
	// keeps the timeout that it began with, so a longer one needs a new membership.
	timeoutGrew := m.overrun.ended(committed, time.Now())
	if timeoutGrew && err == nil {
		err = errOverrun
	}
	m.Watch.Committed(c, beganAt, committed)
	if committed {
		m.backoff.Reset()
		m.unexplainedAborts = 0
		m.clearWriteProblems(c)
		// Commits of offsets alone repeat the names, which keeps the problem active between windows. A rollup would
		// repeat a name until its next window closes, even if a value has appeared long before.
		if len(c.LeftOut.Unusable) > 0 && !c.Rollup {
			m.Problems.Observe(engine.UnusableNameWarnings(m.Plan, c.LeftOut)...)
		}
		m.reportWarnedResults(c.Results)
		m.Results += int64(len(c.Results) + c.Unlisted) // A very large window has results beyond c.Results.
		m.LastCommit = time.Now()
	}
	return committed, err
}

// clearWriteProblems ends the problems that a successful commit has disproved.
func (m *Membership) clearWriteProblems(c *engine.Commit) {
	if len(c.DeadLetters) > 0 {
		m.Problems.Clear(finding.DeadLettersBlocked)
	}
	if len(c.Results)+len(c.Updates)+len(c.DeadLetters) > 0 {
		m.Problems.Clear(finding.WritesFailing)
	}
}

// assignmentChangedSince reports whether the assignment has changed since the worker built a commit.
func (m *Membership) assignmentChangedSince(c *engine.Commit) bool {
	return m.queue.generation() != c.Generation
}

// transact writes the records in box and the offsets of c in one transaction.
func (m *Membership) transact(c *engine.Commit, box *outbox) (committed bool, err error) {
	offsets := m.metadataLimit.fit(c.Offsets)
	if !m.offsetsFitRequest(offsets) {
		return false, engine.ErrOffsetsRefused
	}

	// The broker accepts no records until it has completed the previous transaction. We use that time to encode ours.
	box.encodeWhile(m.lastTransaction.busy)
	m.lastTransaction.await()
	m.throttle.await(m.ctx) // Brokers may have asked for a pause, because of a quota.

	m.overrun.beganAt = time.Now() // overrun.ended tells from this whether the transaction has timed out.
	if err := m.tx.Begin(); err != nil {
		return false, cluster.Denied(err, "begin a transaction")
	}
	if len(c.Updates) > 0 {
		// A stale version does lasting harm in an updates topic. So the coordinator has to confirm the membership again,
		// however recent the last confirmation seems: the clock may have stood still with a suspended machine.
		m.lease.expire()
	}
	failed := m.produce(c, box)
	if failed != nil {
		return false, m.abort(failed)
	}
	return m.commitWithOffsets(c, offsets)
}

// produce writes the records in box, and waits until brokers have answered for all of them. It returns nil if all were
// written, and otherwise why the transaction has to be aborted. Every failure has to be known before the transaction
// ends, because kgo would commit the records that succeeded.
//
// The records are written in portions, each twice as large as the one before, so that we notice a quota before it has
// caused a long pause (throttle.go).
func (m *Membership) produce(c *engine.Commit, box *outbox) *produceOutcomes {
	var outcomes produceOutcomes
	onOutcome := outcomes.add // All records share this function value, because making one allocates.
	next := 0                 // the index of the next record to write
	total := box.count()
	portionLimit := m.throttle.begin(total)
	for next < total {
		// The results of a very large window come in pages that share their memory, so a portion ends with its page.
		portion := min(portionLimit, box.ready(next))
		stillOwner := m.confirmOwnership(c) // This may send a heartbeat, and wait for its answer.
		if !stillOwner {                    // The coordinator has not confirmed our membership, or the assignment has changed.
			return &produceOutcomes{err: errUnconfirmed}
		}
		outcomes.pending.Add(portion)
		for range portion {
			r := box.at(next)
			m.tx.Produce(m.ctx, r, onOutcome)
			m.compressor.unsent.add(r) // This waits briefly if a request's worth of bytes has not been sent yet.
			next++
		}
		if err := m.tx.Client().Flush(m.ctx); err != nil {
			// kgo may still be calling onOutcome, so the caller must not read outcomes.
			return &produceOutcomes{err: err}
		}
		outcomes.pending.Wait() // Flush does not wait for a record that kgo has refused without buffering it.

		mayContinue := m.throttle.wrote(portion)
		if outcomes.err != nil {
			return &outcomes
		}
		if !mayContinue && next < total {
			// Brokers have asked for a long pause. We abort if the worker can make the commit smaller. Otherwise we wait,
			// and continue with as many records as cause only a short pause: half the limit, which is doubled below.
			shouldAbort := m.throttle.decideAbort(total) // The throttle remembers its decision.
			if shouldAbort {
				return &produceOutcomes{err: errTooFast}
			}
			m.throttle.await(m.ctx)
			portionLimit = (m.throttle.limit() + 1) / 2 // The limit is at least 1 after a long pause.
		}
		portionLimit = min(2*portionLimit, total)
	}
	m.throttle.wroteAll()
	return nil
}

// abort ends a transaction whose records could not all be written. It returns nil if the same content may be tried
// again, after any wait that this needs. Otherwise the error says what follows: some shards are blocked, a new
// membership begins, or the pipeline stops.
func (m *Membership) abort(failed *produceOutcomes) error {
	if _, err := m.endTransaction(m.ctx, kgo.TryAbort); err != nil {
		return fmt.Errorf("a write failed (%w), and its transaction could not be aborted: %w", failed.err, err)
	}
	switch {
	case m.ctx.Err() != nil:
		return m.ctx.Err()
	case errors.Is(failed.err, errTooFast): // produce has given up because of a quota.
		return nil // The next poll tells the worker how large a commit may be, and the next transaction waits.
	case errors.Is(failed.err, errUnconfirmed): // We may no longer own the partitions.
		m.backoff.Sleep(m.ctx) // Meanwhile kgo's own heartbeat finds out what has become of the membership.
		return nil
	case retry.Fenced.Has(failed.err):
		return failed.err // The transaction has timed out, or another process has our transactional id.
	case !m.uncompressed && isCompression(failed.err):
		m.uncompressed = true // The client of the next membership does not compress.
		return errCompressed
	case m.needsLargerRequests(failed):
		m.largeRequests.Store(true) // The client of the next membership has no limit of ours.
		return ErrLargerRequests
	case isPermanent(failed.err): // We lack a permission on the transactional id or on the cluster.
		return cluster.StopFor(failed.err, "results cannot be written: %v", failed.err)
	}

	// Some topics have refused records. Before transaction.version=2, one topic that we may not write to makes the
	// producer itself fail, with that topic's error.
	_, _, producerErr := m.tx.Client().ProducerID(m.ctx)
	if errors.Is(producerErr, kerr.TopicAuthorizationFailed) {
		return m.handleFailedProducer(failed.byTopic)
	}
	return m.handleProduceErrors(failed.byTopic)
}

// commitWithOffsets adds the offsets of c, in the form in which they are sent, to the open transaction, and commits it.
func (m *Membership) commitWithOffsets(c *engine.Commit, offsets []engine.Offset) (committed bool, err error) {
	offsetsSent := false
	// kgo calls this function in our goroutine, after it has put the group's generation into the request.
	ctx := kgo.PreTxnCommitFnContext(m.ctx, func(req *kmsg.TxnOffsetCommitRequest) error {
		if m.assignmentChangedSince(c) {
			return errAssignmentChanged
		}
		// kgo fills in how far its own client was polled, which says nothing about what the worker has applied.
		req.Topics = m.encodeOffsets(offsets)
		offsetsSent = true
		return nil
	})
	committed, err = m.endTransaction(ctx, kgo.TryCommit)
	switch {
	case errors.Is(err, errAssignmentChanged):
		return false, nil // kgo has aborted the transaction.
	case errors.Is(err, kerr.OffsetMetadataTooLarge):
		return false, m.metadataLimit.noteRefused(offsets, err) // kgo has aborted the transaction.
	case err != nil:
		m.Watch.Doubts() // The pipeline's status notes that the outcome is unknown.
		return false, cluster.Denied(err, "end a transaction that reads the source and writes the sinks")
	case committed:
		return true, nil
	case !offsetsSent:
		// kgo aborts without asking for offsets if partitions were revoked or lost since the previous transaction.
		m.backoff.Sleep(m.ctx)
		return false, nil
	}
	return false, m.afterUnexplainedAbort(c)
}

// endTransaction has kgo commit or abort the open transaction. It returns ErrInDoubt if the broker may have committed
// without our learning of it.
//
// It uses only the values of ctx, and is not cancelled when the membership ends, because a transaction that is half
// ended is worse than a wait. But kgo asks until the coordinator answers, so the wait is limited to
// Timing.Transaction. After that time the broker aborts the transaction anyway, unless the timeout has grown.
func (m *Membership) endTransaction(ctx context.Context, how kgo.TransactionEndTry) (committed bool, err error) {
	// The health check puts a time limit on the status Ending, which must not apply to the requests that follow this
	// function.
	m.Watch.Works(status.Ending)
	defer m.Watch.Works(status.Committing)

	watchdog := time.AfterFunc(endLimit, func() {
		m.Fatal(fmt.Errorf("pipeline %s: committing or aborting a transaction has been stuck for %v, so the "+
			"process exits. Check the brokers, and restart the worker", m.Plan.Spec.Name, endLimit))
	})
	defer watchdog.Stop()

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), m.Timing.Transaction)
	defer cancel()
	defer m.lastTransaction.watch(m) // Whatever the outcome, the next transaction has to wait until this one is complete.

	committed, err = m.tx.End(ctx, how)
	if err == nil {
		return committed, nil
	}
	timedOut := ctx.Err() != nil
	if timedOut || errors.Is(err, kerr.UnknownServerError) {
		return false, fmt.Errorf("%w: %w", ErrInDoubt, err)
	}
	return committed, err
}

// afterUnexplainedAbort decides what follows when kgo has sent the offsets of c and then aborted the transaction. kgo
// does not say why: either the group is rebalancing, or the broker has refused the offsets.
//
// It first waits, so that a rebalance has time to show as a change of the assignment. If there is none, the first such
// abort is simply tried again. From the second one on, it returns engine.ErrOffsetsRefused, because the offsets may be
// too large for one batch of the topic __consumer_offsets.
func (m *Membership) afterUnexplainedAbort(c *engine.Commit) error {
	m.backoff.Sleep(m.ctx)
	if m.assignmentChangedSince(c) {
		return nil
	}
	m.unexplainedAborts++
	if m.unexplainedAborts == 1 {
		m.Log.Info("The broker aborted a transaction; retrying.")
		return nil
	}
	m.Problems.Observe(finding.Problem(finding.TransactionsAborted,
		"The broker has aborted %d transactions in a row without giving a reason. The offsets of %s may be too "+
			"large for one batch, so the worker will commit fewer partitions at a time.",
		m.unexplainedAborts, words.Plural(len(c.Offsets), "partition")).
		Do("If max.message.bytes of the topic __consumer_offsets is below the default, raise it.").
		With("partitions", len(c.Offsets)))
	return engine.ErrOffsetsRefused
}

// encodeOffsets returns offsets in the form of the TxnOffsetCommit request, which groups them by topic.
func (m *Membership) encodeOffsets(offsets []engine.Offset) []kmsg.TxnOffsetCommitRequestTopic {
	m.queue.mu.Lock() // This lock also guards topicIDs, which kgo's goroutine writes.
	defer m.queue.mu.Unlock()
	var topics []kmsg.TxnOffsetCommitRequestTopic
	indexOf := map[string]int{} // in topics, by name
	for _, o := range offsets {
		name := o.Partition.Topic
		i, ok := indexOf[name]
		if !ok {
			i = len(topics)
			indexOf[name] = i
			topic := kmsg.NewTxnOffsetCommitRequestTopic()
			topic.Topic = name
			topic.TopicID = m.topicIDs[name] // Newer brokers need the id. It is zero if the brokers send none.
			topics = append(topics, topic)
		}
		p := kmsg.NewTxnOffsetCommitRequestTopicPartition()
		p.Partition = o.Partition.ID
		p.Offset = o.At
		p.LeaderEpoch = o.Epoch
		p.Metadata = &o.Metadata // This is the partition's encoded checkpoint.
		topics[i].Partitions = append(topics[i].Partitions, p)
	}
	return topics
}
