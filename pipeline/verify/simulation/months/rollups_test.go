package months

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file judges a start that adds the monthly rollup to a pipeline with commits. The rollup has to continue after
// the last month in its sink, or begin with the open month if there is none, unless records of these may be gone.

const (
	rollupReplays = "an added rollup begins with a month that has records"
	rollupWaits   = "an added rollup begins with the next month"
)

// noteAddedRollup adds to an origin what the checks of a start look up if some commit lacks the rollup.
func (o *operator) noteAddedRollup(origin *checkpoint.Origin, ids []stream.Partition) {
	if len(o.wanted.plan.Added(o.committed(ids))) == 0 {
		return
	}
	origin.Written = o.ends()
	o.noteRecreatedEarlier(origin)
}

// judgeAddedRollup judges and notes the month with which a start says that the rollup begins in a shard.
func (o *operator) judgeAddedRollup(s *shard, all []checkpoint.Position) error {
	begins := int64(stream.None)
	daysThrough := int64(stream.None)
	doubtful := int64(stream.None)
	for _, pos := range all {
		if !o.wanted.daysOnly && pos.Rollups[0].Added {
			begins = max(begins, pos.Rollups[0].Checkpoint.CommittedThrough)
		}
		daysThrough = max(daysThrough, pos.Checkpoint.CommittedThrough)
		doubtful = max(doubtful, o.doubtful(pos.Partition))
	}
	if begins == stream.None {
		return nil
	}
	if begins > o.now {
		o.count(rollupWaits)
	} else {
		o.count(rollupReplays)
	}
	decided := max(s.writtenThrough(months), s.named[months].skipped)
	if s.writtenThrough(months) == 0 {
		decided = max(decided, daysThrough)
	}
	if start, _ := o.wanted.window(months, begins-1); begins > decided && start > doubtful {
		return fmt.Errorf("the added rollup begins at %s, and the logs give a reason to doubt the windows to %s", moment(begins), moment(doubtful))
	}
	s.named[months].skipped = max(s.named[months].skipped, begins)
	return nil
}

// leftBeforeRollup reports whether a record is of a topic that has left the spec, and the rollup was added after the
// record. A rollup that has never read the topic is exact without it.
func (j *judge) leftBeforeRollup(size int, r *record) bool {
	if size != months || r.partition.Topic != secondTopic || j.current().second {
		return false
	}
	return slices.ContainsFunc(j.since(r.arrived), func(d *deployment) bool { return d.daysOnly })
}
