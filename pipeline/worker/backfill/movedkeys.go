package backfill

import (
	"cmp"
	"hash/maphash"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file applies cluster.SharesShard to the ids of a backfill. If keys decide the shards and the source has gained
// partitions, a window can have one result from orders/0 and another from orders/3, so each shard has ids of its own.
//
// A result of a former shard, which names no shard or one of another source, shares its shard with all of these. It has
// the id without a shard, and stands in for each computed result that has no later version of its own. So if a result
// of the whole topic has the sum 11, and the shards now yield 1 and 10, writing either replaces the 11.
//
// sinkContents.inSink has the last version of each result that the sinks had at the start, and that the run has not
// computed yet. lastVersion returns the later of two versions.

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
func (ids identifier) isFormerShard(shard string) bool {
	if shard == "" {
		return ids.plan.ShardsByKey()
	}
	topic, _, _ := strings.Cut(shard, "/")
	_, isSource := ids.plan.SourceOf(topic)
	return !isSource || !ids.plan.ByPartition()
}

// formerID returns the id of the former versions of a computed result. Unless keys decide the shards, that is its own id.
func (ids identifier) formerID(r *stream.Result) resultID { return ids.idOf(r.ID(), "") }

// note takes note of a record in a sink that names a shard. last is the last version with its id so far. It is called
// only if keys decide the shards.
func (f *formerResults) note(id resultID, shard string, last provenance) {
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
func (c *sinkContents) standingFormer(r *stream.Result) (former formerResult, stands bool) {
	if len(c.formers.byID) == 0 {
		return former, false
	}
	former, exists := c.formers.byID[c.ids.formerID(r)]
	return former, exists && !former.isReplaced
}

// inheritFormers gives some computed results their former versions in c.inSink, where these are the last.
func (c *sinkContents) inheritFormers(results []stream.Result) {
	if len(c.formers.byID) == 0 {
		return
	}
	for i := range results {
		r := &results[i]
		id := c.ids.sinkID(r)
		former, hasFormer := c.formers.byID[c.ids.formerID(r)]
		own, hasOwn := c.inSink.lookUp(id)
		switch {
		case hasFormer && hasOwn:
			last, _ := lastVersion(own, former.last)
			c.inSink.set(id, last)
		case hasFormer && !former.isReplaced:
			c.inSink.set(id, former.last)
			c.hasOtherTime[id] = c.hasOtherTime[c.ids.formerID(r)]
		}
	}
}

// forgetComputed removes a computed result, whose sinkID is id, from c.inSink, together with the former version that it
// stands for.
func (c *sinkContents) forgetComputed(id resultID, r *stream.Result) {
	c.inSink.remove(id)
	if len(c.formers.byID) > 0 {
		c.inSink.remove(c.ids.formerID(r))
	}
}
