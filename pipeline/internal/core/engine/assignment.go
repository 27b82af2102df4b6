package engine

import (
	"cmp"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file follows the assignment: which partitions are here, and whether they make whole shards.

// Event is a change of what the worker owns.
type Event interface{ apply(z *Size) }

// Joining says what the member still owns when it joins again. It has lost the rest.
type Joining struct{ Owned []stream.Partition }

// Synced says what the leader assigned, and how many partitions each topic of the group has.
type Synced struct {
	Owned  []stream.Partition
	Counts map[string]int32
}

// Lost says which partitions were taken away.
type Lost struct{ Partitions []stream.Partition }

// Assigned brings partitions with the positions from which they are read, and the number of
// partitions of each topic that the group has committed (Plan.Counts).
type Assigned struct {
	Positions []checkpoint.Position
	Counts    map[string]int32
}

// ownership is the shards of a size that are here, and what the group has said about all shards.
type ownership struct {
	shards     []*shard // sorted by name
	byName     map[string]*shard
	shardNames map[stream.Partition]string // of the partitions seen so far

	leaderCounts    map[string]int32 // partitions of each topic, as the leader knows them
	committedCounts map[string]int32 // partitions of each topic that the group has committed
	partitionCounts map[string]int   // partitions of each shard
	assignedCounts  map[string]int   // how many of them the leader has assigned to this worker
	synced          bool             // the leader has answered
	awaitsShard     bool             // an assigned shard is not here yet
}

func newOwnership() ownership {
	return ownership{byName: map[string]*shard{}, shardNames: map[stream.Partition]string{}}
}

// joined reports whether the leader has assigned partitions, and each of their shards is here.
func (o *ownership) joined() bool { return o.synced && !o.awaitsShard }

// shardName names the shard of a partition.
func (z *Size) shardName(id stream.Partition) string {
	shard, ok := z.shardNames[id]
	if !ok {
		shard = z.plan.Shard(id)
		z.shardNames[id] = shard
	}
	return shard
}

// find gives a partition and its shard, or nil if the worker does not have it.
func (z *Size) find(id stream.Partition) (*shard, *partition) {
	if t := z.byName[z.shardName(id)]; t != nil {
		return t, t.partition(id)
	}
	return nil, nil
}

func (e Joining) apply(z *Size) { z.retain(e.Owned) }

func (e Synced) apply(z *Size) {
	z.retain(e.Owned)
	z.synced = true
	z.assignedCounts = map[string]int{}
	for _, id := range e.Owned {
		z.assignedCounts[z.shardName(id)]++
	}
	z.leaderCounts = e.Counts
	z.countShardSizes()
}

// countShardSizes counts the partitions of each shard. A partition that the group has committed
// belongs to its shard even if the leader does not know it, since the leader's metadata may be
// old. Windows must not close without the records of that partition.
func (z *Size) countShardSizes() {
	all := map[string]int32{}
	maps.Copy(all, z.leaderCounts)
	for topic, n := range z.committedCounts {
		all[topic] = max(all[topic], n)
	}
	z.partitionCounts = map[string]int{}
	for topic, n := range all {
		for id := range n {
			z.partitionCounts[z.shardName(stream.Partition{Topic: topic, ID: id})]++
		}
	}
}

func (e Lost) apply(z *Size) {
	for _, id := range e.Partitions {
		z.drop(id)
	}
}

func (e Assigned) apply(z *Size) {
	z.committedCounts = e.Counts
	z.countShardSizes()
	for _, pos := range e.Positions {
		shard := z.shardName(pos.Partition)
		t := z.byName[shard]
		if t == nil {
			t = newShard(z.common, shard, z.plan.Sink(pos.Topic))
			z.addShard(t)
		}
		t.restore(pos, z.now)
		z.eventError = cmp.Or(z.eventError, t.restoreSnapshot(t.partition(pos.Partition), pos))
	}
}

// addShard adds a shard, in the order of names.
func (z *Size) addShard(t *shard) {
	z.byName[t.name] = t
	i, _ := slices.BinarySearchFunc(z.shards, t.name, func(o *shard, shard string) int { return cmp.Compare(o.name, shard) })
	z.shards = slices.Insert(z.shards, i, t)
}

// retain forgets every partition that is not among owned.
func (z *Size) retain(owned []stream.Partition) {
	kept := make(map[stream.Partition]bool, len(owned))
	for _, id := range owned {
		kept[id] = true
	}
	for _, t := range slices.Clone(z.shards) {
		for _, p := range slices.Clone(t.partitions) {
			if !kept[p.ID] {
				z.drop(p.ID)
			}
		}
	}
}

// drop forgets a partition, and a shard with its last one.
func (z *Size) drop(id stream.Partition) {
	name := z.shardName(id)
	t := z.byName[name]
	if t == nil {
		return
	}
	t.drop(id)
	if len(t.partitions) == 0 {
		delete(z.byName, name)
		z.shards = slices.DeleteFunc(z.shards, func(o *shard) bool { return o == t })
	}
}

// updateShardCounts passes a changed assignment on to the shards.
func (z *Size) updateShardCounts() {
	for _, t := range z.shards {
		t.partitionCount, t.assignedCount, t.changed = z.partitionCounts[t.name], z.assignedCounts[t.name], true
	}
	z.awaitsShard = false
	for shard := range z.partitionCounts {
		z.awaitsShard = z.awaitsShard || z.byName[shard] == nil && z.assignedCounts[shard] > 0
	}
}

// isSplit reports whether part of the shard belongs to another member, or to nobody.
func (s *shard) isSplit() bool { return s.assignedCount != s.partitionCount }

// hasAllPartitions reports whether the worker owns every partition of the shard, and has the state of
// each.
func (s *shard) hasAllPartitions() bool {
	return s.partitionCount > 0 && len(s.partitions) == s.partitionCount && !s.isSplit()
}
