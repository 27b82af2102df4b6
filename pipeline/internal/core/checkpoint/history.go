package checkpoint

import (
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file finds where the records of old windows begin, for a backfill.

// History is what the logs of a shard have from an event time on.
type History struct {
	First   map[stream.Partition]int64 // no record before these offsets has such a time
	Lacking int64                      // windows that end at or before it may lack records that retention removed, ns; None if there is none
}

// History finds the records with an event time at or after from. live has the checkpoints of the running
// pipeline. If a field holds event time, only they can say which records lead their timestamps.
// Without them, the whole log has to be read. completeFrom is as in an Origin.
func (p Rules) History(ids []stream.Partition, from int64, completeFrom *int64, live map[stream.Partition]Checkpoint, bounds map[stream.Partition]Bounds, log Log) (h History, err error) {
	if h.First, err = p.searchEventTime(ids, from, bounds, log); err != nil {
		return h, err
	}
	gaps := make([]gap, len(ids))
	for i, id := range ids {
		k, known := live[id]
		known = known && p.Fingerprint.effect(k.Fingerprint) < specfields.Times
		b := bounds[id]
		switch {
		case !p.hasTimeField(id):
		case known && !k.Strict && k.Skipped <= from:
			h.First[id] = max(min(h.First[id], k.Leads.firstOffset(from), k.Replay), b.Start)
		default:
			h.First[id] = b.Start
		}
		gaps[i] = gap{Partition: id, endOffset: h.First[id], wantedTime: from, replacesResults: true, completeFrom: completeFrom}
		if known {
			gaps[i].commit = &foundCommit{k, k.Replay} // it has read at least so far
		}
	}
	h.Lacking, err = p.incompleteThrough(gaps, bounds, Origin{}, log)
	return h, err
}
