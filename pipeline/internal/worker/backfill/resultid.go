package backfill

import (
	"hash/maphash"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
)

// This file decides when a computed result and a record in a topic are the same result, so that one replaces the other.

// resultID is a stream.ResultID in 16 bytes, since a backfill holds millions of them. Its hash is valid only within
// this process.
type resultID struct {
	// closesMillis is the event time at which the window closes, in milliseconds since the epoch. That is the end of
	// the window, or for a session the end of the gap that follows it.
	closesMillis int64
	// hash covers the topic, the key and the window. Only results that close at the same time can collide.
	hash uint64
}

var idSeed = maphash.MakeSeed()

func compactID(id stream.ResultID) resultID {
	return resultID{closesMillis: id.Closes, hash: maphash.Comparable(idSeed, id)}
}

// resultOf returns the topic, key, shard and window of a result or a tombstone, whose window closes at the given time.
func resultOf(record *kgo.Record, closes int64) *stream.Result {
	start, end := cluster.BoundsOf(record)
	return &stream.Result{
		Sink:  record.Topic,
		Key:   string(record.Key),
		Shard: records.ShardOf(record),
		Start: start,
		End:   end,
		After: closes - end,
	}
}

// idOf returns the id under which this job looks a result up. It drops the parts of the full id that must not make a
// result look missing.
func (j *Job) idOf(id stream.ResultID, shard string) resultID {
	// To a consumer of the sink, a result with another key or length is another row, so for --overwrite it is a leftover.
	if j.request.Mode != Overwrite {
		id = cluster.Essential(id, j.hasGroups(), j.Plan)
	}
	if planner.Open(j.Plan).ShardsByKey() && !j.isFormerShard(shard) {
		return compactID(id).inShard(shard) // See movedkeys.go.
	}
	return compactID(id)
}

// sinkID is idOf for a computed result.
func (j *Job) sinkID(r *stream.Result) resultID { return j.idOf(stream.IDOf(r), r.Shard) }

// idInSink is idOf for a record of a sink.
func (j *Job) idInSink(r *kgo.Record) resultID {
	id := cluster.ResultIDOf(r)
	id.Key = j.keyInSink(r)
	return j.idOf(id, records.ShardOf(r))
}

// hasGroups reports whether the spec has any name in group_by or window.keep.
func (j *Job) hasGroups() bool { return len(j.Plan.Spec.Keys()) > 0 }

// keyInSink returns the key under which a record of a sink is looked up. A pipeline cannot withdraw what it wrote under a
// former id, so such a result without groups is replaced by the one with the present key.
func (j *Job) keyInSink(r *kgo.Record) string {
	key := string(r.Key)
	isOurs := cluster.WriterOf(r) == j.Plan.Spec.Identity()
	isOfGroup := strings.HasPrefix(key, "[")
	if isOurs || isOfGroup || j.hasGroups() {
		return key
	}
	if planner.Open(j.Plan).OneSink() {
		return j.Plan.Spec.Identity()
	}
	for _, topic := range j.Topics {
		if topic.Sink == r.Topic {
			return topic.Name
		}
	}
	return key
}
