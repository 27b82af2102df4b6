package member

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file finds out which topics refused a transaction's records, and what follows.
// If a sink refuses results, only its shards stop. If dead letters are refused, the
// pipeline waits.

// produceOutcomes collects the outcomes of a transaction's records.
type produceOutcomes struct {
	pending sync.WaitGroup
	mu      sync.Mutex
	err     error            // the first error
	byTopic map[string]error // the first error of each topic
}

func (p *produceOutcomes) add(r *kgo.Record, err error) {
	if err != nil {
		p.mu.Lock()
		if p.err == nil {
			p.err, p.byTopic = err, map[string]error{}
		}
		if p.byTopic[r.Topic] == nil {
			p.byTopic[r.Topic] = err
		}
		p.mu.Unlock()
	}
	p.pending.Done()
}

// refusals are the errors with which a topic refuses a record however often it is
// tried, until somebody applies the remedy. all means that the topic refuses whatever
// is written.
var refusals = []struct {
	err    error
	all    bool
	remedy string
}{
	{kerr.TopicAuthorizationFailed, true, "no permission to write there: grant our user Write on the topic (aggrun acls prints what is needed)"},
	{kerr.MessageTooLarge, false, "raise the topic's max.message.bytes and start again, or have the spec compute less of a window"},
	{kerr.RecordListTooLarge, false, "raise the topic's segment.bytes"},
	{kerr.UnknownTopicOrPartition, true, "create the topic again"},
	{kerr.InvalidTimestamp, false, cluster.TimestampRemedy},
	{kerr.InvalidRecord, false, "look at the topic's settings, and at what its brokers log"},
	{kerr.UnsupportedForMessageFormat, true, "raise the topic's message.format.version"},
}

// whyRefused says why a topic refuses records, and what to do. Reason is empty if the
// error may pass.
func whyRefused(topic string, err error) engine.Refusal {
	for _, r := range refusals {
		if errors.Is(err, r.err) {
			return engine.Refusal{Reason: fmt.Sprintf("topic %s refuses what is written to it: %v; %s", topic, err, r.remedy), All: r.all}
		}
	}
	return engine.Refusal{}
}

// isCompression reports whether brokers may have refused records because they were compressed. Some
// services take only uncompressed ones.
func isCompression(err error) bool {
	return errors.Is(err, kerr.UnsupportedForMessageFormat) || errors.Is(err, kerr.UnsupportedCompressionType)
}

// errCompressed ends a membership whose records have to be written without compression.
var errCompressed = errors.New("the brokers refuse compressed records: writing them uncompressed")

// isPermanent reports whether no topic will accept a record.
func isPermanent(err error) bool {
	return errors.Is(err, kerr.TransactionalIDAuthorizationFailed) || errors.Is(err, kerr.ClusterAuthorizationFailed)
}

// handleProduceErrors returns what follows when topics refused records. It returns Refused if sinks
// did. It returns nil, after a wait, if the same may be tried again. If a sink was
// deleted and created again, it returns another error, since only a new membership knows
// the new sink.
func (m *Membership) handleProduceErrors(failed map[string]error) error {
	sinks := map[string]engine.Refusal{}
	for _, topic := range slices.Sorted(maps.Keys(failed)) {
		why := whyRefused(topic, failed[topic])
		switch {
		case errors.Is(failed[topic], kerr.UnknownTopicID):
			return fmt.Errorf("topic %s: %w", topic, failed[topic])
		case topic != m.Plan.DeadLetter() && why.Reason != "":
			sinks[topic] = why
		case why.Reason != "" && !isAbsent(failed[topic]):
			return cluster.StopFor(failed[topic], "dead letters cannot be written: %s", why.Reason)
		}
	}
	if len(sinks) > 0 {
		return &engine.Refused{Sinks: sinks}
	}
	for topic, err := range failed {
		m.Log.Warn("cannot be written to; the pipeline waits", "topic", topic, "error", err, "do", whyRefused(topic, err).Reason)
	}
	m.backoff.Sleep(m.ctx)
	return nil
}

// isAbsent reports whether a topic does not exist, or may not be used by us.
func isAbsent(err error) bool {
	return errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.UnknownTopicOrPartition)
}

// errForbiddenTopic ends a membership whose producer can no longer be used.
var errForbiddenTopic = errors.New("a new producer is needed, because this one may not write to a topic")

// errUnnamedTopic ends a membership as errBlocked does. The next membership finds out more.
var errUnnamedTopic = errors.New("results cannot be written, and the broker does not say to which topic: grant our user Write on the sinks and on the dead-letter topic")

// handleFailedProducer does the same as handleProduceErrors for brokers before transaction.version 2. If one
// topic of a transaction may not be written to, they refuse the whole transaction.
// Every record fails with the same error, and the producer can no longer be used. So
// handleFailedProducer asks for the topics, and remembers them, since they must not be in a
// transaction again. The broker that answers may learn of a changed permission later
// than the broker that refused.
func (m *Membership) handleFailedProducer(failed map[string]error) error {
	denied, err := m.Cluster.Unpermitted(m.ctx, slices.Collect(maps.Keys(failed)), kmsg.ACLOperationWrite)
	switch {
	case err != nil:
		return err
	case len(denied) == 0:
		return errUnnamedTopic
	case m.forbidden == nil:
		m.forbidden = map[string]error{}
	}
	maps.Copy(m.forbidden, denied)
	return fmt.Errorf("%w: %v", errForbiddenTopic, slices.Sorted(maps.Keys(denied)))
}

// checkForbidden reports whether topics that were denied still are, and what follows (handleProduceErrors).
func (m *Membership) checkForbidden(c *engine.Commit, results []stream.Result) (bool, error) {
	if len(m.forbidden) == 0 {
		return false, nil
	}
	var topics []string
	for _, r := range results {
		if m.forbidden[r.Sink] != nil && !slices.Contains(topics, r.Sink) {
			topics = append(topics, r.Sink)
		}
	}
	if name := m.Plan.DeadLetter(); len(c.DeadLetters) > 0 && m.forbidden[name] != nil {
		topics = append(topics, name)
	}
	still, err := m.Cluster.Unpermitted(m.ctx, topics, kmsg.ACLOperationWrite)
	if err != nil {
		return true, err
	}
	for _, topic := range topics {
		if still[topic] == nil {
			delete(m.forbidden, topic)
		}
	}
	if len(still) == 0 {
		return false, nil
	}
	return true, m.handleProduceErrors(still)
}
