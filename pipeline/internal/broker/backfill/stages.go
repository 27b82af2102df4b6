package backfill

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
)

// This file is about sources that are the sinks of an earlier stage. A backfill of that stage has
// appended results that replace earlier ones, and only the last of each must count.

// resultPlace is where a record is, and its event time.
type resultPlace struct {
	partition         *scannedPartition
	offset, eventTime int64
}

// noteReplacedResults finds the results that later ones replace. That also holds if where leaves the later one out.
func (s *scanner) noteReplacedResults(l *scannedPartition, b *stream.Batch) {
	for _, r := range s.pending {
		writer := cluster.WriterOf(r)
		if writer == "" {
			continue
		}
		if _, isResult := records.WindowEnd(r, writer); !isResult {
			continue
		}
		s.stageTopics[r.Topic] = true
		result := cluster.ResultIDOf(r)
		result.Sink += " " + writer // a pipeline replaces only its own results
		if cluster.IsSession(r) {   // late records may have moved its start, and it has those of the old one
			result.Length = 0
		}
		id := compactID(result)
		if old, ok := s.lastResults[id]; ok && records.BackfillMark(r) != nil {
			s.noteReplaced(old, s.Plan.Sink(r.Topic))
			delete(s.lastResults, id)
		}
		if row, found := slices.BinarySearch(b.Offsets, r.Offset); found && l.windows.holdsTime(b.Times[row]) {
			s.lastResults[id] = resultPlace{l, r.Offset, b.Times[row]}
		}
	}
}

func (j *Job) noteReplaced(old resultPlace, sink string) {
	if old.partition.replacedOffsets == nil {
		old.partition.replacedOffsets = map[int64]bool{}
	}
	old.partition.replacedOffsets[old.offset] = true
	j.replacedTimes[sink] = append(j.replacedTimes[sink], old.eventTime)
}

// replacedRecordsIn returns how many source records of a result's window were replaced. Each of them may have
// changed the result, and left its count as it was.
func (j *Job) replacedRecordsIn(r *stream.Result) int {
	sink := r.Sink
	if r.Status != 0 {
		sink, _ = j.Plan.Spec.Updates.SinkOf(sink)
	}
	from, _ := slices.BinarySearch(j.replacedTimes[sink], r.Start)
	to, _ := slices.BinarySearch(j.replacedTimes[sink], r.End)
	return to - from
}

// takeUnscannedStages takes the sinks of earlier stages out of what the limit on lateness has cut off. A result
// that replaces another is at the end of the log, however old its window is.
func (s *scanner) takeUnscannedStages() cluster.Ranges {
	rest := cluster.Ranges{}
	for id, r := range s.unscanned {
		if s.stageTopics[id.Topic] {
			rest[id] = r
			delete(s.unscanned, id)
		}
	}
	return rest
}
