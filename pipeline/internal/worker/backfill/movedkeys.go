package backfill

import (
	"strings"

	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file applies cluster.SharesShard to the ids of a backfill. If keys decide the shards and the source has gained
// partitions, a window can have one result from orders/0 and another from orders/3, so each shard has ids of its own.
//
// A result of a former shard, which names no shard or one of another source, shares its shard with all of these. It has
// the id without a shard, and stands in for each computed result that has no later version of its own. Say that a result
// of the whole topic has the sum 11, and the shards now yield 1 and 10. Writing either replaces the 11, so a backfill has
// to write both or neither.

// isFormerShard reports whether a record that names a shard, or none, may cover other records than a computed result
// with its key.
func (j *Job) isFormerShard(shard string) bool {
	plan := planner.Open(j.Plan)
	if shard == "" {
		return plan.ShardsByKey()
	}
	topic, _, _ := strings.Cut(shard, "/")
	_, isSource := plan.SourceOf(topic)
	return !isSource || !plan.ByPartition()
}

// formerID returns the id of the former versions of a computed result. Unless keys decide the shards, that is its own id.
func (j *Job) formerID(r *stream.Result) resultID { return j.idOf(stream.IDOf(r), "") }

// inheritFormers gives the computed results of a commit their former versions in c.inSink, where these are the last.
func (c *Client) inheritFormers(commit *engine.Commit) {
	if len(c.formers) == 0 {
		return
	}
	for i := range commit.Results {
		r := &commit.Results[i]
		last, hasFormer := c.formers[c.job.formerID(r)]
		if !hasFormer {
			continue
		}
		if own, hasOwn := c.inSink[c.job.sinkID(r)]; hasOwn {
			last, _ = lastVersion(own, last)
		}
		c.inSink[c.job.sinkID(r)] = last
	}
}

// forgetComputed removes a computed result from c.inSink, together with the former version that it stands for.
func (c *Client) forgetComputed(r *stream.Result) {
	delete(c.inSink, c.job.sinkID(r))
	if len(c.formers) > 0 {
		delete(c.inSink, c.job.formerID(r))
	}
}

// keepsFormer reports whether a result has a former version that no single shard may replace, because another shard
// cannot supply its part. That is so whenever a backfill could not withdraw that version.
func (c *Client) keepsFormer(r *stream.Result) bool {
	if _, hasFormer := c.formers[c.job.formerID(r)]; !hasFormer {
		return false
	}
	ofAnyShard := *r
	ofAnyShard.Shard = ""
	return c.job.excuseFor(&ofAnyShard) != noExcuse
}

// replacesFormer reports whether an existing version has to be written again for its shard, whatever its values are.
func (j *Job) replacesFormer(existing provenance) bool {
	return existing.isOfFormerShard && j.request.Mode == Overwrite
}
