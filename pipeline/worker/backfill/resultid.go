package backfill

import (
	"hash/maphash"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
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

// identifier gives results the ids under which one run looks them up.
type identifier struct {
	plan      *planner.Plan
	topics    preflight.Topics // the source topics, each with its sink
	hasGroups bool             // the spec has some name in group_by or window.keep
	// isExact says that a result with another key or length is another result, as it is another row to a consumer of the
	// sink. That is so under --overwrite, for which it is a leftover.
	isExact bool
}

func newIdentifier(t *task) identifier {
	return identifier{plan: t.Plan, topics: t.Topics, hasGroups: len(t.Plan.Spec.Keys()) > 0, isExact: t.traits.replaces}
}

// idOf returns the id under which the run looks a result up. It drops the parts of the full id that must not make a
// result look missing.
func (ids identifier) idOf(id stream.ResultID, shard string) resultID {
	if !ids.isExact {
		id = cluster.Essential(id, ids.hasGroups, ids.plan)
	}
	if ids.plan.ShardsByKey() && !ids.isFormerShard(shard) {
		return compactID(id).inShard(shard) // See movedkeys.go.
	}
	return compactID(id)
}

// sinkID is idOf for a computed result.
func (ids identifier) sinkID(r *stream.Result) resultID { return ids.idOf(r.ID(), r.Shard) }

// idInSink is idOf for a record of a sink.
func (ids identifier) idInSink(r *kgo.Record) resultID {
	id := cluster.ResultIDOf(r)
	id.Key = ids.keyInSink(r)
	return ids.idOf(id, records.ShardOf(r))
}

// keyInSink returns the key under which a record of a sink is looked up. A pipeline cannot withdraw what it wrote under a
// former id, so such a result without groups is replaced by the one with the present key.
func (ids identifier) keyInSink(r *kgo.Record) string {
	key := string(r.Key)
	isOurs := cluster.WriterOf(r) == ids.plan.Spec.Identity()
	isOfGroup := strings.HasPrefix(key, "[")
	if isOurs || isOfGroup || ids.hasGroups {
		return key
	}
	if ids.plan.OneSink() {
		return ids.plan.Spec.Identity()
	}
	for _, topic := range ids.topics {
		if topic.Sink == r.Topic {
			return topic.Name
		}
	}
	return key
}

// windowID returns the id that all results of one window and sink share.
func (ids identifier) windowID(id stream.ResultID) resultID {
	id.Key = ""
	return ids.idOf(id, "")
}

// totalsKey identifies a window of one shard in one topic.
type totalsKey struct {
	id    resultID // without a key
	shard string   // the partition under shard: partition, and otherwise ""
}

// totalsKeyOf returns the window of a result. shard is the partition that the result names, if any.
func (ids identifier) totalsKeyOf(id stream.ResultID, shard string) totalsKey {
	if !ids.plan.ByPartition() {
		shard = ""
	}
	return totalsKey{id: ids.windowID(id), shard: shard}
}

// windowKeyOf is totalsKeyOf for a result that is addressed to a sink.
func (ids identifier) windowKeyOf(r *stream.Result) totalsKey {
	return ids.totalsKeyOf(r.ID(), r.Shard)
}

// idInUpdates returns the id of a result in an updates topic. windowEnd is in nanoseconds since the epoch. The length of
// the window is left out, because the digest includes it: a window with another length is a version that differs.
func (ids identifier) idInUpdates(topic, key, shard string, windowEnd int64) resultID {
	return ids.idOf(stream.NewResultID(topic, key, windowEnd, 0), shard)
}

// updateID is idInUpdates for a computed result that is addressed to an updates topic.
func (ids identifier) updateID(r *stream.Result) resultID {
	return ids.idInUpdates(r.Sink, r.Key, r.Shard, r.End)
}
