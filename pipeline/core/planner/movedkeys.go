package planner

import (
	"slices"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file keeps two shards from writing a window under the same key. If only the record's key decides the
// shard, a group has one shard for as long as the topic has the same number of partitions. After that, both
// shards of a key that has moved would write a part of the open window, and with window.empty the former
// shard would go on to write empty results for max_gap.

// ShardsByKey reports whether only the key of a record decides the shard of its group.
func (p *Plan) ShardsByKey() bool {
	return p.ByPartition() && !slices.Contains(p.Spec.GroupBy, metaPartition)
}

// CheckPartitions returns a Stop if groups have moved between shards, because a topic that had some partitions
// has more now. had is 0 if it is not known.
func (p *Plan) CheckPartitions(topic string, had, has int) error {
	if had == 0 || has <= had || !p.ShardsByKey() {
		return nil
	}
	twice := "the open windows"
	if p.Spec.Window.Empty {
		twice += " (and, because of window.empty, the windows of the next max_gap)"
	}
	return stream.Stopf("topic %s now has more than the %s that this pipeline has been reading, so some keys have "+
		"moved to other partitions. With `shard: partition`, the old and the new partition would both write results "+
		"for %s under the same key. Add %s to group_by to keep their results apart (the plan command shows how that "+
		"affects the open windows), or run once with --accept-offsets to continue with two results for each key that "+
		"has moved",
		topic, words.Count(had, "partition"), twice, metaPartition)
}
