package member

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file finds out which topics have refused the records of a transaction, and decides what follows.
//
// A sink is a topic for results. If it refuses them, only the shards (sets of source partitions) that write to it are
// blocked, and the others continue. The dead-letter topic gets the source records that could not be used, and all
// shards share it. If it refuses them, the whole pipeline waits or stops.

// produceOutcomes collects how the records of a transaction have fared. kgo's goroutines call add, and the worker's
// goroutine reads the errors without the lock, but only after pending.Wait has returned.
type produceOutcomes struct {
	pending sync.WaitGroup // counts the records that were produced and have no outcome yet

	mu      sync.Mutex       // guards the following fields
	err     error            // the first error, or nil if there was none
	byTopic map[string]error // the first error of each topic
	// largestRefused has the size in bytes of the largest record of each topic that has failed.
	largestRefused map[string]int64
}

// add notes the outcome of one record. It is the promise that is passed to kgo's Produce.
func (o *produceOutcomes) add(r *kgo.Record, err error) {
	if err != nil {
		o.mu.Lock()
		if o.err == nil {
			o.err = err
			o.byTopic = map[string]error{}
			o.largestRefused = map[string]int64{}
		}
		if o.byTopic[r.Topic] == nil {
			o.byTopic[r.Topic] = err
		}
		o.largestRefused[r.Topic] = max(o.largestRefused[r.Topic], cluster.RecordSize(r))
		o.mu.Unlock()
	}
	o.pending.Done()
}

// refusals lists the errors with which a topic refuses a record however often it is tried, until somebody applies the
// remedy.
var refusals = []struct {
	err    error
	all    bool // the topic refuses whatever is written to it, and not only certain records
	cause  string
	remedy string
}{
	{
		err:    kerr.TopicAuthorizationFailed,
		all:    true,
		cause:  "not authorized",
		remedy: "Grant aggrun's Kafka user the Write permission on the topic",
	},
	{
		err:    kerr.MessageTooLarge,
		cause:  "a record is too large (MESSAGE_TOO_LARGE)",
		remedy: "Raise the topic's max.message.bytes and restart the worker",
	},
	{
		err:    kerr.RecordListTooLarge,
		cause:  "a batch is larger than a log segment (RECORD_LIST_TOO_LARGE)",
		remedy: "Raise the topic's segment.bytes",
	},
	{err: kerr.UnknownTopicOrPartition, all: true, cause: "the topic does not exist", remedy: "Create the topic"},
	{
		err:    kerr.InvalidTimestamp,
		cause:  "a timestamp is out of range (INVALID_TIMESTAMP)",
		remedy: cluster.TimestampRemedy,
	},
	{
		err:   kerr.InvalidRecord,
		cause: "the broker rejects a record as invalid (INVALID_RECORD)",
		remedy: "If the topic is compacted, it refuses records without a key, so set cleanup.policy=delete. " +
			"Otherwise, look for the reason in the broker's log",
	},
	{
		err:    kerr.UnsupportedForMessageFormat,
		all:    true,
		cause:  "its message format is too old (UNSUPPORTED_FOR_MESSAGE_FORMAT)",
		remedy: "Raise the topic's message.format.version",
	},
}

// explainRefusal says why a topic refuses records, and what the user can do. The cause is empty if the error is not
// among the refusals, and so may pass by itself.
func explainRefusal(err error) (cause, remedy string, all bool) {
	for _, r := range refusals {
		if errors.Is(err, r.err) {
			return r.cause, r.remedy, r.all
		}
	}
	return "", "", false
}

// whyRefused returns the result of explainRefusal for the worker. The Reason is empty if the error may pass.
func whyRefused(topic string, err error) engine.Refusal {
	cause, remedy, all := explainRefusal(err)
	if cause == "" {
		return engine.Refusal{}
	}
	return engine.Refusal{Reason: fmt.Sprintf("cannot write to topic %s: %s. %s", topic, cause, remedy), All: all}
}

// writeFailed describes a failed write for which the whole pipeline waits. If err is a refusal, the topic is the
// dead-letter topic, because the refusal of a sink only blocks its shards.
func (m *Membership) writeFailed(topic string, err error) finding.Finding {
	const paused = "The pipeline is paused, and will retry."
	cause, remedy, _ := explainRefusal(err)
	if cause == "" {
		return finding.Problem(finding.WritesFailing,
			"Cannot write to topic %s: %s %s", topic, words.Stop(err.Error()), paused).
			On(topic).Do("If this continues, check the brokers and the topic's in-sync replicas.").With("error", err)
	}
	f := finding.Problem(finding.DeadLettersBlocked,
		"Cannot write to the dead-letter topic %s: %s. %s", topic, cause, paused).
		On(topic).With("error", err, "do", remedy)
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return f.Do("%s. The acls command lists all permissions that are needed.", remedy).Run(m.Commands.ACLs())
	}
	return f.Do("%s.", remedy)
}

// isCompression reports whether brokers may have refused records because they were compressed. Some services accept
// only uncompressed ones.
func isCompression(err error) bool {
	return errors.Is(err, kerr.UnsupportedForMessageFormat) || errors.Is(err, kerr.UnsupportedCompressionType)
}

// errCompressed ends a membership, so that the client of the next one can write without compression.
var errCompressed = errors.New("the brokers refuse compressed records, so the worker will write them uncompressed")

// isPermanent reports whether the producer itself lacks a permission, so that no topic will accept its records.
func isPermanent(err error) bool {
	return errors.Is(err, kerr.TransactionalIDAuthorizationFailed) || errors.Is(err, kerr.ClusterAuthorizationFailed)
}

// isAbsent reports whether a topic does not exist, or may not be used by us.
func isAbsent(err error) bool {
	return errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.UnknownTopicOrPartition)
}

// handleProduceErrors decides what follows when records could not be written. failed has the error of each topic. The
// result is one of these:
//
//   - An error that ends the membership, if a topic was recreated. Only a new client knows the new topic's id.
//   - A Stop, which stops the pipeline, if the dead-letter topic is there but refuses its records for good.
//   - An engine.Refused, which blocks the shards of the sinks that refuse results for good.
//   - nil, after a wait, if the same content may be tried again. That is the case for errors that may pass, and for a
//     dead-letter topic that somebody has yet to create or to give us access to.
func (m *Membership) handleProduceErrors(failed map[string]error) error {
	refusingSinks := map[string]engine.Refusal{}
	for _, topic := range slices.Sorted(maps.Keys(failed)) {
		err := failed[topic]
		why := whyRefused(topic, err)
		recreated := errors.Is(err, kerr.UnknownTopicID)
		forGood := why.Reason != ""
		switch {
		case recreated:
			return fmt.Errorf("topic %s was deleted or recreated while it was being written to: %w", topic, err)
		case forGood && topic != m.Plan.DeadLetter():
			refusingSinks[topic] = why
		case forGood && !isAbsent(err):
			return cluster.StopFor(err, "a dead letter was refused: %s", why.Reason)
		}
	}
	if len(refusingSinks) > 0 {
		return &engine.Refused{Sinks: refusingSinks}
	}
	var found []finding.Finding
	for _, topic := range slices.Sorted(maps.Keys(failed)) {
		found = append(found, m.writeFailed(topic, failed[topic]))
	}
	m.Problems.Observe(found...)
	m.backoff.Sleep(m.ctx)
	return nil
}

// errForbiddenTopic ends a membership whose producer can no longer be used.
var errForbiddenTopic = errors.New("the producer has to be recreated, because it was not authorized to write to " +
	"a topic")

// errUnnamedTopic ends a membership for the same reason, if we could not find out which topic it was. The next
// membership finds out more.
var errUnnamedTopic = errors.New("a write was not authorized, and the broker does not say to which topic. Grant " +
	"aggrun's Kafka user the Write permission on the sinks and on the dead-letter topic")

// handleFailedProducer takes the place of handleProduceErrors for brokers before transaction.version=2. It always
// returns an error that ends the membership.
//
// If we may not write to one topic of a transaction, those brokers refuse the whole transaction. Every record fails with
// the same error, so failed has all its topics, and the producer can no longer be used. So we ask which of the topics
// are denied, and remember them in m.forbidden, which outlasts the membership. checkForbidden then keeps them out of
// later transactions.
func (m *Membership) handleFailedProducer(failed map[string]error) error {
	denied, err := m.Cluster.Unpermitted(m.ctx, slices.Collect(maps.Keys(failed)), kmsg.ACLOperationWrite)
	if err != nil {
		return err
	}
	if len(denied) == 0 {
		// The broker that has answered may learn of a changed permission later than the broker that refused.
		return errUnnamedTopic
	}
	if m.forbidden == nil {
		m.forbidden = map[string]error{}
	}
	maps.Copy(m.forbidden, denied)
	return fmt.Errorf("%w: %v", errForbiddenTopic, slices.Sorted(maps.Keys(denied)))
}

// checkForbidden is called before the transaction of c, whose results and updates are in results. If c would write to
// topics that were denied earlier, it asks whether they still are, and forgets those that are permitted by now.
//
// If blocked is true, the transaction must not begin. err is then what handleProduceErrors returns for the topics that
// are still denied, or the reason why brokers could not be asked.
func (m *Membership) checkForbidden(c *engine.Commit, results []stream.Result) (blocked bool, err error) {
	if len(m.forbidden) == 0 {
		return false, nil
	}
	var topics []string
	for _, r := range results {
		if m.forbidden[r.Sink] != nil && !slices.Contains(topics, r.Sink) {
			topics = append(topics, r.Sink)
		}
	}
	deadLetterTopic := m.Plan.DeadLetter()
	if len(c.DeadLetters) > 0 && m.forbidden[deadLetterTopic] != nil {
		topics = append(topics, deadLetterTopic)
	}

	stillDenied, err := m.Cluster.Unpermitted(m.ctx, topics, kmsg.ACLOperationWrite)
	if err != nil {
		return true, err
	}
	for _, topic := range topics {
		if stillDenied[topic] == nil {
			delete(m.forbidden, topic)
		}
	}
	if len(stillDenied) == 0 {
		return false, nil
	}
	return true, m.handleProduceErrors(stillDenied)
}
