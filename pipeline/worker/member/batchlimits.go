package member

import (
	"sync"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
)

// This file keeps the size limit of record batches for each topic that the pipeline writes to. kgo cuts what is written
// into batches within that limit, and refuses a single record that is larger.

// batchLimits holds the limits of the topics whose max.message.bytes is not the default. Any goroutine may use it.
type batchLimits struct {
	byTopic sync.Map // the limit in bytes, as an int32
}

// learn notes the value of a topic's max.message.bytes. If that gives the usual limit, one that was noted earlier stays.
func (b *batchLimits) learn(topic, maxMessageBytes string) {
	if limit := cluster.BatchLimit(maxMessageBytes); limit != cluster.UsualBatch {
		b.byTopic.Store(topic, limit)
	}
}

// of returns the size of the largest batch that may be written to a topic, in bytes.
func (b *batchLimits) of(topic string) int32 {
	if limit, ok := b.byTopic.Load(topic); ok {
		return limit.(int32)
	}
	return cluster.UsualBatch
}
