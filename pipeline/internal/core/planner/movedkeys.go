package planner

import (
	"slices"

	"github.com/aggrun/aggrun/internal/words"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file keeps two shards from writing a window under the same key. If only the record's key decides the
// shard, a group has one shard for as long as the topic has the same number of partitions. After that, both
// shards of a key that has moved would write a part of the open window, and with window.empty the former
// shard would go on to write empty results for max_gap.

// ShardsByKey reports whether only the key of a record decides the shard of its group.
func (p Opened) ShardsByKey() bool {
	return p.ByPartition() && !slices.Contains(p.Spec.GroupBy, metaPartition)
}

// CheckPartitions returns a Stop if groups have moved between shards, because a topic that had some partitions
// has more now. had is 0 if it is not known.
func (p Opened) CheckPartitions(topic string, had, has int) error {
	if had == 0 || has <= had || !p.ShardsByKey() {
		return nil
	}
	twice := "the open windows"
	if p.Spec.Window.Empty {
		twice += ", and with window.empty those of the next max_gap,"
	}
	return stream.Stopf("topic %s has more than the %s that this pipeline has read, so keys have moved: with shard: partition, two shards would write %s under the same key; "+
		"add %s to group_by, which keeps their results apart (aggrun plan says what that costs the open windows), or use --accept-offsets once to go on with two results for each key that has moved",
		topic, words.Count(had, "partition"), twice, metaPartition)
}
