package embedded

import (
	"math"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// This file makes the broker answer as Kafka does where kfake differs, and would hide a fault or waste time.

const (
	newestRecord = -3 // asks ListOffsets for the record with the largest timestamp
	newestSince  = 7  // the first version of ListOffsets that knows newestRecord
	produceOf4   = 12 // the version of Produce in Kafka 4.0, which first limits timestamps by default

	readCommitted = 1        // the isolation level of a Fetch
	largestFetch  = 32 << 20 // bytes; clients refuse answers of 100 MB, and a small share of each partition would hold no batch
)

func answerAsKafka(fake *kfake.Cluster, versions *kversion.Versions) {
	before(fake, kmsg.Fetch, listAborted)
	fake.ControlKey(int16(kmsg.GetTelemetrySubscriptions), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		return wantNoMetrics(req), nil, true
	})
	if v, _ := versions.LookupMaxKeyVersion(int16(kmsg.ListOffsets)); v < newestSince {
		before(fake, kmsg.ListOffsets, takeNewestForATime)
	}
	if v, _ := versions.LookupMaxKeyVersion(int16(kmsg.Produce)); v >= produceOf4 {
		before(fake, kmsg.Produce, func(req *kmsg.ProduceRequest) { refuseFuture(fake, req) })
	}
}

// before calls do with each request of a kind, before the broker handles it.
func before[R kmsg.Request](fake *kfake.Cluster, key kmsg.Key, do func(R)) {
	fake.ControlKey(int16(key), func(req kmsg.Request) (kmsg.Response, error, bool) {
		do(req.(R))
		return nil, nil, false
	})
}

// listAborted moves the limit of a fetch of committed records to its partitions. At the limit of a
// whole fetch, kfake stops before it has listed the aborted transactions of the last partition, whose
// records then pass for committed.
func listAborted(req *kmsg.FetchRequest) {
	if req.IsolationLevel != readCommitted {
		return
	}
	n := int32(0)
	for _, t := range req.Topics {
		n += int32(len(t.Partitions))
	}
	for _, t := range req.Topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			p.PartitionMaxBytes = min(p.PartitionMaxBytes, req.MaxBytes, largestFetch/n)
		}
	}
	req.MaxBytes = math.MaxInt32
}

// wantNoMetrics answers a client that offers its metrics (KIP-714) as a broker without a subscription does. kfake would
// ask for all of them, and each client would compress them when it closes.
func wantNoMetrics(req kmsg.Request) kmsg.Response {
	resp := req.ResponseKind().(*kmsg.GetTelemetrySubscriptionsResponse)
	resp.ClientInstanceID = [16]byte{1}
	resp.PushIntervalMillis = int32((5 * time.Minute).Milliseconds())
	return resp
}

// takeNewestForATime makes the broker answer with the oldest record, as Kafka does before 3.0.
func takeNewestForATime(req *kmsg.ListOffsetsRequest) {
	for _, topic := range req.Topics {
		for i := range topic.Partitions {
			if p := &topic.Partitions[i]; p.Timestamp == newestRecord {
				p.Timestamp = 0
			}
		}
	}
}

// refuseFuture makes the broker refuse the batches of a request that are too far ahead of its clock.
func refuseFuture(fake *kfake.Cluster, req *kmsg.ProduceRequest) {
	now := time.Now().UnixMilli()
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			var batch kmsg.RecordBatch
			if batch.ReadFrom(p.Records) != nil || batch.MaxTimestamp <= now {
				continue
			}
			topic := fake.TopicIDInfo(t.TopicID)
			if topic == nil {
				topic = fake.TopicInfo(t.Topic)
			}
			if topic != nil && isTooFarAhead(topic.Configs, batch.MaxTimestamp-now) {
				fake.Fault(kfake.Fault{
					Topic: topic.Topic, Partitions: []int32{p.Partition}, Err: kerr.InvalidTimestamp,
					When: func(other kmsg.Request) bool { return other == req },
				})
			}
		}
	}
}

func isTooFarAhead(configs map[string]*string, ms int64) bool {
	if kind := configs["message.timestamp.type"]; kind != nil && *kind == "LogAppendTime" {
		return false
	}
	if text := configs["message.timestamp.after.max.ms"]; text != nil {
		most, err := strconv.ParseInt(*text, 10, 64)
		return err == nil && ms > most
	}
	return ms > time.Hour.Milliseconds()
}
