package member

import (
	"strconv"
	"sync"
)

// This file keeps the size limit of record batches for each topic that the pipeline writes to. kgo cuts what is written
// into batches within that limit, and refuses a single record that is larger.

// Sizes of a batch, in bytes.
const (
	usualBatch         = 1_000_012  // kgo's default, which every broker accepts by default
	brokerDefaultBatch = 1<<20 + 12 // the default of a topic's max.message.bytes
	minBatch           = 512        // the lowest limit that kgo allows
	maxBatch           = 1 << 30    // the highest limit that kgo allows
)

// batchLimits holds the limits of the topics whose max.message.bytes is not the default. Any goroutine may use it.
type batchLimits struct {
	byTopic sync.Map // the limit in bytes, as an int32
}

// learn notes the value of a topic's max.message.bytes. It ignores a value that is not a number, and one that lies
// between the two defaults, for which usualBatch will do. In both cases, a limit that was noted earlier stays.
func (b *batchLimits) learn(topic, maxMessageBytes string) {
	limit, err := strconv.Atoi(maxMessageBytes)
	if err != nil {
		return
	}
	if limit < usualBatch || limit > brokerDefaultBatch {
		b.byTopic.Store(topic, int32(min(max(limit, minBatch), maxBatch)))
	}
}

// of returns the size of the largest batch that may be written to a topic, in bytes.
func (b *batchLimits) of(topic string) int32 {
	if limit, ok := b.byTopic.Load(topic); ok {
		return limit.(int32)
	}
	return usualBatch
}
