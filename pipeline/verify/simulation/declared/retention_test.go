package declared

import (
	"slices"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/seeds"
)

// This file removes records while the pipeline runs, as retention would. It spares those that the commits or the
// workers still need. But a deploy, a resume or a span that is declared late may look further back.

const (
	expiries      = "steps of retention during the run"
	searchesOfCut = "searches of a log that retention has cut during the run"
)

// TestMixes plays the schedules of TestSchedules with retention during the run.
func TestMixes(t *testing.T) {
	var counted figures
	defer counted.print()
	seeds.Run(t, seeds.Kind{
		Count: testsize.Rounds(20, 300),
		Failed: []uint64{
			67, 530, // the schedule ended before the delay that a worker had learned from stragglers
			146,                                                  // a deploy dropped the warning for a bad record that had expired
			2003, 4243, 10564, 13276, 13984, 15315, 16536, 18165, // faults of the judge
		},
		Events: seeds.From(300, expiries, searchesOfCut, stragglerAtCut, futureAtCut),
		Play:   func(run *seeds.Schedule) error { return draw(run, true, &counted).playAndJudge() },
	})
}

// retention is what a schedule has removed while it ran.
type retention struct {
	cutter  dice                       // has no generator if the logs keep their records
	expired map[stream.Partition]int64 // the first offset that is left
	// searched has the first offsets that were left whenever a worker searched a log.
	searched map[stream.Partition][]int64
}

// logStart returns the first offset that a log has now.
func (b *broker) logStart(id stream.Partition) int64 { return max(b.removed[id], b.expired[id]) }

// expire sometimes removes the first records of one log.
func (s *schedule) expire() {
	d := s.cutter
	if d.Rand == nil || !d.oneIn(5) {
		return
	}
	id := s.ids[d.IntN(len(s.ids))]
	k, err := checkpoint.DecodeCheckpoint(s.committed[id].Metadata, s.committed[id].Offset)
	if err != nil {
		return
	}
	needed := min(s.offsetOf(id), k.Replay, k.UniqueStart().Offset, int64(len(s.logs[id])-1))
	for _, run := range s.sessions {
		if first, uncommitted := run.firstRead[id]; uncommitted {
			needed = min(needed, first)
		}
		if slices.Contains(run.owned, id) {
			needed = min(needed, run.next[id])
		}
	}
	if first := s.logStart(id); needed > first {
		s.expired[id] = first + 1 + d.Int64N(needed-first)
		s.seen[expiries]++
		s.logf("%v now begins at %d", id, s.expired[id])
	}
}

// noteSearch notes where the log of a position begins, unless the worker simply continues from its commit. Only after
// a search may spans be skipped for the records that have expired.
func (b *broker) noteSearch(pos checkpoint.Position) {
	id := pos.Partition
	if b.expired[id] == 0 {
		return
	}
	if !pos.Committed || pos.Takeover != nil || b.dirty || b.start != 0 {
		b.searched[id] = append(b.searched[id], b.expired[id])
	}
}

// logStartAtLastSearch returns the latest offset at which a worker has found a log to begin.
func (b *broker) logStartAtLastSearch(id stream.Partition) int64 {
	return slices.Max(append([]int64{b.removed[id]}, b.searched[id]...))
}

// spanAfterAnyCut checks the results of a span. They have to be those of the whole logs, or of the logs as a search has
// found them. In that case, the rows that are missing need a warning.
func (v *verdict) spanAfterAnyCut(ids []stream.Partition, s span, results []written) error {
	for _, id := range ids {
		if len(v.searched[id]) == 0 {
			continue
		}
		atStart := v.removed[id]
		defer v.pretendRemoved(id, atStart)
		for _, first := range slices.Concat(slices.Compact(slices.Clone(v.searched[id])), []int64{atStart}) {
			trial := newVerdict(v.broker, map[string]int{})
			if _, err := trial.partition(id, s, results); err == nil {
				break
			}
			v.repaired = true // The counts are those of the first reading.
			v.pretendRemoved(id, first)
		}
	}
	return v.span(ids, s, results)
}

// pretendRemoved makes the judge see a log as if it had begun at an offset from the start.
func (v *verdict) pretendRemoved(id stream.Partition, first int64) {
	if v.removed[id] != first {
		v.removed[id] = first
		v.markDuplicates()
	}
}
