package engine

import (
	"cmp"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stages"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file follows the consumer group's assignment: which partitions this worker has, and whether it has all
// partitions of each shard.
//
// A shard is the set of partitions whose records are aggregated together, so it can close windows and commit only while
// one worker has all of them. A partition comes in two steps. First the group's leader assigns it (Synced). Then the
// client reads its last commit and brings its position (Assigned), and only from then on is the partition "here". Each
// window size (Size) follows the events by itself. A position has the offset at which a partition is read on, and the
// state of its last commit.

// Event is a change of what the worker owns.
type Event interface{ apply(size *Size) }

// Joining says what the member still owns when it joins the group again. It has lost all other partitions.
type Joining struct{ Owned []stream.Partition }

// Synced says which partitions the leader has assigned to this member, and how many partitions each topic of the group
// has according to the leader.
type Synced struct {
	Owned  []stream.Partition
	Counts map[string]int32
	// Moving says that the leader holds a shard back until its owner has given it up, so another rebalance follows.
	Moving bool
}

// Lost says which partitions were taken away.
type Lost struct{ Partitions []stream.Partition }

// Assigned brings new partitions, with the positions from which they are read. Counts has, for each topic, the number
// of partitions that the group has committed (see Plan.Counts).
type Assigned struct {
	Positions []checkpoint.Position
	Counts    map[string]int32
	// Marks has the first marks of a second stage. A partition without one estimates its watermark from its records.
	Marks []stages.Mark
}

// ownership has the shards of one size that are here, and what the group has said about all shards.
type ownership struct {
	shards     []*shard                    // those with at least one partition here, sorted by name
	byName     map[string]*shard           // the same shards
	shardNames map[stream.Partition]string // a cache of Plan.Shard
	released   map[string]*pausedShard     // by name, the shards that are assigned but paused, and so are not here

	leaderCounts    map[string]int32 // by topic, how many partitions the leader knows
	committedCounts map[string]int32 // by topic, how many partitions the group has committed
	partitionCounts map[string]int   // by shard, how many partitions it has
	assignedCounts  map[string]int   // by shard, how many of its partitions the leader has assigned to this worker
	synced          bool             // whether the leader has sent an assignment
	awaitsShard     bool             // whether an assigned shard has no partition here yet
	shardMoving     bool             // whether the leader holds a shard back for the next rebalance
}

func newOwnership() ownership {
	return ownership{
		byName:     map[string]*shard{},
		shardNames: map[stream.Partition]string{},
		released:   map[string]*pausedShard{},
	}
}

// joined reports whether the leader has sent an assignment, and each shard in it has a partition here.
func (o *ownership) joined() bool { return o.synced && !o.awaitsShard }

// shardName returns the name of the shard that a partition belongs to, whoever owns it.
func (size *Size) shardName(id stream.Partition) string {
	name, ok := size.shardNames[id]
	if !ok {
		name = size.plan.Shard(id)
		size.shardNames[id] = name
	}
	return name
}

// find returns the shard and the state of a partition. The partition is nil if it is not here, and the shard is nil
// too if none of its partitions is.
func (size *Size) find(id stream.Partition) (*shard, *partition) {
	s := size.byName[size.shardName(id)]
	if s == nil {
		return nil, nil
	}
	return s, s.partition(id)
}

func (e Joining) apply(size *Size) { size.retain(e.Owned) }

// apply drops the partitions that the leader has taken away, and counts the assigned ones by shard. New partitions are
// not here until Assigned brings them.
func (e Synced) apply(size *Size) {
	size.retain(e.Owned)
	size.synced = true
	size.shardMoving = e.Moving
	size.assignedCounts = map[string]int{}
	for _, id := range e.Owned {
		size.assignedCounts[size.shardName(id)]++
	}
	maps.DeleteFunc(size.released, func(name string, _ *pausedShard) bool { return size.assignedCounts[name] == 0 })
	size.leaderCounts = e.Counts
	size.countPartitions()
}

// countPartitions counts the partitions of each shard. A partition that the group has committed belongs to its shard
// even if the leader does not know it, because the leader's metadata may be old. Windows must not close without the
// records of that partition.
func (size *Size) countPartitions() {
	byTopic := map[string]int32{}
	maps.Copy(byTopic, size.leaderCounts)
	for topic, n := range size.committedCounts {
		byTopic[topic] = max(byTopic[topic], n)
	}
	size.partitionCounts = map[string]int{}
	for topic, n := range byTopic {
		for id := range n {
			name := size.shardName(stream.Partition{Topic: topic, ID: id})
			size.partitionCounts[name]++
		}
	}
}

func (e Lost) apply(size *Size) {
	for _, id := range e.Partitions {
		size.drop(id)
	}
}

// apply restores each partition from its position, and creates its shard if it is the first one. An unreadable snapshot
// of open windows is reported later in the step, through eventError.
func (e Assigned) apply(size *Size) {
	size.committedCounts = e.Counts
	size.countPartitions()
	for _, pos := range e.Positions {
		name := size.shardName(pos.Partition)
		if size.released[name] != nil {
			continue
		}
		s := size.byName[name]
		if s == nil {
			s = newShard(size.common, name, size.plan.Sink(pos.Topic))
			size.addShard(s)
		}
		s.restore(pos, size.now)
		err := s.restoreSnapshot(s.partition(pos.Partition), pos)
		size.eventError = cmp.Or(size.eventError, err) // The first error is kept.
		s.allowForRefusedSeries(s.partition(pos.Partition), &pos)
	}
	size.takeMarks(e.Marks)
}

// addShard adds a new shard, and keeps the shards sorted by name.
func (size *Size) addShard(s *shard) {
	size.byName[s.name] = s
	i, _ := slices.BinarySearchFunc(size.shards, s.name, func(other *shard, name string) int {
		return cmp.Compare(other.name, name)
	})
	size.shards = slices.Insert(size.shards, i, s)
}

// retain drops every partition that is not among the owned ones.
func (size *Size) retain(owned []stream.Partition) {
	kept := make(map[stream.Partition]bool, len(owned))
	for _, id := range owned {
		kept[id] = true
	}
	// The loops run over copies, because drop removes elements from both slices.
	for _, s := range slices.Clone(size.shards) {
		for _, p := range slices.Clone(s.partitions) {
			if !kept[p.ID] {
				size.drop(p.ID)
			}
		}
	}
}

// drop forgets a partition if it is here. If it was the last one of its shard, it forgets the shard too.
func (size *Size) drop(id stream.Partition) {
	name := size.shardName(id)
	s := size.byName[name]
	if s == nil {
		return
	}
	s.drop(id)
	if len(s.partitions) == 0 {
		delete(size.byName, name)
		size.shards = slices.DeleteFunc(size.shards, func(other *shard) bool { return other == s })
	}
}

// updateShardCounts tells each shard how many partitions it has and how many of them are assigned to this worker. It is
// called after the events of a poll.
func (size *Size) updateShardCounts() {
	for _, s := range size.shards {
		s.partitionCount = size.partitionCounts[s.name]
		s.assignedCount = size.assignedCounts[s.name]
		s.changed = true // This makes closeWindows look at the shard, which may now be complete or split.
	}
	size.awaitsShard = false
	for name := range size.partitionCounts {
		if size.assignedCounts[name] > 0 && size.byName[name] == nil && size.released[name] == nil {
			size.awaitsShard = true
		}
	}
}

// isSplit reports whether a part of the shard is assigned to another member, or to nobody.
func (s *shard) isSplit() bool { return s.assignedCount != s.partitionCount }

// hasAllPartitions reports whether every partition of the shard is assigned to this worker and is here. It is false for
// a shard whose topics neither the leader nor the group's commits know.
func (s *shard) hasAllPartitions() bool {
	return s.partitionCount > 0 && len(s.partitions) == s.partitionCount && !s.isSplit()
}
