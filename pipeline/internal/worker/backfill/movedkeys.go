package backfill

import (
	"cmp"
	"hash/maphash"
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
// of the whole topic has the sum 11, and the shards now yield 1 and 10. Writing either replaces the 11, so their lower
// counts are expected, but neither is written unless both can be.

// formerResults has what the sinks show of former shards. It is empty unless keys decide the shards.
type formerResults struct {
	byID map[resultID]formerResult
	// presentShards has the other shards that any result names.
	presentShards map[string]bool
}

// formerResult describes the versions of one key and window in former shards.
type formerResult struct {
	last       provenance
	shard      string // the first one that any of them names
	hasMoved   bool   // another one names another shard, so last may have only a part of the records
	isReplaced bool   // a present shard has a later version
}

// inShard returns the id of a result in a present shard, given its id without one.
func (id resultID) inShard(shard string) resultID {
	id.hash ^= maphash.String(idSeed, shard)
	return id
}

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

// note takes note of a record in a sink that names a shard. last is the last version with its id so far.
func (f *formerResults) note(j *Job, id resultID, shard string, last provenance) {
	if !planner.Open(j.Plan).ShardsByKey() {
		return
	}
	if !last.isOfFormerShard {
		f.presentShards[shard] = true
		return
	}
	former := f.byID[id]
	former.last = last
	former.shard = cmp.Or(former.shard, shard)
	former.hasMoved = former.hasMoved || shard != "" && shard != former.shard
	f.byID[id] = former
}

// markReplaced is called when the sinks have been read. inSink has the last versions.
func (f *formerResults) markReplaced(inSink *provenances) {
	for id, former := range f.byID {
		for shard := range f.presentShards {
			if own, exists := inSink.lookUp(id.inShard(shard)); exists {
				isLater, _ := own.After(former.last.Version)
				former.isReplaced = former.isReplaced || isLater
			}
		}
		f.byID[id] = former
	}
}

// standingFormer returns the former result of a key and window, unless a present shard has replaced it.
func (c *Client) standingFormer(r *stream.Result) (former formerResult, stands bool) {
	if len(c.formers.byID) == 0 {
		return former, false
	}
	former, exists := c.formers.byID[c.job.formerID(r)]
	return former, exists && !former.isReplaced
}

// inheritFormers gives the computed results of a commit their former versions in c.inSink, where these are the last.
func (c *Client) inheritFormers(commit *engine.Commit) {
	if len(c.formers.byID) == 0 {
		return
	}
	for i := range commit.Results {
		r := &commit.Results[i]
		id := c.job.sinkID(r)
		former, hasFormer := c.formers.byID[c.job.formerID(r)]
		own, hasOwn := c.inSink.lookUp(id)
		switch {
		case hasFormer && hasOwn:
			last, _ := lastVersion(own, former.last)
			c.inSink.set(id, last)
		case hasFormer && !former.isReplaced:
			c.inSink.set(id, former.last)
			c.hasOtherTime[id] = c.hasOtherTime[c.job.formerID(r)]
		}
	}
}

// forgetComputed removes a computed result from c.inSink, together with the former version that it stands for.
func (c *Client) forgetComputed(r *stream.Result) {
	c.inSink.remove(c.job.sinkID(r))
	if len(c.formers.byID) > 0 {
		c.inSink.remove(c.job.formerID(r))
	}
}

// isHarmfulToFormer is isHarmfulResult for a result whose last version is of a former shard.
func (c *Client) isHarmfulToFormer(r *stream.Result) bool {
	former, stands := c.standingFormer(r)
	if !stands || r.Count >= former.last.Count && !former.hasMoved {
		return false
	}
	return c.mayLackShard(r) || c.sameSpecCountedMore(r)
}

// mayLackShard reports whether some shard may be unable to supply its part of a result's window. That is so whenever a
// backfill could not withdraw a result of that window which names no shard.
func (c *Client) mayLackShard(r *stream.Result) bool {
	ofAnyShard := *r
	ofAnyShard.Shard = ""
	return c.job.excuseFor(&ofAnyShard) != noExcuse
}

// replacesFormer reports whether an existing version is to be written again for its shard, whatever its values are.
func (j *Job) replacesFormer(existing provenance) bool {
	return existing.isOfFormerShard && j.request.Mode == Overwrite
}
