package member

import (
	"strconv"
	"sync"
)

// usualBatch is the size of a batch of records that every broker takes by default, bytes.
const usualBatch = 1_000_012

// batchLimits holds the largest batch that each topic takes, where that is not the default. The client cuts
// what is written accordingly, and refuses a single record that is larger.
type batchLimits struct{ byTopic sync.Map }

// learn takes the value of a topic's max.message.bytes.
func (s *batchLimits) learn(topic, value string) {
	const broker, most = 1<<20 + 12, 1 << 30 // the brokers' default; the client's limit
	if n, err := strconv.Atoi(value); err == nil && (n < usualBatch || n > broker) {
		s.byTopic.Store(topic, int32(min(max(n, 512), most)))
	}
}

func (s *batchLimits) of(topic string) int32 {
	if n, ok := s.byTopic.Load(topic); ok {
		return n.(int32)
	}
	return usualBatch
}
