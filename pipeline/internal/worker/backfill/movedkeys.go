package backfill

import (
	"slices"
	"strings"
	"unique"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
)

// This file keeps the results of a moved key apart. If keys decide the shards and the source has gained partitions, a
// window can have one result from orders/0 and another from orders/3 (see cluster.SharesShard).
//
// The shard that the job meets first gets the usual id, and each further shard gets an id of its own. A former version,
// which names no shard or one of another source, has the usual id too. So a new result replaces it, and it is no leftover.

// shardsOfResult is what a job has met of one key and window.
type shardsOfResult struct {
	// The names are interned, since there can be millions of results. former is the last one of a former version.
	first     unique.Handle[string]
	former    unique.Handle[string]
	hasFirst  bool
	hasMoved  bool
	hasFormer bool
}

// isFormerShard reports whether a record names a shard that the present spec cannot have.
func (j *Job) isFormerShard(shard string) bool {
	if shard == "" {
		return false
	}
	topic, _, _ := strings.Cut(shard, "/")
	_, isSource := j.Plan.SourceOf(topic)
	return !isSource || !planner.Open(j.Plan).ByPartition()
}

// meetShard reports whether a shard is a further one of a result.
func (j *Job) meetShard(id resultID, shard string) (isFurther bool) {
	met := j.shardsMet[id]
	switch {
	case shard == "" || j.isFormerShard(shard):
		met.hasMoved = met.hasMoved || met.hasFormer && !cluster.SharesShard(met.former.Value(), shard)
		met.former = unique.Make(shard)
		met.hasFormer = true
	case met.hasFormer && j.request.Mode == OnlyMissing: // It stands for all shards, and a further result would repeat its records.
	case !met.hasFirst:
		met.first = unique.Make(shard)
		met.hasFirst = true
	case !cluster.SharesShard(met.first.Value(), shard):
		met.hasMoved = true
		isFurther = true
	}
	j.shardsMet[id] = met
	return isFurther
}

// mixesShards reports whether --overwrite has met both a former version of a result and several shards. The former
// version may have replaced those of all shards, which their ids do not show, so each such backfill writes them again.
func (j *Job) mixesShards(r *stream.Result) bool {
	if len(j.shardsMet) == 0 || j.request.Mode != Overwrite {
		return false
	}
	met := j.shardsMet[compactID(stream.IDOf(r))]
	return met.hasFirst && met.hasFormer && met.hasMoved
}

// spareFurtherShards gives the tombstone for a former version of r the first shard. It would otherwise withdraw the
// results of the further shards too.
func (j *Job) spareFurtherShards(tombstone *kgo.Record, r *stream.Result) {
	if !j.mixesShards(r) {
		return
	}
	first := j.shardsMet[compactID(stream.IDOf(r))].first.Value()
	if cluster.SharesShard(first, r.Shard) {
		others := slices.DeleteFunc(tombstone.Headers, func(h kgo.RecordHeader) bool { return h.Key == records.HeaderShard })
		tombstone.Headers = slices.Concat(others, []kgo.RecordHeader{{Key: records.HeaderShard, Value: []byte(first)}})
	}
}
