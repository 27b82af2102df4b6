package backfill

import (
	"context"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file handles sources that are the sinks of another pipeline, which is called an earlier stage. A backfill of
// that stage appends results that replace earlier ones, and only the last version of each result must count.
//
// For example, the earlier stage wrote the minute from 12:00 at offset 7, and its backfill wrote that minute again at
// offset 950. The scan, which is the first reading of the source, notes that offset 7 is replaced. When the hour from
// 12:00 is computed, it then counts offset 950 and skips offset 7.

// resultPlace says where a source partition has a result of an earlier stage.
type resultPlace struct {
	partition *scannedPartition
	offset    int64
	eventTime int64 // the time by which this pipeline puts the record into a window, in nanoseconds since the epoch
}

// stageOf returns the pipeline that has written a record, and whether the record is one of its results.
func stageOf(r *kgo.Record) (writer string, isResult bool) {
	writer = cluster.WriterOf(r)
	if writer == "" {
		return "", false // No pipeline has written this record.
	}
	_, isResult = records.WindowEnd(r, writer) // Each result has a header with the end of its window.
	return writer, isResult
}

// noteReplacedResults finds the results of an earlier stage that the records in s.pending replace. b is the decoded
// form of these records, and p is their partition.
//
// It goes through the records rather than the rows of b, because a record also replaces an earlier one if the where
// filter leaves it out.
func (s *scanner) noteReplacedResults(p *scannedPartition, b *stream.Batch) {
	for _, r := range s.pending {
		writer, isResult := stageOf(r)
		if !isResult {
			continue
		}
		s.stageTopics[r.Topic] = true

		fullID := cluster.ResultIDOf(r)
		fullID.Sink += " " + writer // A pipeline replaces only its own results, even in a sink that it shares.
		if cluster.IsSession(r) {
			// Late records may have moved the start of the session. It still has the records of the old session with
			// the same end, so it replaces that one, whatever their lengths are.
			fullID.Length = 0
		}
		id := compactID(fullID)

		// Only a backfill replaces results, and it gives them a header that says so. s.lastResults has the place of the
		// latest version of each result that the scan has seen.
		if earlier, ok := s.lastResults[id]; ok && records.BackfillMark(r) != nil {
			s.noteReplaced(earlier, s.Plan.Sink(r.Topic))
			delete(s.lastResults, id)
		}

		// A record that has no row, or lies outside the windows, does not count anyway, and need not be remembered.
		row, hasRow := slices.BinarySearch(b.Offsets, r.Offset)
		if hasRow && p.windows.holdsTime(b.Times[row]) {
			s.lastResults[id] = resultPlace{partition: p, offset: r.Offset, eventTime: b.Times[row]}
		}
	}
}

// noteReplaced notes that a source record must not count. sink is this pipeline's sink for the record's topic.
func (j *Job) noteReplaced(replaced resultPlace, sink string) {
	p := replaced.partition
	if p.replacedOffsets == nil {
		p.replacedOffsets = map[int64]bool{}
	}
	p.replacedOffsets[replaced.offset] = true
	j.replacedTimes[sink] = append(j.replacedTimes[sink], replaced.eventTime)
}

// isReplaced reports whether a later record replaces the one at an offset. It is called for every row, so it avoids the
// lookup in the usual case that nothing is replaced.
func (p *scannedPartition) isReplaced(offset int64) bool {
	return p.replacedOffsets != nil && p.replacedOffsets[offset]
}

// replacedRecordsIn returns how many source records in the window of a result were replaced, in any group. Each of them
// may have changed the values of the result while it left the count as it was. The scan must have ended, since it
// sorts j.replacedTimes at its end.
func (j *Job) replacedRecordsIn(r *stream.Result) int {
	sink := r.Sink
	isForUpdatesTopic := r.Status != 0 // Only these are marked as partial, final or revised.
	if isForUpdatesTopic {
		// r.Sink then names the updates topic, while the times are kept under the sink that this topic accompanies.
		sink, _ = j.Plan.Spec.Updates.SinkOf(sink)
	}
	first, _ := slices.BinarySearch(j.replacedTimes[sink], r.Start)
	end, _ := slices.BinarySearch(j.replacedTimes[sink], r.End)
	return end - first
}

// probedOffsets is how many offsets of a partition findUnscannedStages reads. One would not be enough, because it may
// hold the marker of a transaction or an aborted record.
const probedOffsets = 1024

// findUnscannedStages adds to s.stageTopics the topics that have a result among the first records which
// Request.Lateness has excluded from the scan. These records are not decoded, and do not count.
//
// The scan alone can miss such a topic. If a stage started at 15:00, and its morning was backfilled afterwards, then its
// sink begins with a timestamp of 15:00. A limit of 13:00 cuts off the entire log, including the morning's results.
func (s *scanner) findUnscannedStages(ctx context.Context) error {
	toProbe := cluster.Ranges{}
	for id, offsets := range s.unscanned {
		if !s.stageTopics[id.Topic] {
			offsets.To = min(offsets.To, offsets.From+probedOffsets)
			toProbe[id] = offsets
		}
	}
	const noProgress = ""
	return s.readRanges(ctx, noProgress, toProbe, func(r *kgo.Record) error {
		if _, isResult := stageOf(r); isResult {
			s.stageTopics[r.Topic] = true
		}
		return nil
	})
}

// takeUnscannedStages returns the offsets that Request.Lateness has excluded from the scan in the sinks of earlier
// stages, and removes them from s.unscanned. They have to be scanned after all, because a result that replaces another
// is at the end of the log, however old its window is.
func (s *scanner) takeUnscannedStages() cluster.Ranges {
	rest := cluster.Ranges{}
	for id, offsets := range s.unscanned {
		if s.stageTopics[id.Topic] {
			rest[id] = offsets
			delete(s.unscanned, id)
		}
	}
	return rest
}
