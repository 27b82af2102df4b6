package cluster

import (
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"
)

// This file has the size limits of requests and batches, and estimates how much of them records take.

// MaxRequest is the size of the largest request that aggrun sends if it has a choice, in bytes. Azure Event Hubs closes
// the connection for a request of more than 1,046,528 bytes.
const MaxRequest = 1_040_000

// Sizes of a batch, in bytes.
const (
	UsualBatch         = 1_000_012  // kgo's default, which every broker accepts by default
	brokerDefaultBatch = 1<<20 + 12 // the default of a topic's max.message.bytes
	lowestBatch        = 512        // the lowest limit that kgo allows
	highestBatch       = 1 << 30    // the highest limit that kgo allows
)

// BatchLimit returns the size of the largest batch, before compression, that aggrun writes to a topic with the given
// max.message.bytes. It is UsualBatch if that value is not a number, or lies between the two defaults.
func BatchLimit(maxMessageBytes string) int32 {
	limit, err := strconv.Atoi(maxMessageBytes)
	if err != nil || UsualBatch <= limit && limit <= brokerDefaultBatch {
		return UsualBatch
	}
	return int32(min(max(limit, lowestBatch), highestBatch))
}

// RecordSize returns about how many bytes a record takes in a batch.
func RecordSize(r *kgo.Record) int64 {
	const lengthsAndDeltas = 16 // for the lengths of its parts, and its offset and timestamp within the batch
	size := lengthsAndDeltas + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += len(h.Key) + len(h.Value)
	}
	return int64(size)
}

// InOneRequest returns how many of the first records are sure to fit into MaxRequest together. It is at least 1 if there
// are any, because a record cannot be divided.
func InOneRequest(records []*kgo.Record) int {
	const (
		header    = 2048 // bytes for the ids of the client and the transaction, and the topic's name
		perRecord = 128  // bytes for a batch of its own, and the lengths of its headers
	)
	bytes := int64(header)
	for i, r := range records {
		bytes += perRecord + RecordSize(r)
		if bytes > MaxRequest && i > 0 {
			return i
		}
	}
	return len(records)
}
