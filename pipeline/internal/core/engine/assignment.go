package engine

import (
	"cmp"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

func (e Joining) apply(w *Worker) { w.retain(e.Owned) }

func (e Synced) apply(w *Worker) {
	w.retain(e.Owned)
	w.synced = true
	w.assigned = map[string]int{}
	for _, id := range e.Owned {
		w.assigned[w.shardName(id)]++
	}
	w.topicSizes = e.Counts
	w.countShardSizes()
}

// countShardSizes counts the partitions of each shard. A partition that the group has committed
// belongs to its shard even if the leader does not know it, since the leader's metadata may be
// old. Windows must not close without the records of that partition.
func (w *Worker) countShardSizes() {
	all := map[string]int32{}
	maps.Copy(all, w.topicSizes)
	for topic, n := range w.committedSizes {
		all[topic] = max(all[topic], n)
	}
	w.shardSizes = map[string]int{}
	for topic, n := range all {
		for id := range n {
			w.shardSizes[w.shardName(stream.Partition{Topic: topic, ID: id})]++
		}
	}
}

func (e Lost) apply(w *Worker) {
	for _, id := range e.Partitions {
		w.drop(id)
	}
}

func (e Assigned) apply(w *Worker) {
	w.committedSizes = e.Counts
	w.countShardSizes()
	for _, pos := range e.Positions {
		shard := w.shardName(pos.Partition)
		t := w.shards[shard]
		if t == nil {
			t = newShard(w.plan, shard, w.plan.Sink(pos.Topic), w.store)
			t.scratch = &w.scratch
			w.takeUp(t)
		}
		t.restore(pos, w.now)
		w.failure = cmp.Or(w.failure, t.restoreSnapshot(t.partition(pos.Partition), pos))
	}
}

// takeUp adds a shard, in the order of names.
func (w *Worker) takeUp(t *shard) {
	w.shards[t.name] = t
	i, _ := slices.BinarySearchFunc(w.sorted, t.name, func(o *shard, shard string) int { return cmp.Compare(o.name, shard) })
	w.sorted = slices.Insert(w.sorted, i, t)
}

// retain forgets every partition that is not among owned.
func (w *Worker) retain(owned []stream.Partition) {
	kept := make(map[stream.Partition]bool, len(owned))
	for _, id := range owned {
		kept[id] = true
	}
	for _, t := range slices.Clone(w.sorted) {
		for _, p := range slices.Clone(t.partitions) {
			if !kept[p.ID] {
				w.drop(p.ID)
			}
		}
	}
}

// drop forgets a partition, and a shard with its last one.
func (w *Worker) drop(id stream.Partition) {
	name := w.shardName(id)
	t := w.shards[name]
	if t == nil {
		return
	}
	t.drop(id)
	if len(t.partitions) == 0 {
		delete(w.shards, name)
		w.sorted = slices.DeleteFunc(w.sorted, func(o *shard) bool { return o == t })
	}
}
