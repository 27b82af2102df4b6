package member

import (
	"errors"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file keeps the requests of the group's client within cluster.MaxRequest.
//
// kgo spreads records over as many requests as its limit makes necessary, but it refuses whatever cannot be divided: a
// single record, or a message of the group's protocol. Brokers can be set up to accept those. So a pipeline that meets
// one lifts the limit for as long as the process runs it, and joins its group again with a new client.

// ErrLargerRequests ends a membership whose client cannot send something that the brokers may well accept.
var ErrLargerRequests = errors.New("the pipeline has to send a request of more than 1 MB")

// requestOptions returns the options that limit the requests of the membership's client.
func (m *Membership) requestOptions() []kgo.Opt {
	if !m.smallRequests {
		return nil
	}
	return []kgo.Opt{kgo.BrokerMaxWriteBytes(cluster.MaxRequest)}
}

// needsLargerRequests reports whether a record has failed only because of the client's limit, since its topic would
// take it.
func (m *Membership) needsLargerRequests(failed *produceOutcomes) bool {
	for topic, err := range failed.byTopic {
		size := failed.largestRefused[topic]
		limit := int64(m.batchLimits.of(topic))
		topicTakesIt := limit > cluster.UsualBatch && size <= limit
		if m.smallRequests && errors.Is(err, kerr.MessageTooLarge) && topicTakesIt {
			return true
		}
	}
	return false
}

// onGroupMessage lifts the limit if a JoinGroup or SyncGroup request with so many bytes of content comes close to it.
// That takes thousands of topics or hundreds of workers. kgo's goroutine calls it.
func (m *Membership) onGroupMessage(bytes int) {
	// Other requests name the same topics and partitions in a longer form, so there has to be room for those as well.
	const mostBytes = cluster.MaxRequest / 2
	if m.smallRequests && bytes > mostBytes {
		m.largeRequests.Store(true)
		m.queue.fail(ErrLargerRequests)
	}
}

// offsetsFitRequest reports whether offsets can be committed in one request. The engine limits them too, but only by an
// estimate of their checkpoints.
func (m *Membership) offsetsFitRequest(offsets []engine.Offset) bool {
	const (
		header    = 2048 // bytes for the ids of the client, the transaction, the group and the member
		perOffset = 40   // bytes for the numbers and lengths of a partition and its topic
	)
	bytes := header
	for _, o := range offsets {
		bytes += perOffset + len(o.Partition.Topic) + len(o.Metadata)
	}
	return !m.smallRequests || bytes <= cluster.MaxRequest
}
