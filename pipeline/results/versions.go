package results

import (
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
)

// Versions finds the results that later ones of the same window and group replace: those of a backfill,
// or the next version in an updates topic. The tombstone that withdraws a result counts as a version of it.
// Other records have no versions. The zero value is empty.
type Versions struct{ last map[stream.ResultID]version }

// version is where a result is in its topic.
type version struct {
	partition  int32
	offset     int64
	backfilled bool
}

func versionOf(r *kgo.Record) (id stream.ResultID, v version, isResult bool) {
	_, isResult = records.WindowEnd(r, cluster.WriterOf(r))
	if _, _, _, letter := records.Origin(r); !isResult || letter { // a dead letter has the headers of its original
		return id, v, false
	}
	return cluster.ResultIDOf(r), version{r.Partition, r.Offset, records.BackfillMark(r) != nil}, true
}

// after reports whether v was written after another version. Versions share a partition unless the
// topic has got more. Then keys mostly move to higher ones, and a backfill follows a worker.
func (v version) after(other version) bool {
	switch {
	case v.partition == other.partition:
		return v.offset > other.offset
	case v.backfilled != other.backfilled:
		return v.backfilled
	}
	return v.partition > other.partition
}

// Add notes records, in any order.
func (all *Versions) Add(polled []*kgo.Record) {
	if all.last == nil {
		all.last = map[stream.ResultID]version{}
	}
	for _, r := range polled {
		id, v, isResult := versionOf(r)
		if last, known := all.last[id]; isResult && (!known || v.after(last)) {
			all.last[id] = v
		}
	}
}

// Empty reports whether none of the records was a result.
func (all *Versions) Empty() bool { return len(all.last) == 0 }

// Replaced reports whether a later version of a result was added.
func (all *Versions) Replaced(r *kgo.Record) bool {
	v, last, known := all.find(r)
	return known && last.after(v)
}

// Replaces reports whether a result is later than its last version that was added.
func (all *Versions) Replaces(r *kgo.Record) bool {
	v, last, known := all.find(r)
	return known && v.after(last)
}

func (all *Versions) find(r *kgo.Record) (v, last version, known bool) {
	id, v, isResult := versionOf(r)
	last, known = all.last[id]
	return v, last, known && isResult
}
